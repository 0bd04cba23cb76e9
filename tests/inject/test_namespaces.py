"""The defaults that a namespace's annotations set for its pods."""

from webhook.common.names.keys import DEFAULT_PREFIX
from webhook.inject.annotations.context import Layer
from webhook.inject.annotations.options import REGISTRY
from webhook.inject.namespaces import MAX_CHARACTERS, Namespace


def namespace_with(annotations: dict[str, str] | None, **labels: str) -> Namespace:
    return Namespace.from_object({"metadata": {"name": "shop", "labels": labels, "annotations": annotations}})


def test_namespace_keeps_only_labels_and_defaults() -> None:
    namespace = namespace_with({DEFAULT_PREFIX + "group": "blue", "kubectl.kubernetes.io/last-applied": "{}"}, team="a")
    assert namespace == Namespace("shop", {"team": "a"}, {"group": "blue"})
    assert namespace.layers == (Layer("namespace shop", {"group": "blue"}),)
    bare = Namespace.from_object({"metadata": {"name": "shop"}})
    assert (bare, bare.layers) == (Namespace("shop", {}, {}), ())


def test_option_can_be_a_default_only_if_its_scope_allows_it() -> None:
    namespace = namespace_with({DEFAULT_PREFIX + option.name: "x" for option in REGISTRY})
    allowed = {option.name for option in REGISTRY if "namespace" in option.scope}
    assert allowed
    assert set(namespace.defaults) == allowed
    assert set(namespace.misplaced) == {option.name for option in REGISTRY} - allowed


def test_default_without_effect_is_reported() -> None:
    defaults = {"grop": "blue", "inject": "true", "group": "a", "topology": "ring"}
    namespace = namespace_with({DEFAULT_PREFIX + name: value for name, value in defaults.items()})
    assert [*namespace.describe_ignored_defaults()] == [
        "default.habitat.sh/grop is unknown",
        "default.habitat.sh/topology has no effect: its value is invalid; allowed: standalone, leader",
        "default.habitat.sh/inject has no effect: set habitat.sh/inject on the pod template instead",
    ]


def test_defaults_of_a_namespace_have_a_limit_in_total() -> None:
    """Every review reads them."""
    defaults = {"group": "a", "peer": "x" * MAX_CHARACTERS, "channel": "stable"}
    namespace = namespace_with({DEFAULT_PREFIX + name: value for name, value in defaults.items()})
    assert (namespace.defaults, namespace.excess) == ({"group": "a"}, ("peer", "channel"))
    assert next(namespace.describe_ignored_defaults()) == (
        "default.habitat.sh/peer has no effect: a namespace can have 16384 characters of defaults"
    )
