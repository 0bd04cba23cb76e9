"""Finding annotated pods that were not injected."""

from typing import Any

import pytest

from testbed.samples.pods import a_pod, patched
from testbed.samples.reviews import SERVICE, pod
from tests.admission.policy.helpers import policy
from tests.support.allocations import allocated
from webhook.controller.detection.slipped_through import WebhookScope, find_uninjected, suspect

ENABLED = {"habitat.sh/injection": "enabled"}
COSTLY = {"habitat.sh/config": ".".join("a" * 4000) + "=1"}
"""Evaluating this takes tens of megabytes, because tomllib keeps every prefix of a dotted key."""


def is_reported(obj: Any, labels: dict[str, str] | None = None, webhook: WebhookScope | None = None) -> bool:
    obj["metadata"]["namespace"] = "shop"
    namespaces, scope = {"shop": ENABLED if labels is None else labels}, webhook or WebhookScope()
    is_found = bool(list(find_uninjected([obj], namespaces, scope)))
    if is_found:  # The controller must not have ruled it out by its metadata.
        assert suspect({"kind": "PartialObjectMetadata", "metadata": obj["metadata"]}).is_in_scope(namespaces, scope)
    return is_found


def test_uninjected_pod_is_reported_with_its_owner() -> None:
    [(namespace, owner)] = find_uninjected([pod(SERVICE, namespace="shop")], {"shop": ENABLED}, WebhookScope())
    assert (namespace, owner.kind, owner.name) == ("shop", "ReplicaSet", "redis-5d8f")


@pytest.mark.parametrize(
    "obj",
    [
        pod({}),
        pod(SERVICE | {"habitat.sh/inject": "false"}),
        pod(SERVICE, deletionTimestamp="2026-03-01T12:00:00Z"),
        pod() | {"status": {"phase": "Succeeded"}},
        pod() | {"status": {"phase": "Failed"}},
        a_pod(command=["hab", "sup", "run"]),
        patched(pod()),
    ],
)
def test_pod_that_needs_no_injection_is_not_reported(obj: Any) -> None:
    assert not is_reported(obj)


def test_pod_that_does_not_use_the_webhook_is_neither_kept_nor_read() -> None:
    assert [suspect(obj) for obj in (pod({}), patched(pod()))] == [None, None]
    assert not suspect(pod(SERVICE, namespace="shop")).is_in_scope({"shop": {}}, WebhookScope())


def test_namespace_labels_and_exclusions_are_respected() -> None:
    assert not is_reported(pod(SERVICE), {})
    assert is_reported(pod(SERVICE | {"habitat.sh/inject": "true"}), {})
    assert not is_reported(pod(SERVICE), {"habitat.sh/injection": "disabled"})
    assert not is_reported(pod(SERVICE), webhook=WebhookScope(own_namespace="shop"))
    assert not is_reported(pod(SERVICE), webhook=WebhookScope(excluded=frozenset({"shop"})))
    assert not list(find_uninjected([pod(SERVICE, namespace="younger")], {"shop": ENABLED}, WebhookScope()))


@pytest.mark.parametrize(("image", "exempt"), [("registry.example/*", True), ("elsewhere.example/*", False)])
def test_pod_that_the_policy_exempts_is_not_reported(image: str, exempt: bool) -> None:
    rules = policy(f"- {{name: old, match: {{images: ['{image}']}}, inject: never}}")
    assert is_reported(pod(SERVICE), webhook=WebhookScope(policy=rules)) is not exempt


def test_values_of_options_are_not_evaluated() -> None:
    obj = pod(SERVICE | COSTLY)
    reported, _, peak = allocated(lambda: is_reported(obj))
    assert reported
    assert peak < 100_000
