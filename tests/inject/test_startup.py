"""The startup probe that waits for the service: which pods get it, and what its script does with real processes."""

import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from testbed.controlplane.client import wait_for
from testbed.samples.other_webhooks import add_proxy
from testbed.samples.pods import a_pod, in_shop, injected, left_open, patched, problems, with_redis
from tests.support.platforms import needs_proc
from tests.support.script_facts import startup_facts
from webhook.inject import known_scripts, startup
from webhook.inject.script_facts import ScriptFacts

HTTP = {"name": "http", "containerPort": 8080}
OWN_PROBE = {"tcpSocket": {"port": 8080}}
GATEWAY = {"httpGet": {"path": "/", "port": 9631, "scheme": "HTTP"}}
SHELLS = [
    ["sh"],
    *([["bash"]] if shutil.which("bash") else []),
    *([["busybox", "sh"]] if shutil.which("busybox") else []),
]


def probe_of(pod: dict[str, Any]) -> dict[str, Any]:
    return injected(pod)[0]["startupProbe"]


def test_script_waits_for_the_tcp_ports_of_the_service_only() -> None:
    others = [{"containerPort": 53, "protocol": "UDP"}, {"containerPort": 9631}, {"containerPort": 9638}]
    assert startup_facts(patched(a_pod(ports=[HTTP, *others, {"containerPort": 9090}]))).ports == (8080, 9090)
    assert startup_facts(patched(a_pod(ports=others))) == ScriptFacts(checks_process=True)


@pytest.mark.parametrize("annotations", [{}, {"ready_port": "http"}, {"gateway_auth_secret": "token"}])
def test_service_that_waits_for_a_bind_or_an_election_is_never_restarted(annotations: dict[str, str]) -> None:
    probe = probe_of(a_pod(with_redis(**annotations), ports=[HTTP]))
    assert probe["periodSeconds"] * probe["failureThreshold"] > 10 * 365 * 86400


@pytest.mark.parametrize(("value", "port"), [("http", 8080), ("8080", 8080), ("9000", 9000)])
def test_named_port_is_required_and_needs_no_shell(value: str, port: int) -> None:
    pod = a_pod(with_redis(ready_port=value), ports=[HTTP], readinessProbe=OWN_PROBE)
    assert probe_of(pod)["tcpSocket"] == {"port": port}


MESHES = {
    "sidecar": add_proxy,
    "native sidecar": lambda pod: pod["spec"].update(
        initContainers=[{"name": "istio-proxy", "restartPolicy": "Always"}]
    ),
    "template": lambda pod: pod["metadata"]["annotations"].update({"linkerd.io/inject": "enabled"}),
}


@pytest.mark.parametrize("mesh", MESHES.values(), ids=MESHES)
@pytest.mark.parametrize(("container", "has_shell"), [({"command": ["/opt/wrapper"]}, False), ({}, True)])
def test_named_port_is_checked_behind_a_proxy_or_gets_a_warning(mesh, container, has_shell) -> None:
    pod = left_open(a_pod(with_redis(ready_port="http", entrypoint="custom"), ports=[HTTP], **container))
    mesh(pod)
    result, outcome = injected(pod)
    assert startup.required_port(result["startupProbe"], startup_facts(patched(pod))) == 8080
    assert ("exec" in result["startupProbe"]) == has_shell
    assert any("may only check a mesh's proxy" in warning for warning in outcome.warnings) != has_shell


def test_named_port_is_checked_behind_a_proxy_that_is_added_later() -> None:
    pod = patched(a_pod(with_redis(ready_port="http"), ports=[HTTP], command=["/init.sh"]))
    add_proxy(pod)
    assert startup_facts(patched(pod)).ports == (8080,)


def test_unknown_port_name_is_refused_with_the_names_that_exist() -> None:
    [problem] = problems(a_pod(with_redis(ready_port="web"), ports=[HTTP]))
    assert 'no TCP port "web"' in problem
    assert problem.endswith("one of: http")


@pytest.mark.parametrize("default", ["http", "8080"])
def test_default_port_applies_only_to_containers_that_declare_it(default: str) -> None:
    shop = in_shop(ready_port=default)
    assert injected(a_pod(ports=[HTTP]), shop)[0]["startupProbe"]["tcpSocket"] == {"port": 8080}
    container, outcome = injected(a_pod(ports=[{"containerPort": 6379}]), shop)
    assert known_scripts.of_startup_probe(container["startupProbe"], outcome.record).ports == (6379,)
    assert any("default ready-port" in warning for warning in outcome.warnings)


