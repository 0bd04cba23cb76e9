"""Run a Kubernetes cluster with real kubelets on this machine: a control plane and any number of workers.

with running_cluster("example", workers=3) as cluster:
    cluster.workers[0].power_off()

`python -m testbed.node.cluster start NAME` leaves a cluster running, and `… stop NAME` removes it.
"""

import argparse
import contextlib
import os
import shlex
import shutil
import signal
import sys
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from testbed.controlplane.cache import ProgramError
from testbed.controlplane.client import Access, Cluster, KubectlError, WaitError, wait_for
from testbed.controlplane.config import etcd_flags, write_kubeconfig
from testbed.controlplane.pki import Authority
from testbed.controlplane.processes import tail
from testbed.controlplane.programs import ensure_binaries, ensure_node_binaries
from testbed.node import busybox, config, network
from testbed.node.config import REGISTRY
from testbed.node.machine import NodeError
from testbed.node.nodes import READY_SECONDS, Node, Worker
from testbed.node.requirements import unmet_requirement
from testbed.node.state import State, remove_abandoned

__all__ = ["REGISTRY", "NodeCluster", "running_cluster", "stop_cluster"]


class NodeCluster(Cluster):
    """A client for a cluster whose workers a test can turn off, boot, cut off, and reconnect."""

    def __init__(self, access: Access, state: State) -> None:
        super().__init__(access)
        self.name = state.folder.name
        self.folder = state.folder
        self._control_plane = Node(self, state, 0)
        self.workers = [Worker(self, state, number) for number in range(1, state.workers + 1)]

    def worker(self, node_name: str) -> Worker:
        return {worker.name: worker for worker in self.workers}[node_name]

    def load_image(self, archive: Path) -> None:
        """Load an image archive on every worker."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda worker: worker.load_image(archive), self.workers))

    def save_logs(self, folder: Path) -> None:
        """Replace a folder with the logs of the nodes' programs, which are deleted with the cluster."""
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        for log in self.folder.glob("*/*.log"):
            shutil.copyfile(log, folder / f"{log.parent.name}-{log.name}")

    @contextlib.contextmanager
    def without_apiserver(self) -> Iterator[None]:
        """Kill the API server, and start it again with the same flags after the block."""
        machine = self._control_plane.machine
        pid = machine.pid_of("kube-apiserver")
        command = Path(f"/proc/{pid}/cmdline").read_text().split("\0")[:-1]
        os.kill(pid, signal.SIGKILL)
        try:
            yield
        finally:
            machine.start(*command)
            _wait_for_path(self._control_plane, "/readyz", "kube-apiserver")

    def restore(self) -> None:
        """Undo every failure and every cordon, and wait until all workers are Ready."""
        for worker in self.workers:
            if worker.running:
                worker.reconnect()
                worker.end_stall()
            else:
                worker.boot(wait=False)
        for worker in self.workers:
            worker.wait_until_ready()
        self.kubectl("uncordon", *(worker.name for worker in self.workers))


@contextlib.contextmanager
def running_cluster(
    name: str,
    *,
    workers: int = 3,
    keep: bool = False,
    registry_storage: Path | None = None,
    apiserver_flags: Sequence[str] = (),
    controllers_flags: Sequence[str] = (),
) -> Iterator[NodeCluster]:
    """Yield a new cluster, which ends with the block or with this process. Raises NodeError and ProgramError.

    With `keep`, it runs until `stop_cluster`. If a cluster of this name has been kept, it is used as it is.

    During the block, this thread is in the control plane's network, and so are the threads and processes that it
    starts. They reach the API server, REGISTRY, pods, and Services, but nothing outside the cluster.
    """
    if reason := unmet_requirement():
        raise NodeError(reason)
    if not 1 <= workers <= network.MAX_WORKERS:
        raise NodeError(f"a cluster can have 1 to {network.MAX_WORKERS} workers, not {workers}")
    state = State.named(name)
    with contextlib.ExitStack() as cleanup:
        if not state.is_left_running():
            programs = ensure_binaries() | ensure_node_binaries()
            remove_abandoned()
            cleanup.enter_context(_locked(state))
            removal = cleanup.enter_context(contextlib.ExitStack())
            removal.callback(state.remove)
            state.create(workers, programs, keep=keep)
            _start(state, registry_storage or state.folder / "registry", apiserver_flags, controllers_flags)
            if keep:
                removal.pop_all()
        cleanup.enter_context(network.entered(state.machine(0)))
        yield NodeCluster(Access.from_json(state.access.read_text()), state)


