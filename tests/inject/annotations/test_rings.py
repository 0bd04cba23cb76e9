"""The names of rings within and across namespaces, and which pods may join them."""

import re

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from testbed.samples.pods import a_pod, env, injected, patched, with_redis
from tests.support.annotation_sets import BAD
from webhook.common.names.rings import RING, Ring, shared_rings
from webhook.inject.annotations.context import EngineSettings, InjectionContext, Layer, Rules
from webhook.inject.engine import inject

LABEL_VALUE = re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?")
"""apimachinery's IsValidLabelValue."""
OBJECT_NAME = re.compile(r"(?=.{1,253}$)[a-z0-9](?:[-a-z0-9]*[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]*[a-z0-9])?)*")
"""A DNS subdomain, as the names of Secrets are."""


def dns_labels(max_length: int) -> st.SearchStrategy[str]:
    return st.from_regex(rf"[a-z0-9](?:[-a-z0-9]{{0,{max_length - 2}}}[a-z0-9])?", fullmatch=True, alphabet="abz09-")


NAMES, NAMESPACES = dns_labels(50), dns_labels(63)


def sharing(*rings: str) -> InjectionContext:
    """Return the context of a pod in an installation that shares these rings."""
    return InjectionContext(namespace="shop", settings=EngineSettings(shared_rings=frozenset(rings)))


# names ----------------------------------------------------------------------------------------------------------------


@given(NAMES, NAMESPACES, NAMESPACES)
def test_ring_round_trips_through_a_pod(name: str, home: str, elsewhere: str) -> None:
    assume(len(f"{name}.{home}") <= 63)
    ring = Ring(home, name)
    for namespace in (home, elsewhere):
        label = ring.label_in(namespace)
        assert Ring.from_label(label, namespace) == ring
        assert RING.parse(label) == label
        assert LABEL_VALUE.fullmatch(label)
        assert OBJECT_NAME.fullmatch(ring.key_secret_in(namespace))
    assert len(ring.service) <= 63


@pytest.mark.parametrize("label", ["", *BAD["ring"]])
def test_invalid_ring_label_is_rejected(label: str) -> None:
    with pytest.raises(ValueError, match="is not the name of a ring"):
        Ring.from_label(label, "shop")


@given(NAMES, NAMES, NAMESPACES, NAMESPACES, NAMESPACES)
def test_two_rings_have_no_name_in_common(
    first_name: str, second_name: str, home: str, other_home: str, namespace: str
) -> None:
    first, second = Ring(home, first_name), Ring(other_home, second_name)
    assume(first != second)
    assert first.label_in(namespace) != second.label_in(namespace)
    assert first.key_secret_in(namespace) != second.key_secret_in(namespace)
    assert first.service_dns("cluster.local") != second.service_dns("cluster.local")


# the setting ----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "rings"),
    [
        ("", set()),
        (" , ", set()),
        ("shared.infra", {"shared.infra"}),
        ("shared.infra,logs.platform", {"shared.infra", "logs.platform"}),
        ("shared.infra, logs.platform,\nshared.infra", {"shared.infra", "logs.platform"}),
    ],
)
def test_shared_rings_are_a_list(text: str, rings: set[str]) -> None:
    assert shared_rings(text) == rings


@pytest.mark.parametrize("word", ["shared", "a.b.c", "Shared.infra", ".infra", "shared.", "*", "a" * 51 + ".b"])
def test_shared_ring_without_its_namespace_is_refused_by_name(word: str) -> None:
    with pytest.raises(ValueError, match=r"allowed: name\.namespace") as refused:
        shared_rings(f"logs.platform,{word}")
    assert f'"{word}"' in str(refused.value)


# pods -----------------------------------------------------------------------------------------------------------------


def test_ring_has_either_name_in_its_own_namespace() -> None:
    long, short = (
        patched(a_pod(with_redis(ring=name)), InjectionContext("infra")) for name in ("shared.infra", "shared")
    )
    assert long["metadata"]["labels"]["habitat.sh/ring"] == "shared"
    long["metadata"]["annotations"]["habitat.sh/ring"] = "shared"
    assert long == short  # This includes the digest in the record.


@pytest.mark.parametrize("more", [{}, {"discovery": "none"}, {"peer": "10.0.0.1"}, {"discovery": "dns"}])
@pytest.mark.parametrize(
    ("count", "listed"), [(0, ""), (9, ", or a shared one: r0.infra, r1.infra, r2.infra, r3.infra, r4.infra, …")]
)
def test_ring_that_is_not_shared_is_refused(more: dict[str, str], count: int, listed: str) -> None:
    pod = a_pod(with_redis(ring="shared.infra", group="a b") | more)
    group, ring = inject(pod, sharing(*(f"r{i}.infra" for i in range(count)))).problems
    assert (group.where, ring.where) == ("habitat.sh/group", "habitat.sh/ring")
    assert ring.allowed.startswith(f"allowed: a ring in this namespace, such as shared{listed}; to share it, ask")


def test_ring_that_a_rule_forces_has_to_be_shared() -> None:
    forced = Rules(forced=(Layer("policy rule a", {"ring": "shared.infra"}),))
    [problem] = inject(a_pod(), InjectionContext(rules=forced)).problems
    assert problem.what.endswith("that is not shared (from policy rule a)")
    container, _ = injected(a_pod(), InjectionContext(rules=forced, settings=sharing("shared.infra").settings))
    assert env(container)["HABITAT_RING"] == "shared.infra"


def test_pod_that_was_injected_is_refused_once_its_ring_is_no_longer_shared() -> None:
    after = patched(a_pod(with_redis(ring="shared.infra")), sharing("shared.infra"))
    assert inject(after, sharing("shared.infra")).reason.code == "AlreadyCurrent"
    assert inject(after, sharing()).reason.code == "Invalid"