@pytest.mark.parametrize(
    "pod",
    [
        a_pod(with_redis(ready_port="none"), ports=[HTTP]),
        a_pod(with_redis(probes="startup"), ports=[HTTP]),
        a_pod(readinessProbe=OWN_PROBE, ports=[HTTP]),
        a_pod(
            with_redis(container="side"),
            spec={"initContainers": [{"name": "side", "image": "i", "restartPolicy": "Always"}]},
        ),
    ],
    ids=["turned off", "no readiness probe", "own readiness probe", "native sidecar"],
)
def test_startup_probe_only_waits_for_the_supervisor_where_the_user_decides(pod: dict[str, Any]) -> None:
    assert GATEWAY.items() <= probe_of(left_open(pod)).items()


@pytest.mark.parametrize("pod", [{"startupProbe": OWN_PROBE}, {}], ids=["own startup probe", "no startup probe"])
def test_named_port_without_effect_gets_a_warning(pod: dict[str, Any]) -> None:
    annotations = with_redis(ready_port="8080", probes="readiness,startup" if pod else "readiness")
    assert any("ready-port has no effect" in warning for warning in injected(a_pod(annotations, **pod))[1].warnings)


@pytest.mark.parametrize(
    ("command", "shell"),
    [
        (["/init.sh"], "/bin/sh"),
        (["tini", "--", "/init.sh"], "/bin/sh"),
        (["/busybox/sh", "-c", 'exec hab sup "$@"'], "/busybox/sh"),
        (["/opt/wrapper"], None),
    ],
)
def test_script_is_injected_only_if_the_image_has_a_shell(command: list[str], shell: str | None) -> None:
    container, outcome = injected(
        a_pod(with_redis(entrypoint="custom", gateway_auth="none"), command=command, ports=[HTTP])
    )
    assert container["startupProbe"].get("exec", {"command": [None]})["command"][0] == shell
    assert any("may have no shell" in warning for warning in outcome.warnings) is (shell is None)


def test_script_has_nothing_that_the_kubelet_replaces() -> None:
    text = probe_of(a_pod(ports=[HTTP]))["exec"]["command"][-1]
    assert "$$" not in text
    assert text.count("$(") == text.count("$((")


# -- the script, in real shells, with real processes and sockets -------------------------------------------------------


class Service:
    """A process with a PID file, as the Supervisor writes it."""

    def __init__(self, folder: Path, shell: list[str]) -> None:
        self.file, self.shell = folder / "PID", shell
        self.process = subprocess.Popen(["sleep", "60"])
        self.file.write_text(str(self.process.pid))

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()

    def failure(self, *ports: int, required: bool = False) -> str:
        """Return what the script prints, which is nothing if and only if it passes."""
        text = startup.script("web", ports, required=required).replace("/hab/svc/web/PID", str(self.file))
        result = subprocess.run([*self.shell, "-c", text], capture_output=True, text=True)
        assert (result.returncode, result.stderr) == (1 if result.stdout else 0, "")
        return result.stdout.strip()


@pytest.fixture(params=SHELLS, ids=" ".join)
def service(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Service]:
    monkeypatch.setattr(startup, "MIN_UPTIME_SECONDS", 0)
    running = Service(tmp_path, request.param)
    yield running
    running.stop()


@needs_proc
def test_script_fails_for_a_process_that_has_exited_or_never_started(service: Service) -> None:
    assert service.failure() == ""
    service.process.kill()
    os.waitid(os.P_PID, service.process.pid, os.WEXITED | os.WNOWAIT)  # leaves a zombie
    assert service.failure() == "the service is not running"
    service.stop()
    assert service.failure() == "the service is not running"
    service.file.unlink()
    assert service.failure() == "the service is not running"


