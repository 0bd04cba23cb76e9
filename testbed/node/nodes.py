"""Run containerd, a kubelet, and kube-proxy on a node, and let a worker fail in the ways that real ones do."""

import contextlib
import os
import signal
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from testbed.controlplane.client import Cluster, WaitError
from testbed.controlplane.processes import tail
from testbed.controlplane.suspension import resume, suspend
from testbed.node import cgroups, network
from testbed.node.machine import Machine, NodeError
from testbed.node.state import State

READY_SECONDS = 180


@dataclass(frozen=True, slots=True)
class Node:
    """A node of a cluster. The control plane's has the number 0."""

    cluster: Cluster
    state: State
    number: int

    @property
    def machine(self) -> Machine:
        return self.state.machine(self.number)

    @property
    def name(self) -> str:
        return self.machine.folder.name

    @property
    def address(self) -> str:
        return network.address(self.number)

    @property
    def running(self) -> bool:
        return self.machine.running

    def run(self, *command: str | Path) -> str:
        """Run a command on the node, and return its standard output. Raises NodeError."""
        return self.machine.run(*command)

    def load_image(self, archive: Path) -> None:
        self.run("ctr", "--namespace=k8s.io", "images", "import", archive.absolute())

    def start_programs(self) -> None:
        cgroups.create(self.state.cgroup(self.machine))
        self.machine.start("containerd", "--config=containerd.toml")
        self._wait("containerd", self._runs_containerd)
        self.load_image(self.state.sandbox_image)
        self._start_kubelet()
        self.machine.start(self.state.program("kube-proxy"), "--config=proxy.json")

    def _start_kubelet(self, config: str = "kubelet.json") -> None:
        flags = (f"--config={config}", "--kubeconfig=kubelet.kubeconfig", f"--node-ip={self.address}")
        self.machine.start(self.state.program("kubelet"), *flags)

    def wait_until_ready(self) -> None:
        """Wait until the node accepts pods and routes Services. Raises NodeError with the ends of its logs."""
        self._wait("the condition Ready", self._is_ready)
        self._wait("kube-proxy", self._routes_services)

    def _wait(self, what: str, attempt: Callable[[], bool]) -> None:
        try:
            self.cluster.wait(f"{what} on {self.name}", attempt, seconds=READY_SECONDS)
        except WaitError as error:
            logs = map(self.machine.log, ("containerd", "kubelet", "kube-proxy"))
            raise NodeError("\n".join([str(error), *(f"--- {log}\n{tail(log)}" for log in logs)])) from None

    def _runs_containerd(self) -> bool:
        with contextlib.suppress(NodeError):  # ctr does not try again if the socket exists, but does not listen yet.
            return bool(self.run("ctr", "version"))
        return False

    def _is_ready(self) -> bool:
        status, node = self.cluster.request("GET", f"/api/v1/nodes/{self.name}")
        # After a short power failure, the Node still has the status that the previous kubelet reported.
        if status != 200 or node["status"]["nodeInfo"]["bootID"] != self.machine.boot_id:
            return False
        conditions = {condition["type"]: condition["status"] for condition in node["status"].get("conditions", ())}
        taints = {taint["key"] for taint in node["spec"].get("taints", ())}
        return conditions.get("Ready") == "True" and taints.isdisjoint(
            {"node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"}
        )

    def _routes_services(self) -> bool:
        with contextlib.suppress(NodeError):
            return "default/kubernetes" in self.run("nft", "list", "table", "ip", "kube-proxy")
        return False


class Worker(Node):
    """A node that runs pods. Kubernetes notices its failures only after its usual timeouts."""

    def boot(self, *, wait: bool = True) -> None:
        """Start a worker that is off. Its images and the volumes of its pods are still on its disk."""
        if self.running:
            raise NodeError(f"{self.name} is running already; power it off first")
        self.machine.power_on(detached=self.state.kept)
        network.plug_in(self._switch, self.machine, self.number, self.state.workers)
        self.start_programs()
        if wait:
            self.wait_until_ready()

    def power_off(self) -> None:
        """Kill all processes. The cable goes first, so that no peer sees a connection close."""
        network.unplug(self._switch, self.number)
        self.state.power_off(self.machine)

    def cut(self) -> None:
        """Drop all packets from and to the worker. Its processes keep running."""
        network.cut(self._switch, self.number)

    def reconnect(self) -> None:
        network.reconnect(self._switch, self.number)

    def hang_kubelet(self) -> None:
        """Stop the kubelet. The pods keep running, and stay reachable."""
        suspend(self.machine.pid_of("kubelet"))

    def stall(self) -> None:
        """Stop all programs, as a lack of memory does. The kernel still accepts connections."""
        self.machine.signal_all(signal.SIGSTOP)

    def end_stall(self) -> None:
        self.machine.signal_all(signal.SIGCONT)

    def restart_kubelet(self, config: str = "kubelet.json") -> None:
        """Replace the kubelet, as an upgrade of the node does. The pods keep running."""
        pid = self.machine.pid_of("kubelet")
        os.kill(pid, signal.SIGTERM)
        self._wait("the kubelet to exit", lambda: not Path(f"/proc/{pid}").exists())
        self._start_kubelet(config)

    def resume_kubelet(self) -> None:
        resume(self.machine.pid_of("kubelet"))

    @property
    def _switch(self) -> Machine:
        return self.state.machine(0)
