"""What the script that stops a service does with real processes. `make test-services` has real Supervisors."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.controlplane.client import wait_for
from testbed.samples.pods import a_pod, patched, with_redis
from tests.support.platforms import needs_proc
from webhook.common.names.keys import LAUNCH_SCRIPT
from webhook.inject import shutdown

SHELLS = [shell for shell in (["sh"], ["busybox", "sh"]) if shutil.which(shell[0])]

# Like the launcher, it gives the service a process group. The daemon stands for an orphan that it has adopted.
LAUNCHER = """
import os, subprocess
children = [
    subprocess.Popen(["./hab-sup"], stdin=subprocess.DEVNULL),
    subprocess.Popen(["sh", "run"], process_group=0),
    subprocess.Popen(["sleep", "60"], start_new_session=True),
]
print(*(child.pid for child in children), flush=True)
for _ in children:
    print(os.wait()[0], flush=True)
"""
SERVICE = """
finish() { trap '' TERM USR1; echo $1 >>journal; (sleep 0.1; echo finished >>journal) & exit; }
trap 'finish TERM' TERM
trap 'finish USR1' USR1
sleep 60 & touch started; wait
"""
# It returns when the shell of the run hook is gone, which the script must not take for the end of the service.
UNLOADS = """\
cd @FOLDER@; echo "$*" >request; rm "sup/default/specs/${3#*/}.spec"; [ $3 = any/web ] || exit 0
read -r pid <service-pid; kill -USR1 -$pid; while kill -0 $pid; do sleep 0.01; done"""


def write(file: Path, text: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    file.chmod(0o755)


@pytest.fixture
def run_script() -> str:
    return "exec sh service"


@pytest.fixture
def argument() -> str:
    return "acme/web/1.0"


@pytest.fixture
def supervisor(tmp_path: Path, run_script: str, argument: str) -> Iterator[int]:
    """Start the processes of a container whose /hab is `tmp_path`, and yield the id of its Supervisor."""
    write(tmp_path / "hab-sup", "#!/bin/sh\nread -r _ <>fifo\n")
    write(tmp_path / "run", f"echo $$ >service-pid; {run_script}")
    write(tmp_path / "service", SERVICE)
    write(tmp_path / "sup/default/specs/web.spec", "")
    write(tmp_path / "pkgs/acme/web/1/2/SHUTDOWN_SIGNAL", "USR1\n")
    os.mkfifo(tmp_path / "fifo")
    with subprocess.Popen(
        [sys.executable, "-ISc", LAUNCHER, argument], cwd=tmp_path, stdout=subprocess.PIPE
    ) as launcher:
        pids = list(map(int, launcher.stdout.readline().split()))
        write(tmp_path / "launcher/PID", str(launcher.pid))
        wait_for("the service", (tmp_path / "started").exists)
        yield pids[0]
        for pid in (pids[0], -pids[1], pids[2]):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)


def run_hook(shell: list[str], folder: Path, hab: str, grace: int = 60) -> None:
    """Run the script with a stand-in for `hab`, and with a shorter limit for the Supervisor."""
    step = shutdown.stop_step("web", ctl_port=9000, sleep=0, timeout=40, grace=grace, after_handover=False)
    script = shutdown.script(0, step).replace("/hab/", f"{folder}/")
    script = script.replace(f"wait_while {shutdown.UNRESPONSIVE_SECONDS} ", "wait_while 0 ")
    write(folder / "bin/hab", f"#!/bin/sh\n{hab}\n".replace("@FOLDER@", str(folder)))
    environment = {"PATH": f"{folder}/bin:{os.environ['PATH']}"}
    subprocess.run([*shell, "-c", script], cwd=folder, env=environment, check=True, timeout=30)


@pytest.mark.parametrize(
    ("shell", "hab"),
    [(SHELLS[0], UNLOADS), (SHELLS[0], "exit 0"), (SHELLS[-1], "exit 127")],
    ids=["unloads", "does nothing", "fails"],
)
@needs_proc
def test_service_gets_its_signal_once_and_its_time(shell: list[str], hab: str, supervisor: int, tmp_path: Path) -> None:
    run_hook(shell, tmp_path, hab)
    assert (tmp_path / "journal").read_text().split() == ["USR1", "finished"]
    if hab == UNLOADS:
        assert (tmp_path / "request").read_text().endswith("/web --remote-sup 127.0.0.1:9000 --shutdown-timeout 40\n")
    wait_for("the end of a Supervisor that ignores SIGTERM", lambda: not Path(f"/proc/{supervisor}").exists())


@pytest.mark.usefixtures("supervisor")
@needs_proc
def test_other_service_of_a_hung_supervisor_gets_the_signal_of_its_own_package(tmp_path: Path) -> None:
    write(tmp_path / "svc/agent/PID", (tmp_path / "service-pid").read_text().strip())
    run_hook(SHELLS[-1], tmp_path, "exit 1")
    assert (tmp_path / "journal").read_text().split() == ["TERM", "finished"]


@pytest.mark.parametrize("run_script", ["sh service; exit", "sh service | cat"], ids=["parent shell", "pipe"])
@pytest.mark.usefixtures("supervisor")
@needs_proc
def test_service_that_outlives_its_run_hook_gets_its_time(tmp_path: Path) -> None:
    run_hook(SHELLS[-1], tmp_path, UNLOADS)
    assert (tmp_path / "journal").read_text().split() == ["USR1", "finished"]


@pytest.mark.usefixtures("supervisor")
@needs_proc
def test_spec_of_another_service_is_kept_for_the_next_container(tmp_path: Path) -> None:
    specs = tmp_path / "sup/default/specs"
    write(specs / "agent.spec", "loaded by hand")
    run_hook(SHELLS[0], tmp_path, UNLOADS, grace=4)
    assert {file.name: file.read_text() for file in specs.iterdir()} == {"agent.spec": "loaded by hand"}


@pytest.mark.parametrize("argument", ["--config-from=/etc/web", "acme/web2"])
@pytest.mark.usefixtures("supervisor")
@needs_proc
def test_own_spec_is_kept_if_no_argument_would_load_the_service_again(tmp_path: Path) -> None:
    run_hook(SHELLS[-1], tmp_path, UNLOADS)
    assert [file.name for file in (tmp_path / "sup/default/specs").iterdir()] == ["web.spec"]


@pytest.mark.parametrize("shell", SHELLS, ids=" ".join)
def test_container_without_a_launcher_stops_at_once(shell: list[str], tmp_path: Path) -> None:
    run_hook(shell, tmp_path, "touch @FOLDER@/request")
    assert not (tmp_path / "request").exists()


@pytest.mark.parametrize("shell", SHELLS)
@pytest.mark.parametrize(
    ("responses", "requests"),
    [
        (["own-1", "own-1", "none", "own-2"], 3),
        (["other", "own-1"], 1),
        (["late"], 1),
        (["own-1", "refused", "own-2"], 2),
        (["own-1", *["late"] * 3, "own-1", "none"], 6),
        (["own-1"] * 9, 3),
        ([f"own-{number}" for number in range(20)], (30 - shutdown.REQUEST_SECONDS) // 3),
    ],
    ids=["withdrawn", "for another member", "no response", "Supervisor ended", "busy", "expired", "until the limit"],
)
def test_hook_waits_while_the_gateway_asks_for_that(shell, responses, requests, tmp_path: Path) -> None:
    """Each query takes three seconds on the hook's clock, and a request expires after six."""
    commands = {"other": "echo keep-running:b2-1-6", "none": "echo zzz", "late": "exit 143", "refused": "exit 1"}
    lines = [commands.get(name) or f"echo keep-running:{name.replace('own', 'a1')}-6" for name in responses]
    write(tmp_path / "responses", "\n".join(lines))
    write(tmp_path / "sup/default/MEMBER_ID", "a1")
    write(tmp_path / "uptime", "0.00 0.00\n")
    count = "echo >>requests; n=$(wc -l <requests); echo $((3 * n)).00 0.00 >uptime"
    write(tmp_path / "gateway", f'#!/bin/sh\n{count}; eval "$(sed -n "${{n}}p" responses)"\n')
    script = shutdown.script(0, shutdown.handover_step("./gateway", 30)).replace("/hab/", f"{tmp_path}/")
    subprocess.run([*shell, "-c", script.replace("/proc/uptime", "uptime")], cwd=tmp_path, check=True, timeout=30)
    assert len((tmp_path / "requests").read_text()) == requests


