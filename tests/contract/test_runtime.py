"""Probes, peers, configuration and files as the Supervisor and the kubelet treat them (testbed/supervisor.md)."""

import subprocess
from pathlib import Path
from typing import Any

import pytest

from testbed.supervisor.startup import Image, container_named, probe_passes
from testbed.supervisor.startup.configuration import env_name, file_at, user_toml_path
from testbed.supervisor.startup.filesystem import container_runtime
from testbed.supervisor.startup.world import World
from tests.contract.helpers import Injected, args, env, ready

PROBES = ("readinessProbe", "startupProbe", "livenessProbe")


def passes(result: Injected, kind: str, state: Any) -> bool | None:
    return probe_passes(result.container[kind], result.supervisor, result.container, state)


PROBED: list[tuple[dict[str, Any], dict[str, str]]] = [
    ({}, {}),
    ({}, {"http-port": "7002"}),
    ({}, {"group": "blue", "org": "acme"}),
    ({}, {"gateway-auth-secret": "gate"}),
    ({}, {"gateway-auth": "managed", "http-port": "7002", "org": "acme"}),
    ({}, {"gateway-auth-secret": "gate", "http-port": "7002", "org": "acme"}),
    (args("--org", "acme", "--group=blue"), {}),
    (args("--listen-http", "0.0.0.0:8080"), {}),
    (args("--listen-http=127.0.0.1:9631"), {}),
    (args("--key=/k", "--certs=/c"), {"gateway-auth": "managed"}),
    (args("--key=/k", "--certs=/c"), {"gateway-auth-secret": "gate"}),
    (env(HAB_LISTEN_HTTP="0.0.0.0:8080"), {}),
    (env(HAB_SUP_GATEWAY_AUTH_TOKEN="t0ken"), {}),
    (args("run", "acme/web", "--org=a"), {}),
    (args("--listen-http=$(POD_IP):9631"), {}),
    (args("--listen-http=$(POD_IP):9631"), {"gateway-auth-secret": "gate"}),
    (args("--listen-http=127.0.0.1:9631"), {"gateway-auth-secret": "gate"}),
    (args("--listen-http=127.0.0.2:9631"), {}),
    (args("--listen-http=[::]:9631"), {}),
    (args("--listen-http=[::]:9631"), {"gateway-auth-secret": "gate"}),
    (args("--listen-http=[0:0::0]:9631"), {"gateway-auth-secret": "gate"}),
    (args("--listen-http=[::1]:9631"), {}),
    (env(HAB_LISTEN_HTTP="[::1]:9631"), {"gateway-auth-secret": "gate"}),
    ({"ports": [{"name": "hab-http", "containerPort": 9631}]}, {}),
    ({"ports": [{"name": "gateway", "containerPort": 9631, "protocol": "UDP"}]}, {}),
]


@pytest.mark.parametrize(("container", "annotations"), PROBED, ids=str)
def test_readiness_follows_the_service_and_the_others_follow_the_supervisor(
    container: dict[str, Any], annotations: dict[str, str]
) -> None:
    """Liveness on the service's health would kill a pod that only waits for binds or a quorum."""
    result = ready(container, annotations | {"ready-port": "none"})
    seen = {
        kind: [passes(result, kind, s) for s in ("ok", "warning", "unknown", "critical", "starting")] for kind in PROBES
    }
    assert seen["readinessProbe"] == [True, True, False, False, False]
    assert seen["startupProbe"] == [True, True, True, True, False]
    assert seen["livenessProbe"] == [True, True, True, True, False]


@pytest.mark.parametrize("words", [["--http-disable"], ["-D"], ["--key=/k", "--certs=/c", "--ca-certs=/a"]])
def test_gateway_that_cannot_be_probed_gets_no_probes(words: list[str]) -> None:
    result = ready(args(*words))
    assert not any(kind in result.container for kind in PROBES)
    flag = "--ca-certs" if "--ca-certs=/a" in words else "--http-disable"
    assert any(w.startswith(flag) and w.endswith("no probes are injected") for w in result.outcome.warnings)


# --- peers ---------------------------------------------------------------------------------------------------------


def test_peers_annotation_is_the_file_that_the_supervisor_watches() -> None:
    result = ready()
    result.pod["metadata"]["annotations"]["habitat.sh/peers"] = "10.0.0.7\n"
    place = container_runtime(result.container, result.pod)
    assert file_at(result.supervisor.flags["peer-watch-file"], place, result.pod, World()) == "10.0.0.7\n"


# --- configuration -------------------------------------------------------------------------------------------------

TEXTS = [
    "port = 8080",
    'greeting = "$(PORT)"',
    'price = "$$5, $(POD_IP), $$(PORT) and $"',
    "[a]\nb = 'c'\n# tail $(",
    '{"port": 8080, "x": "$(PORT)"}',
    'emoji = "🐳 ü"\r\nx = 1\n',
]


@pytest.mark.parametrize("text", TEXTS)
def test_configuration_reaches_the_process_unchanged(text: str) -> None:
    """A kubelet expands `$(VAR)` and `$$` in every value; the Supervisor must see what the user wrote."""
    result = ready(env(PORT="80"), {"config": text})
    assert result.env(env_name("web")) == text


def test_configurations_variable_is_named_after_the_package() -> None:
    result = ready({}, {"service": "", "package": "core/my-web", "config": "a = 1"}, image=Image(ident="core/my-web"))
    assert result.env("HAB_MY_WEB") == result.env(env_name("my-web")) == "a = 1"


@pytest.mark.parametrize("annotation", ["config-secret", "config-map"])
def test_configuration_object_is_user_toml_in_a_directory(annotation: str) -> None:
    result = ready({}, {annotation: "web-config", "config-update": "live"})
    place = container_runtime(result.container, result.pod)
    assert file_at(user_toml_path("web"), place, result.pod, World()) == "# user.toml of web-config\n"
    mount = place.covering(user_toml_path("web"))
    assert mount is not None
    assert (mount.path, mount.sub_path) == ("/hab/user/web/config", "")


# --- files ---------------------------------------------------------------------------------------------------------


def secret_volume(folder: Path, files: dict[str, bytes]) -> None:
    """Create a Secret's folder as the kubelet does: a dated folder, the link `..data`, and a link for each file."""
    dated = folder / "..2026_11_21_08_00_00.1234567890"
    dated.mkdir(parents=True)
    for name, content in files.items():
        (dated / name).write_bytes(content)
        (folder / name).symlink_to(Path("..data") / name)
    (folder / "..data").symlink_to(dated.name)


@pytest.mark.parametrize(
    "files",
    [{"a.pem": b"one\n", ".hidden": b"two\n", "b-_.c": b"3", "-n": b"4"}, {".only": b"5"}, {}],
    ids=["several", "hidden", "none"],
)
def test_init_container_copies_the_plain_files_and_nothing_else(tmp_path: Path, files: dict[str, bytes]) -> None:
    """`cp -rL` would also copy the `..data` and the dated folder."""
    source, target = tmp_path / "source", tmp_path / "target"
    secret_volume(source, files)
    target.mkdir()
    result = ready({}, {"files-secret": "web-files", "config-update": "live"})
    copier = container_named(result.pod, "habitat-files")
    paths = {mount["name"]: mount["mountPath"] for mount in copier["volumeMounts"]}
    places = {paths["habitat-files-source"]: str(source), paths["habitat-files"]: str(target)}
    command = [places.get(word, word) for word in [*copier["command"], *(copier.get("args") or [])]]
    subprocess.run(command, check=True, timeout=20)
    copied = {path.name: path.read_bytes() for path in target.iterdir()}
    assert copied == files
