"""Every pod in a ring gets the ring's key, unless it opts out or cannot use one."""

from typing import Any

import pytest

from testbed.samples.pods import a_pod, env, in_shop, injected, patched, problems, with_redis
from tests.admission.policy.helpers import inject_with_rule, policy
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.patch import Pod

MANAGED = {"secretKeyRef": {"name": "habitat-ring-redis-key", "key": "ring-key"}}
RISK = "habitat.sh/ring-key: none: anyone can join through the gossip port, and rings can merge when IPs are reused"
NEED_A_KEY = ("deny: {ring-key: [none]}", "allow: {ring-key: [managed]}", "require: [ring-key]")
KEYS = {"name": "keys", "mountPath": "/hab/cache/keys", "readOnly": True}


def key_and_warnings(*arguments: Any, **keywords: Any) -> tuple[Any, tuple[str, ...]]:
    """Return the variable HAB_RING_KEY of an injected pod, None without one, and the warnings."""
    container, outcome = injected(*arguments, **keywords)
    return env(container).get("HAB_RING_KEY"), outcome.warnings


@pytest.mark.parametrize(
    ("pod", "ring_key", "warnings"),
    [
        (a_pod(), MANAGED, ()),
        (a_pod(with_redis(discovery="dns", ring="redis")), MANAGED, ()),
        (a_pod(with_redis(discovery="none")), None, ()),
        (a_pod(with_redis(peer="bastion.example.com")), None, ()),
        (a_pod(args=["--ring=mine"]), None, ()),
        (a_pod(env=[{"name": "HAB_RING", "value": "mine"}]), None, ()),
        (a_pod(env=[{"name": "HAB_RING_KEY", "value": "mine"}]), "mine", ()),
        (a_pod(with_redis(ring_key="none")), None, (RISK,)),
        (a_pod(with_redis(ring_key="none"), args=["--ring=mine"]), None, ()),
    ],
)
def test_ring_key_is_managed_unless_the_pod_says_otherwise(pod: Pod, ring_key: Any, warnings: tuple[str, ...]) -> None:
    assert key_and_warnings(pod) == (ring_key, warnings)


def test_namespace_default_opts_out_and_a_pod_can_opt_in() -> None:
    assert key_and_warnings(a_pod(), in_shop(ring_key="none")) == (None, (RISK,))
    assert key_and_warnings(a_pod(with_redis(ring_key="managed")), in_shop(ring_key="none")) == (MANAGED, ())


def test_read_only_key_cache_drops_the_default_key_and_refuses_an_explicit_one() -> None:
    ring_key, [warning] = key_and_warnings(a_pod(volumeMounts=[KEYS]))
    assert ring_key is None
    assert warning.startswith("no ring key: /hab/cache/keys is read-only")
    [problem] = problems(a_pod(with_redis() | {"ring-key": "managed"}, volumeMounts=[KEYS]))
    assert "where the Supervisor writes the ring's key; remove that mount, or set ring-key: none" in str(problem)


@pytest.mark.parametrize(
    "pod",
    [
        a_pod(volumeMounts=[KEYS]),
        a_pod(volumeMounts=[KEYS | {"mountPath": "/hab"}]),
        a_pod(with_redis(peer="bastion")),
        a_pod(args=["--peer=bastion"]),
        a_pod(args=["--peer-watch-file=/peers"]),
    ],
    ids=["a read-only folder", "a read-only parent", "peers", "--peer", "--peer-watch-file"],
)
def test_pod_that_gets_no_key_counts_as_ring_key_none_for_the_policy(pod: dict[str, Any]) -> None:
    assert key_and_warnings(pod)[0] is None
    assert {inject_with_rule(rule, pod).reason.code for rule in NEED_A_KEY} == {"PolicyDenied"}
    assert not inject_with_rule("allow: {ring-key: [managed, none]}", pod).problems


def test_pod_without_peers_needs_no_key() -> None:
    assert not inject_with_rule("deny: {ring-key: [none]}", a_pod(with_redis(discovery="none"))).problems


def test_key_is_stored_on_the_injected_volume_where_the_root_file_system_is_read_only() -> None:
    mount, security = KEYS | {"mountPath": "/hab"}, {"readOnlyRootFilesystem": True}
    assert key_and_warnings(a_pod(volumeMounts=[mount], securityContext=security))[0] == MANAGED


def in_keyless_ring(*rings: str) -> InjectionContext:
    settings = EngineSettings(shared_rings=frozenset({"shared.infra"}))
    return InjectionContext(namespace="shop", settings=settings, keyless_rings=frozenset(rings))


@pytest.mark.parametrize(
    ("ring", "secret_name"),
    [({}, None), ({"ring": "shared.infra"}, None), ({"ring": "other"}, "habitat-ring-other-key")],
    ids=["its own", "a shared one", "another"],
)
def test_new_pod_of_a_ring_that_runs_without_a_key_gets_none(ring: dict[str, str], secret_name: str | None) -> None:
    """With a key, it could not join the others, and the controller would never create that key."""
    ring_key, warnings = key_and_warnings(a_pod(with_redis(**ring)), in_keyless_ring("redis.shop", "shared.infra"))
    assert (ring_key and ring_key["secretKeyRef"]["name"]) == secret_name
    assert [text.startswith("no ring key, because the ring") for text in warnings] == [True] * (secret_name is None)


def test_managed_key_that_the_pod_requests_is_given_in_a_keyless_ring() -> None:
    assert key_and_warnings(a_pod(with_redis(ring_key="managed")), in_keyless_ring("redis.shop")) == (MANAGED, ())


@pytest.mark.parametrize("rule", [*NEED_A_KEY, "defaults: {ring-key: managed}", "force: {ring-key: managed}"])
def test_managed_key_that_a_policy_requires_is_given_in_a_keyless_ring(rule: str) -> None:
    context = policy(f"- {{name: a, {rule}}}").apply_to(in_keyless_ring("redis.shop"), a_pod())
    assert key_and_warnings(a_pod(), context) == (MANAGED, ())


def test_pod_that_was_injected_with_a_key_elsewhere_loses_it_in_such_a_ring() -> None:
    """As in `habitat-webhook inject | kubectl apply`."""
    assert key_and_warnings(patched(a_pod(), in_keyless_ring()), in_keyless_ring("redis.shop"))[0] is None
