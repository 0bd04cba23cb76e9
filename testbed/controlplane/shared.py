"""Share one control plane among all pytest-xdist workers of a test run.

The first test that needs it starts a holder. That is a separate process, because no worker is certain to live as long
as the run. The holder exits when it acquires run.lock, which pytest's main process holds. So it exits after the last
test, and also if pytest is killed.
"""

import os
import subprocess
import sys
import time
import traceback
from pathlib import Path
from typing import TYPE_CHECKING

from testbed import ROOT
from testbed.controlplane.client import Access, Cluster
from testbed.controlplane.cluster import ClusterError, ControlPlane
from testbed.controlplane.locks import FileLock, exclusive
from testbed.controlplane.paths import api_path
from testbed.controlplane.processes import tail
from testbed.controlplane.programs import ensure_binaries
from testbed.controlplane.progress import Progress
from testbed.controlplane.rundir import RunDirectory

if TYPE_CHECKING:
    from typing import TextIO

    from testbed.controlplane.documents import Document

RUN_LOCK = "run.lock"
HOLDER_LOCK = "holder.lock"
START_LOCK = "start.lock"
ACCESS = "access.json"
FAILURE = "failure.txt"
LOG = "holder.log"
POLL_SECONDS = 0.05
STOP_SECONDS = 30
_DISCARDED_RESOURCES = {
    "apps/v1": ("deployments", "statefulsets", "daemonsets", "replicasets"),
    "batch/v1": ("cronjobs", "jobs"),
    "v1": ("pods", "services"),
}
"""The resources that keep controllers busy, by API version. Owners come before their dependents."""


class SharedCluster(Cluster):
    """The cluster of a test run. A temporary namespace loses its workloads and Services, but stays until the run ends.

    The namespace controller deletes and lists every kind of resource, which takes more requests than most tests send.
    """

    def _discard_namespace(self, namespace: Document) -> None:
        for version, resources in _DISCARDED_RESOURCES.items():
            for resource in resources:
                self.administer("DELETE", f"{api_path(version)}/namespaces/{namespace['metadata']['name']}/{resource}")


class SharedRun:
    """The folder and the lock that pytest's main process holds from before the first test until after the last."""

    def __init__(self) -> None:
        self._directory = RunDirectory()
        self._run = FileLock(self.path / RUN_LOCK)
        self._run.acquire()

    @property
    def path(self) -> Path:
        return self._directory.path

    def close(self) -> None:
        """Let the holder exit, if there is one, and wait for it. Raises ClusterError if it keeps running."""
        self._run.release()
        holder = FileLock(self.path / HOLDER_LOCK)
        deadline = time.monotonic() + STOP_SECONDS

        def check_deadline() -> None:
            if time.monotonic() > deadline:
                raise ClusterError(f"the control plane still runs {STOP_SECONDS} s after its test run; see {self.path}")

        holder.acquire(while_waiting=check_deadline)
        self._directory.remove()
        holder.release()


def join(run: Path, *, stream: TextIO | None = None) -> Cluster:
    """Return the cluster of the test run whose folder is `run`, and start it if needed.

    Raises ClusterError or ProgramError. After a failed start, all later calls fail at once.
    """
    with exclusive(run / START_LOCK, Progress("waiting for the control plane of this test run", stream)):
        if not (run / ACCESS).exists():
            if not (run / FAILURE).exists():
                # Download in this process, because the holder's progress would be invisible.
                ensure_binaries(stream=stream)
                _start_holder(run, stream)
            if (run / FAILURE).exists():
                raise ClusterError((run / FAILURE).read_text())
        return SharedCluster(Access.from_json((run / ACCESS).read_text()))


def _start_holder(run: Path, stream: TextIO | None) -> None:
    with (run / LOG).open("ab") as log:
        subprocess.run(
            [sys.executable, "-m", "testbed.controlplane.shared", str(run)],
            cwd=ROOT,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,  # Ctrl-C is for pytest, which then lets the holder end
        )
    holder = FileLock(run / HOLDER_LOCK)
    with Progress("starting the control plane of this test run", stream) as progress:
        while not (run / ACCESS).exists() and not (run / FAILURE).exists():
            if holder.try_acquire():
                holder.release()
                (run / FAILURE).write_text(f"the holder of the control plane has died:\n{tail(run / LOG)}")
            progress.tick()
            time.sleep(POLL_SECONDS)


def hold(run: Path) -> None:
    """Start a control plane, and keep it until the test run is over. This is the holder's work."""
    try:
        with ControlPlane() as cluster:
            unfinished = run / f"{ACCESS}.part"
            unfinished.write_text(cluster.access.to_json())
            unfinished.replace(run / ACCESS)
            FileLock(run / RUN_LOCK).acquire()
    except FileNotFoundError:
        # Its owner has died, and the next run has swept the folder away already.
        if run.exists():
            raise


def main() -> None:
    run = Path(sys.argv[1])
    if not FileLock(run / HOLDER_LOCK).try_acquire():
        sys.exit(f"{run} has a holder already")
    # The child inherits the lock, so the caller of this program finds it taken.
    if os.fork() != 0:
        os._exit(0)
    try:
        hold(run)
    except Exception:
        traceback.print_exc()
        (run / FAILURE).write_text(traceback.format_exc())
        raise


if __name__ == "__main__":
    main()
