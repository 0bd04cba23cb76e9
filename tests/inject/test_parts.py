"""Ports and probes, and how those of the user win."""

from __future__ import annotations

from typing import Any

import pytest

from tests.unit.making import a_pod, env, injected, problems, with_redis
from webhook.inject import EngineSettings, Situation


def test_ports_that_are_there_are_not_added_again() -> None:
    users = [{"containerPort": 9631}, {"containerPort": 9638, "protocol": "UDP", "name": "gossip"}]
    container, _ = injected(a_pod(ports=users))
    assert container["ports"] == [*users, {"name": "hab-gossip-tcp", "containerPort": 9638, "protocol": "TCP"}]


def test_users_port_under_our_name_is_a_problem() -> None:
    [said] = problems(a_pod(ports=[{"containerPort": 80, "name": "hab-http"}]))
    assert "hab-http" in said


@pytest.mark.parametrize(
    ("kind", "port", "option"),
    [
        ("containers", {"containerPort": 9631}, "http-port"),
        ("containers", {"containerPort": 9638, "protocol": "UDP"}, "gossip-port"),
        ("containers", {"containerPort": 9632, "protocol": "TCP"}, "ctl-port"),
        ("native", {"containerPort": 9631}, "http-port"),
        ("initContainers", {"containerPort": 9631}, ""),
        ("containers", {"containerPort": 9631, "protocol": "UDP"}, ""),
        ("containers", {"containerPort": 9121}, ""),
    ],
)
def test_port_that_another_container_has_is_warned_of(kind: str, port: dict[str, Any], option: str) -> None:
    """All containers of a pod share one network, so the second one to listen on a port fails."""
    metrics = {"name": "metrics", "image": "exporter", "ports": [port]}
    if kind == "native":
        kind, metrics["restartPolicy"] = "initContainers", "Always"
    pod = a_pod(with_redis(container="app"))
    pod["spec"].setdefault(kind, []).append(metrics)
    _, outcome = injected(pod)
    said = [w for w in outcome.warnings if "container metrics also uses port" in w]
    assert [w.endswith(f": set habitat.sh/{option}") for w in said] == [True] * bool(option)
    if option:
        pod["metadata"]["annotations"][f"habitat.sh/{option}"] = "9700"
        _, moved = injected(pod)
        assert not any("also uses port" in w for w in moved.warnings)


@pytest.mark.parametrize(
    ("users", "listens", "probe"),
    [
        (None, "[::]:9631", "httpGet"),
        ("[::]:9631", "[::]:9631", "httpGet"),
        ("0.0.0.0:9631", "0.0.0.0:9631", "exec"),
    ],
)
def test_kubelet_can_probe_a_pod_whose_first_address_is_ipv6(users: str | None, listens: str, probe: str) -> None:
    own = [{"name": "HAB_LISTEN_HTTP", "value": users}] if users else []
    container, _ = injected(a_pod(env=own), Situation(settings=EngineSettings(ipv6=True)))
    assert env(container)["HAB_LISTEN_HTTP"] == listens
    assert all(probe in container[f"{name}Probe"] for name in ("readiness", "startup", "liveness"))


def test_users_probe_stays_and_none_means_none() -> None:
    mine = {"tcpSocket": {"port": 6379}}
    container, _ = injected(a_pod(readinessProbe=mine))
    assert container["readinessProbe"] == mine
    bare, _ = injected(a_pod(with_redis(probes="none")))
    assert not any(name.endswith("Probe") for name in bare)
    only, _ = injected(a_pod(with_redis(probes="startup")))
    assert [name for name in only if name.endswith("Probe")] == ["startupProbe"]


@pytest.mark.parametrize(("number", "warned"), [(9631, False), (6379, True)])
def test_users_probe_may_name_the_gateways_port(number: int, warned: bool) -> None:
    probe = {"httpGet": {"path": "/services/redis/default/health", "port": "status"}}
    pod = a_pod(ports=[{"name": "status", "containerPort": number}], readinessProbe=probe)
    _, outcome = injected(pod)
    assert any("the gateway listens on 9631" in w for w in outcome.warnings) is warned


@pytest.mark.parametrize(
    ("annotations", "kind", "warned"),
    [
        ({"topology": "leader"}, "livenessProbe", True),
        ({"bind": "db:postgresql.default"}, "startupProbe", True),
        ({"bind": "db:postgresql.default", "binding-mode": "relaxed"}, "livenessProbe", False),
        ({"topology": "leader"}, "readinessProbe", False),
        ({}, "livenessProbe", False),
    ],
)
def test_users_probe_that_kills_a_waiting_pod_is_warned_of(
    annotations: dict[str, str], kind: str, warned: bool
) -> None:
    """The service's health is 500 while it waits for a leader or for its binds."""
    probe = {"httpGet": {"path": "/services/redis/default/health", "port": 9631}}
    _, outcome = injected(a_pod(with_redis() | annotations, **{kind: probe}))
    assert any(w.startswith(f"the container's {kind} kills a pod") for w in outcome.warnings) is warned
