"""Which pods ask for a Supervisor and run without one."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.allocations import allocated
from tests.support.reviews import SERVICE, pod
from webhook.annotations.situation import Situation
from webhook.controller.uninjected import WebhookScope, uninjected
from webhook.inject import inject
from webhook.inject.patch import apply
from webhook.policy.policy import Policy

ENABLED = {"habitat.sh/injection": "enabled"}
COSTLY = {"habitat.sh/config": ".".join("a" * 4000) + "=1"}
"""To evaluate it takes tens of megabytes: tomllib keeps every prefix of a dotted key."""


def found(obj: Any, labels: dict[str, str] | None = None, webhook: WebhookScope | None = None) -> bool:
    obj["metadata"]["namespace"] = "shop"
    return bool(list(uninjected([obj], {"shop": ENABLED if labels is None else labels}, webhook or WebhookScope())))


def changed(**parts: Any) -> dict[str, Any]:
    return pod(SERVICE) | parts


def commanded(*command: str) -> dict[str, Any]:
    obj = pod(SERVICE)
    obj["spec"]["containers"][0]["command"] = list(command)
    return obj


def test_pod_that_asks_and_has_none_is_found_with_its_owner() -> None:
    [(namespace, owner)] = uninjected([pod(SERVICE, namespace="shop")], {"shop": ENABLED}, WebhookScope())
    assert (namespace, owner.kind, owner.name) == ("shop", "ReplicaSet", "redis-5d8f")


def test_injected_pod_is_none() -> None:
    assert not found(apply(pod(SERVICE), inject(pod(SERVICE), Situation(namespace="shop")).operations))


@pytest.mark.parametrize(
    "obj",
    [
        pod({}),
        pod(SERVICE | {"habitat.sh/inject": "false"}),
        pod(SERVICE, deletionTimestamp="2026-03-01T12:00:00Z"),
        changed(status={"phase": "Succeeded"}),
        changed(status={"phase": "Failed"}),
        commanded("hab", "sup", "run"),
    ],
)
def test_pod_that_does_not_ask_or_is_ending_or_has_its_own_supervisor_is_none(obj: Any) -> None:
    assert not found(obj)


def test_namespace_decides_too() -> None:
    assert not found(pod(SERVICE), {})
    assert found(pod(SERVICE | {"habitat.sh/inject": "true"}), {})
    assert not found(pod(SERVICE), {"habitat.sh/injection": "disabled"})
    assert not list(uninjected([pod(SERVICE, namespace="younger")], {"shop": ENABLED}, WebhookScope()))


def test_pod_that_the_webhook_is_never_asked_about_is_none() -> None:
    assert not found(pod(SERVICE), webhook=WebhookScope(own_namespace="shop"))
    assert not found(pod(SERVICE), webhook=WebhookScope(excluded=frozenset({"shop"})))


@pytest.mark.parametrize(("image", "left_out"), [("registry.example/*", True), ("elsewhere.example/*", False)])
def test_pod_that_the_policy_leaves_out_is_none(image: str, left_out: bool) -> None:
    rule = f"{{name: old, match: {{images: ['{image}']}}, inject: never}}"
    policy = Policy.of(f"apiVersion: policy.habitat.sh/v1\nkind: Policy\nrules: [{rule}]\n".encode())
    assert found(pod(SERVICE), webhook=WebhookScope(policy=policy)) is not left_out


def test_values_of_options_are_not_evaluated() -> None:
    obj = pod(SERVICE | COSTLY)
    is_found, _, peak = allocated(lambda: found(obj))
    assert is_found
    assert peak < 100_000