@needs_proc
def test_script_waits_until_the_process_has_run_for_a_moment(service: Service, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(startup, "MIN_UPTIME_SECONDS", 1)
    assert service.failure() == ""


@pytest.mark.parametrize("sleep", ["false", "pid=0"], ids=["no sleep", "exits meanwhile"])
@needs_proc
def test_script_fails_for_a_process_that_is_too_young(
    service: Service, monkeypatch: pytest.MonkeyPatch, sleep: str
) -> None:
    monkeypatch.setattr(startup, "MIN_UPTIME_SECONDS", 3600)
    script = startup.script
    monkeypatch.setattr(startup, "script", lambda *args, **more: f"sleep() {{ {sleep}; }}\n{script(*args, **more)}")
    assert service.failure() == "the service has not run for a second"


@needs_proc
def test_script_waits_for_all_ports_but_not_forever(service: Service, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(startup, "OPTIONAL_PORT_SECONDS", 3600)
    with socket.create_server(("127.0.0.1", 0)) as first, socket.socket() as second:
        second.bind(("127.0.0.1", 0))
        ports = [listener.getsockname()[1] for listener in (first, second)]
        assert service.failure(*ports) == f"the service does not listen on port {ports[1]} yet"
        second.listen()
        assert service.failure(*ports) == ""
    monkeypatch.setattr(startup, "OPTIONAL_PORT_SECONDS", 0)
    assert service.failure(*ports) == ""
    assert service.failure(ports[0], required=True) == f"the service does not listen on port {ports[0]} yet"


ANY, LOCAL, ANY_6 = "00000000", "0100007F", "0" * 32
SUPERVISOR = [(ANY, 9631), (ANY, 9638), (LOCAL, 9632)]
TUNNEL = {"name": "tunnel", "image": "i"}


@pytest.mark.parametrize(
    ("tcp", "udp", "neighbors", "options", "is_ready"),
    [
        pytest.param([], [(ANY, 9638), (ANY, 40000)], [], {}, False, id="nothing"),
        pytest.param([(ANY, 8080)], [], [], {}, True, id="declared"),
        pytest.param([("0501000A", 9090)], [], [], {}, True, id="another port"),
        pytest.param([(ANY_6, 9090)], [], [], {}, True, id="IPv6"),
        pytest.param([], [(ANY, 8080)], [], {}, True, id="declared without its protocol"),
        pytest.param([(LOCAL, 8080)], [], [], {}, False, id="loopback"),
        pytest.param([("0" * 24 + "01000000", 8080)], [], [], {}, False, id="loopback in IPv6"),
        pytest.param([("0" * 16 + "FFFF0000" + LOCAL, 8080)], [], [], {}, False, id="mapped loopback"),
        pytest.param([(LOCAL, 8080)], [], [TUNNEL], {}, True, id="loopback beside a tunnel"),
        pytest.param([(LOCAL, 8080)], [], [TUNNEL | {"restartPolicy": "Always"}], {}, True, id="native sidecar"),
        pytest.param([], [], [TUNNEL], {}, False, id="only a tunnel"),
        pytest.param([(ANY, 15006), (LOCAL, 15000)], [], [], {}, False, id="only a mesh"),
        pytest.param([(ANY, 15006), (LOCAL, 8080)], [], [], {}, True, id="loopback behind a mesh"),
        pytest.param([], [], [], {"topology": "leader"}, True, id="passive follower"),
    ],
)
@needs_proc
def test_script_never_passes_before_other_pods_can_reach_a_port(
    service, tmp_path, monkeypatch, tcp, udp, neighbors, options, is_ready
):
    monkeypatch.setattr(startup, "OPTIONAL_PORT_SECONDS", 0)
    result = probe_with_sockets(service, tmp_path, tcp, udp, neighbors, options)
    assert (result.returncode, b"no port that other pods can reach" in result.stdout) == (not is_ready, not is_ready)


@needs_proc
def test_script_names_the_ports_that_the_service_has_opened_instead(service, tmp_path, monkeypatch):
    monkeypatch.setattr(startup, "OPTIONAL_PORT_SECONDS", 3600)
    result = probe_with_sockets(service, tmp_path, [(ANY, 9090), (LOCAL, 7000)], [], [], {})
    assert result.stdout == b"the service does not listen on port 8080 yet, but on 9090\n"


def probe_with_sockets(service, tmp_path, tcp, udp, neighbors, options):
    """The tables have the form of Linux, because other tests listen on this machine."""
    for table, sockets, state in (("tcp", [*SUPERVISOR, *tcp], "0A"), ("udp", udp, "07")):
        for suffix, length in (("", 8), ("6", 32)):
            rows = [
                f"0: {at}:{port:04X} {'0' * length}:0000 {state} 0:0\n" for at, port in sockets if len(at) == length
            ]
            (tmp_path / f"{table}{suffix}").write_text("sl local_address rem_address st\n" + "".join(rows))
    pod = a_pod(with_redis(container="app", **options), ports=[HTTP])
    for neighbor in neighbors:
        pod["spec"].setdefault("initContainers" if "restartPolicy" in neighbor else "containers", []).append(neighbor)
    text = probe_of(pod)["exec"]["command"][-1].replace("/hab/svc/redis/PID", str(service.file))
    return subprocess.run([*service.shell, "-c", text.replace("/proc/net", str(tmp_path))], capture_output=True)


@needs_proc
def test_script_passes_for_a_process_whose_main_thread_has_exited(service: Service) -> None:
    code = "import ctypes, threading; threading.Timer(60, int).start(); ctypes.CDLL(None).pthread_exit(None)"
    service.stop()
    service.process = subprocess.Popen([sys.executable, "-c", code])
    service.file.write_text(str(service.process.pid))
    wait_for("the state Z", lambda: ") Z " in Path(f"/proc/{service.process.pid}/stat").read_text())
    assert service.failure() == ""
