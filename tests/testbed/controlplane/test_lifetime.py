"""A control plane leaves nothing behind, however its owner ends."""

import contextlib
import json
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from testbed import ROOT
from testbed.controlplane import rundir
from testbed.controlplane.client import Cluster, wait_for
from testbed.controlplane.cluster import ClusterError, ControlPlane
from testbed.controlplane.processes import Process, ProcessError, spawn, tail
from testbed.controlplane.shared import join

if TYPE_CHECKING:
    from collections.abc import Iterator


OWNER_OF_A_PROGRAM = """
import time
from testbed.controlplane.processes import spawn
from testbed.controlplane.rundir import RunDirectory
folder = RunDirectory().path
print(folder, spawn(["sh", "-c", "echo runs; exec sleep 60"], log=folder / "log").pid, flush=True)
time.sleep(600)
"""
OWNER_OF_A_TEST_RUN = """
import time
from testbed.controlplane.shared import SharedRun, join
run = SharedRun()
print(run.path, join(run.path).url, flush=True)
time.sleep(600)
"""


@contextlib.contextmanager
def owner(program: str) -> Iterator[subprocess.Popen[str]]:
    process = subprocess.Popen([sys.executable, "-c", program], cwd=ROOT, stdout=subprocess.PIPE, text=True)
    with process:
        try:
            yield process
        finally:
            process.kill()


def process_runs(pid: int) -> bool:
    """Return whether the process exists and is not a zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except FileNotFoundError, ProcessLookupError:
        return False


def test_program_and_folder_go_after_their_owner_was_killed() -> None:
    with owner(OWNER_OF_A_PROGRAM) as process:
        assert process.stdout is not None
        folder, pid = process.stdout.readline().split()
        wait_for("the program", lambda: tail(Path(folder, "log")) == "runs")
        assert not is_cleaned_up(Path(folder))
    wait_for("the end of the program", lambda: not process_runs(int(pid)), seconds=20)
    wait_for("the end of the folder", lambda: is_cleaned_up(Path(folder)), seconds=20)


@pytest.mark.usefixtures("programs")
def test_shared_cluster_outlasts_a_suspension_and_ends_when_the_run_is_killed() -> None:
    with owner(OWNER_OF_A_TEST_RUN) as process:
        assert process.stdout is not None
        folder, url = process.stdout.readline().split()
        cluster = join(Path(folder))
        assert cluster.url == url
        assert responds(cluster)
        # After a suspension of this machine, Kubernetes calls its nodes unreachable.
        silent = {"status": {"conditions": [{"type": "Ready", "status": "Unknown", "reason": "NodeStatusUnknown"}]}}
        cluster.kubectl("patch", "node", "node-1", "--subresource=status", f"--patch={json.dumps(silent)}")
        cluster.kubectl("wait", "--for=condition=Ready", "node/node-1", "--timeout=60s")
        assert cluster.get("lease", "node-1", "-n", "kube-node-lease")["spec"]["renewTime"]
    wait_for("the end of the API server", lambda: not responds(cluster), seconds=20)
    wait_for("the end of its folder", lambda: not cluster.access.scratch.exists(), seconds=20)
    wait_for("the end of the holder", lambda: is_cleaned_up(Path(folder)), seconds=20)


def responds(cluster: Cluster) -> bool:
    try:
        cluster.request("GET", "/version")
    except ConnectionError:
        return False
    return True


def is_cleaned_up(folder: Path) -> bool:
    """Return whether the folder is gone after a cleanup, which spares folders whose owner is alive."""
    rundir.RunDirectory().remove()
    return not folder.exists()


@pytest.mark.usefixtures("programs")
def test_failed_start_shows_the_logs_and_leaves_nothing() -> None:
    with pytest.raises(
        ClusterError, match=r"(?s)kube-apiserver ended with exit code 1.*unknown flag: --gremlins"
    ) as failure:
        ControlPlane(apiserver_flags=["--gremlins"]).start()
    folder = Path(str(failure.value).partition("The end of ")[2].partition("/kube-apiserver.log")[0])
    assert folder.name.startswith(rundir.PREFIX)
    assert not folder.exists()
    assert not [process for process in Path("/proc").glob("[0-9]*") if folder.name in working_folder(process)]


def working_folder(process: Path) -> str:
    try:
        return str((process / "cwd").readlink())
    except OSError:  # it has ended, or is another user's
        return ""


def test_program_that_does_not_exist_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(ProcessError, match="cannot start gremlins: no such program"):
        spawn(["gremlins"], log=tmp_path / "log")


def test_program_is_not_started_when_its_owner_is_gone_already(tmp_path: Path) -> None:
    leash = ROOT / "testbed" / "controlplane" / "leash.py"
    completed = subprocess.run([sys.executable, leash, "1", "/bin/echo", "hello"], capture_output=True, text=True)
    assert completed.returncode == 1
    assert completed.stderr == "leash: process 1 has ended already; /bin/echo is not started\n"


def test_stop_with_a_grace_period_lets_the_program_exit(tmp_path: Path) -> None:
    polite = Process(
        "polite",
        ["/bin/sh", "-c", "trap 'echo bye; exit' TERM; echo ready; while :; do sleep 0.1; done"],
        directory=tmp_path,
    )
    polite.start()
    wait_for("the shell", lambda: "ready" in tail(polite.log))
    polite.stop(grace_seconds=20)
    assert tail(polite.log).splitlines() == ["ready", "bye"]
    assert not polite.running