# Like the launcher, it blocks its signals, and its service inherits those that are ignored.
HAB = """
import os, signal, subprocess, sys
if sys.argv[1] == "svc":
    os.remove("redis.spec")
    os.killpg(int(open("../../../service-pid").read()), signal.SIGINT)
    sys.exit()
service = subprocess.Popen(["sh", "-c", "echo $$ >service-pid; exec sh service"], process_group=0)
signals = {signal.SIGHUP, signal.SIGTERM, signal.SIGCHLD}
signal.pthread_sigmask(signal.SIG_BLOCK, signals)
print(os.getpid(), end="", file=open("launcher/PID", "w"), flush=True)
print(sys.argv[1:], file=sys.stderr, flush=True)
while True:
    received = signal.sigwait(signals)
    if service.poll() == -signal.SIGKILL:
        sys.exit(86)
    if received != signal.SIGCHLD:
        print("launcher", received.name, file=open("journal", "a"), flush=True)
    if received == signal.SIGTERM:
        sys.exit()
"""
SAVES = "trap 'sleep 0.1; echo saved >>journal; exit' INT; touch started; while :; do sleep 0.05; done"


@pytest.fixture(params=[*SHELLS, ["bash"]], ids=" ".join)
def container(request, tmp_path: Path) -> Iterator[subprocess.Popen]:
    """Run the launch script of a container that has its own hook."""
    pod = patched(a_pod(with_redis(), lifecycle={"preStop": {"sleep": {"seconds": 5}}}))
    write(tmp_path / "launch", pod["metadata"]["annotations"][LAUNCH_SCRIPT].replace("/hab/", f"{tmp_path}/"))
    write(tmp_path / "bin/hab", f"#!{sys.executable} -IS{HAB}")
    write(tmp_path / "service", SAVES)
    for name in ("sup/default/specs/redis.spec", "launcher/PID", "journal"):
        write(tmp_path / name, "")
    command = ["env", "--default-signal", f"PATH={tmp_path}/bin:{os.environ['PATH']}", *request.param]
    with (
        (tmp_path / "log").open("w") as log,
        subprocess.Popen(
            [*command, "launch", "run", "a b"], cwd=tmp_path, stdout=subprocess.PIPE, stderr=log, process_group=0
        ) as process,
    ):
        wait_for("the service", lambda: (tmp_path / "started").exists() and (tmp_path / "log").read_text())
        yield process
        for group in (process.pid, int((tmp_path / "service-pid").read_text())):
            with contextlib.suppress(ProcessLookupError):
                os.killpg(group, signal.SIGKILL)


@needs_proc
def test_launch_script_stops_the_service_before_the_launcher(container: subprocess.Popen, tmp_path: Path) -> None:
    container.send_signal(signal.SIGUSR1)
    container.send_signal(signal.SIGHUP)
    wait_for("the launcher's signal", (tmp_path / "journal").read_text)
    container.terminate()
    assert container.wait(30) == 0
    assert (tmp_path / "journal").read_text().splitlines() == ["launcher SIGHUP", "saved", "launcher SIGTERM"]
    assert (tmp_path / "log").read_text() == "['sup', 'run', 'a b']\n"


@needs_proc
def test_launch_script_exits_with_the_code_of_the_launcher(container: subprocess.Popen, tmp_path: Path) -> None:
    os.killpg(int((tmp_path / "service-pid").read_text()), signal.SIGKILL)
    container.communicate(timeout=30)  # No process may keep the output open.
    assert container.returncode == 86


@needs_proc
def test_launch_script_ends_if_a_wrapper_signals_its_process_group(container: subprocess.Popen) -> None:
    os.killpg(container.pid, signal.SIGTERM)
    assert container.wait(30) == 0
