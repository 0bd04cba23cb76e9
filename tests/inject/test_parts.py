"""The target container, its ports, probes and mounts, and the precedence of the user's own."""

import subprocess
from pathlib import Path
from typing import Any

import pytest

from testbed.samples.pods import a_pod, env, from_secret, injected, left_open, problems, variable, with_redis
from webhook.inject.annotations.context import EngineSettings, InjectionContext


def test_target_is_the_annotated_container_before_the_default_of_kubectl() -> None:
    spec = {"containers": [{"name": name, "image": "i"} for name in "ab"]}
    default = with_redis() | {"kubectl.kubernetes.io/default-container": "a"}
    assert injected(a_pod(default, spec=spec))[1].container == "a"
    assert injected(a_pod(default | {"container": "b"}, spec=spec))[1].container == "b"


def test_mount_of_the_same_volume_may_end_with_a_slash() -> None:
    own = [{"name": "data", "mountPath": "/hab/svc/redis/data/"}]
    volumes = {"volumes": [{"name": "data", "emptyDir": {}}]}
    container, _ = injected(a_pod(with_redis(data_volume="data"), spec=volumes, volumeMounts=own))
    assert [m for m in container["volumeMounts"] if m["name"] == "data"] == own


@pytest.mark.parametrize(("probes", "fields"), [("none", []), ("startup", ["startupProbe"])])
def test_probes_are_those_of_the_annotation(probes: str, fields: list[str]) -> None:
    container, _ = injected(a_pod(with_redis(probes=probes)))
    assert [name for name in container if name.endswith("Probe")] == fields


@pytest.mark.parametrize(("own", "probe"), [(None, "httpGet"), ("[::]:9631", "httpGet"), ("0.0.0.0:9631", "exec")])
def test_probes_reach_a_pod_whose_first_address_is_ipv6(own: str | None, probe: str) -> None:
    pod = a_pod(env=[variable("HAB_LISTEN_HTTP", own)] if own else [])
    container, _ = injected(left_open(pod), InjectionContext(settings=EngineSettings(ipv6=True)))
    assert env(container)["HAB_LISTEN_HTTP"] == (own or "[::]:9631")
    assert all(probe in container[f"{name}Probe"] for name in ("readiness", "liveness"))


@pytest.mark.parametrize(
    ("address", "annotated", "warned"),
    [("0.0.0.0:$(PORT)", "", False), ("$(S):8631", "", False), ("0.0.0.0:$(S)", "8631", True)],
)
@pytest.mark.parametrize("place", ["args", "env"])
def test_probes_and_ports_follow_an_address_with_variables(
    place: str, address: str, annotated: str, warned: bool
) -> None:
    own: dict[str, list[Any]] = {"env": [variable("PORT", "8631"), from_secret("S")], "args": []}
    own[place].append(f"--listen-http={address}" if place == "args" else variable("HAB_LISTEN_HTTP", address))
    container, outcome = injected(a_pod(with_redis(http_port=annotated, gateway_auth="none"), **own))
    assert container["livenessProbe"]["httpGet"]["port"] == 8631
    assert {port["containerPort"] for port in container["ports"]} == {9638, 8631}
    assert any("is not known at admission" in warning for warning in outcome.warnings) is warned


def test_probes_follow_a_group_from_a_variable_or_else_its_annotation() -> None:
    known, unknown = ({"env": [entry], "args": ["--group=$(G)"]} for entry in (variable("G", "blue"), from_secret("G")))
    [problem] = problems(a_pod(**unknown))
    assert "set habitat.sh/group to the same value" in problem
    for pod in (a_pod(**known), a_pod(with_redis(group="blue"), **unknown)):
        assert injected(left_open(pod))[0]["readinessProbe"]["httpGet"]["path"] == "/services/redis/blue/health"


@pytest.mark.parametrize(
    ("listens", "requested"),
    [
        ("$(IP)", "10.0.0.7"),
        ("10.0.0.$(LAST)", "10.0.0.7"),
        ("[$(IP)]", "[10.0.0.7]"),
        ("$(my.ip)", "10.0.0.8"),
        ("[$(my.ip)]", "[10.0.0.8]"),
        ('$(IP)"; touch hacked; "', "10.0.0.8"),
        ("$(IP)`touch hacked`", "10.0.0.8"),
    ],
)
def test_exec_probe_finds_an_address_that_only_the_container_knows(
    tmp_path: Path, listens: str, requested: str
) -> None:
    variables = [*map(from_secret, ("IP", "LAST", "my.ip")), variable("HAB_LISTEN_HTTP", f"{listens}:8631")]
    container, _ = injected(a_pod(with_redis(gateway_auth_secret="gw"), env=variables))
    shell, flag, line = container["livenessProbe"]["exec"]["command"]
    (tmp_path / "wget").write_text('#!/bin/sh\nfor word; do :; done; printf %s "$word"\n')
    (tmp_path / "wget").chmod(0o755)
    known = {"PATH": f"{tmp_path}:/usr/bin:/bin", "IP": "10.0.0.7", "LAST": "7", "POD_IP": "10.0.0.8"}
    result = subprocess.run([shell, flag, line], env=known, cwd=tmp_path, capture_output=True, text=True, check=True)
    assert (result.stdout, result.stderr) == (f"http://{requested}:8631/", "")
    assert "$(" not in line, "the shell would run $(...) as a command"
    assert not (tmp_path / "hacked").exists()