def stop_cluster(name: str) -> None:
    """Remove a cluster that was kept, if it exists. Raises NodeError if another process owns the cluster."""
    state = State.named(name)
    with _locked(state):
        state.remove()


@contextlib.contextmanager
def _locked(state: State) -> Iterator[None]:
    lock = state.lock()
    if not lock.try_acquire():
        raise NodeError(f"another process is using the cluster {state.folder.name}; wait until it has finished")
    try:
        yield
    finally:
        lock.release()


def _start(
    state: State, registry_storage: Path, apiserver_flags: Sequence[str], controllers_flags: Sequence[str]
) -> None:
    authority = Authority(state.folder / "pki")
    for number in range(state.workers + 1):
        config.write_node(authority, state.machine(number).folder, number, state.cgroup(state.machine(number)))
    busybox.write_sandbox_archive(state.sandbox_image)
    cluster = NodeCluster(_administrator_access(authority, state), state)
    control_plane = Node(cluster, state, 0)
    machine = control_plane.machine
    machine.power_on(detached=state.kept)
    network.create_switch(machine, state.workers)
    _write_kubectl_script(state)
    with network.entered(machine):
        machine.start(state.program("etcd"), *etcd_flags())
        machine.start(
            state.program("kube-apiserver"), *config.apiserver_flags(authority, machine.folder, apiserver_flags)
        )
        machine.start("docker-registry", *config.registry_arguments(machine.folder, registry_storage.absolute()))
        _wait_for_path(control_plane, "/readyz", "kube-apiserver")
        for program, flags in config.client_flags(authority, machine.folder, controllers_flags).items():
            machine.start(state.program(program), *flags)
        control_plane.start_programs()
        for worker in cluster.workers:
            worker.boot(wait=False)
        _wait_for_path(control_plane, "/api/v1/namespaces/default/serviceaccounts/default", "kube-controller-manager")
        for node in (control_plane, *cluster.workers):
            node.wait_until_ready()
    state.access.write_text(cluster.access.to_json())


def _administrator_access(authority: Authority, state: State) -> Access:
    client = authority.client("admin", user="admin", groups=["system:masters"])
    url, ca = config.API_URL, authority.certificate
    kubeconfig = write_kubeconfig(state.folder / "kubeconfig", url=url, ca=ca, client=client)
    return Access(kubeconfig, url, ca, kubectl=state.program("kubectl"), scratch=state.folder, client=client)


def _write_kubectl_script(state: State) -> None:
    """Write a kubectl that works outside the cluster's network."""
    command = ["nsenter", f"--target={state.machine(0).pid}", "--net", str(state.program("kubectl"))]
    command += [f"--kubeconfig={state.folder / 'kubeconfig'}", f"--cache-dir={state.folder / 'kubectl-cache'}"]
    script = state.folder / "kubectl"
    script.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
    script.chmod(0o700)


def _wait_for_path(control_plane: Node, path: str, program: str) -> None:
    """Wait until the API server serves a path. Raises NodeError with the log of the program that is responsible."""

    def is_served() -> bool:
        return bool(control_plane.cluster.administer("GET", path))

    try:
        wait_for(path, is_served, seconds=READY_SECONDS, retry_on=(OSError, KubectlError))
    except WaitError as error:
        raise NodeError(f"{error}. The end of {program}'s log:\n{tail(control_plane.machine.log(program))}") from None


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m testbed.node.cluster", description="Start or stop a cluster.")
    parser.add_argument("action", choices=("start", "stop"))
    parser.add_argument("name")
    parser.add_argument("--workers", type=int, default=3, help="the number of workers (default: %(default)s)")
    arguments = parser.parse_args()
    try:
        if arguments.action == "stop":
            stop_cluster(arguments.name)
        else:
            with running_cluster(arguments.name, workers=arguments.workers, keep=True) as cluster:
                print(f"The cluster is running. Try {cluster.folder / 'kubectl'} get nodes")
    except (NodeError, ProgramError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
