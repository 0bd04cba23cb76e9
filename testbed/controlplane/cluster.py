"""Start a real control plane in a few seconds: etcd, kube-apiserver, controllers, scheduler, and simulated nodes.

with ControlPlane() as cluster:
    cluster.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=3")
"""

import contextlib
import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

from testbed import ROOT
from testbed.controlplane import config
from testbed.controlplane.client import Access, Cluster, KubectlError, WaitError, wait_for
from testbed.controlplane.pki import Authority, signing_key
from testbed.controlplane.ports import LOOPBACK, ReservedPort
from testbed.controlplane.processes import Process, ProcessError, tail
from testbed.controlplane.programs import ensure_binaries
from testbed.controlplane.progress import Progress
from testbed.controlplane.rundir import RunDirectory

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from types import TracebackType
    from typing import TextIO

START_SECONDS = 120


class ClusterError(RuntimeError):
    """The control plane did not start. The message contains the last lines of its logs."""


class RunningControlPlane(Cluster):
    """The cluster that `with ControlPlane()` yields. Its API server can be stopped and started again."""

    def __init__(self, access: Access, processes: Sequence[Process]) -> None:
        super().__init__(access)
        self.processes = {process.name: process for process in processes}

    def stop_apiserver(self) -> None:
        """Kill kube-apiserver. Its data stays in etcd, and its port stays reserved.

        After a SIGTERM, it would wait 60 seconds for the watches of its clients.
        """
        self.processes["kube-apiserver"].stop()

    def start_apiserver(self) -> None:
        """Start a stopped kube-apiserver at the same URL, and wait until it is ready."""
        self.processes["kube-apiserver"].start()
        self.wait_until_ready()

    def wait_until_ready(self, *, while_waiting: Callable[[], None] | None = None) -> None:
        """Wait until /readyz succeeds. Raises ProcessError as soon as one of the programs exits."""
        self._wait("the API server's /readyz", lambda: bool(self.administer("GET", "/readyz")), while_waiting)

    def wait_until_usable(self, nodes: int, *, while_waiting: Callable[[], None] | None = None) -> None:
        """Wait until all nodes accept pods, and the namespace `default` has its service account."""
        what = f"{nodes} ready nodes and the service account default/default"
        self._wait(what, lambda: self._usable(nodes), while_waiting)

    def _wait(self, what: str, attempt: Callable[[], bool], while_waiting: Callable[[], None] | None) -> None:
        def watched() -> bool:
            if while_waiting is not None:
                while_waiting()
            for process in self.processes.values():
                process.check()
            return attempt()

        wait_for(what, watched, seconds=START_SECONDS, retry_on=(ConnectionError, KubectlError))

    def _usable(self, count: int) -> bool:
        status, _ = self.request("GET", "/api/v1/namespaces/default/serviceaccounts/default")
        _, nodes = self.request("GET", "/api/v1/nodes")
        ready = [node for node in nodes["items"] if _takes_pods(node)]
        return status == 200 and len(ready) >= count


class ControlPlane:
    """A control plane that runs for the duration of a `with` block. Its data is deleted at the end.

    `nodes` is the number of nodes that testbed/kubelet simulates; pass 0 to simulate them yourself. `apiserver_flags`
    and `controllers_flags` override our flags of kube-apiserver and kube-controller-manager. Steps that take more than
    two seconds report their progress to `stream`, or to standard error.

    Starting it raises ProgramError or ClusterError.
    """

    def __init__(
        self,
        *,
        nodes: int = 2,
        apiserver_flags: Sequence[str] = (),
        controllers_flags: Sequence[str] = (),
        stream: TextIO | None = None,
    ) -> None:
        self._nodes = nodes
        self._apiserver_flags = tuple(apiserver_flags)
        self._controllers_flags = tuple(controllers_flags)
        self._stream = stream
        self._cleanup = contextlib.ExitStack()

    def __enter__(self) -> RunningControlPlane:
        return self.start()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.stop()

    def start(self) -> RunningControlPlane:
        binaries = ensure_binaries(stream=self._stream)
        try:
            with Progress("starting the control plane", self._stream) as progress:
                return self._start(binaries, progress)
        except BaseException:
            self.stop()
            raise

    def stop(self) -> None:
        """Kill all processes, and remove the cluster's folder. This is idempotent."""
        self._cleanup.close()

    def _start(self, binaries: dict[str, Path], progress: Progress) -> RunningControlPlane:
        run_directory = RunDirectory()
        self._cleanup.callback(run_directory.remove)
        directory = run_directory.path
        port = ReservedPort()
        self._cleanup.callback(port.release)

        authority = Authority(directory)
        url = f"https://{LOOPBACK}:{port.number}"

        def kubeconfig(user: str, *groups: str) -> Path:
            client = authority.client(user.replace(":", "-"), user=user, groups=groups)
            return config.write_kubeconfig(
                directory / f"{client.certificate.stem}.kubeconfig", url=url, ca=authority.certificate, client=client
            )

        def process(name: str, flags: list[str]) -> Process:
            created = Process(name, [str(binaries[name]), *flags], directory=directory)
            self._cleanup.callback(created.stop)
            return created

        administrator = authority.client("admin", user="admin", groups=["system:masters"])
        serving = authority.server(
            "apiserver",
            names=["localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc"],
            addresses=[LOOPBACK, config.FIRST_SERVICE_ADDRESS],
        )
        access = Access(
            kubeconfig=config.write_kubeconfig(
                directory / "kubeconfig", url=url, ca=authority.certificate, client=administrator
            ),
            url=url,
            ca=authority.certificate,
            kubectl=binaries["kubectl"],
            scratch=directory,
            client=administrator,
        )
        etcd = process("etcd", config.etcd_flags())
        apiserver = process(
            "kube-apiserver",
            config.apiserver_flags(
                port=port.number,
                ca=authority.certificate,
                serving=serving,
                token_key=signing_key(directory / "service-account.key"),
                extra=self._apiserver_flags,
            ),
        )
        controllers = process(
            "kube-controller-manager",
            config.controller_manager_flags(
                kubeconfig=kubeconfig("system:kube-controller-manager"),
                ca=authority.certificate,
                extra=self._controllers_flags,
            ),
        )
        scheduler = process(
            "kube-scheduler",
            config.scheduler_flags(
                config=config.write_scheduler_config(
                    directory / "scheduler.json", kubeconfig=kubeconfig("system:kube-scheduler")
                )
            ),
        )
        programs = [etcd, apiserver, controllers, scheduler]
        if self._nodes:
            programs.append(_kubelet(directory, url, authority, self._nodes))
            self._cleanup.callback(programs[-1].stop)

        running = RunningControlPlane(access, programs)
        try:
            etcd.start()
            apiserver.start()
            running.wait_until_ready(while_waiting=progress.tick)
            for program in programs[2:]:
                program.start()
            running.wait_until_usable(self._nodes, while_waiting=progress.tick)
        except (ProcessError, WaitError) as error:
            raise ClusterError(_describe_failure(error, running)) from error
        return running


def _kubelet(directory: Path, url: str, authority: Authority, nodes: int) -> Process:
    client = authority.client("kubelet", user="simulated-kubelet", groups=["system:masters"])
    files = (authority.certificate, client.certificate, client.key)
    command = [sys.executable, "-m", "testbed.kubelet", f"--nodes={nodes}", url, *map(str, files)]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    return Process("kubelet", command, directory=directory, environment=environment)


def _takes_pods(node: dict[str, Any]) -> bool:
    conditions = node["status"].get("conditions", [])
    ready = any(condition["type"] == "Ready" and condition["status"] == "True" for condition in conditions)
    return ready and not node["spec"].get("taints")


def _describe_failure(error: Exception, cluster: RunningControlPlane) -> str:
    tails = [f"--- {process.log.name}\n{tail(process.log)}" for process in cluster.processes.values()]
    return "\n".join([f"the control plane did not start: {error}", *tails])
