"""Simulate nodes whose pods run simulated Supervisors, behind real sockets on loopback addresses (Linux only).

with ControlPlane(nodes=0) as cluster, SupervisorNodes(KubeletClient.of(cluster.access), 3) as nodes:
    cluster.kubectl("apply", "-f", "redis.yaml")
    nodes.kill(nodes.pods_in("default", "redis")[0])
"""

import asyncio
import base64
import contextlib
import tomllib
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Self

from testbed.kubelet import timing
from testbed.kubelet.api import KubeletClient
from testbed.kubelet.nodes import Nodes
from testbed.kubelet.pod import timestamp
from testbed.simulation.network import LoopbackAddresses, LoopNetwork
from testbed.simulation.pod import Reference, SupervisorPod
from testbed.simulation.ports import Port
from testbed.simulation.process import Process
from testbed.supervisor.startup import Exit, Foreign, Image, World, probe_passes, start

BLOCKED = "simulated.network/blocked"
"""Connections to the gateway of a pod with this annotation time out, as behind a NetworkPolicy."""

CONTROLLERS_FLAGS = ("--controllers=*,-endpoints-controller,-endpointslice-controller",)
"""The API server refuses loopback addresses as endpoints, so these two would only retry, and fill the Events."""

Data = dict[str, str]


class SupervisorNodes(Nodes[SupervisorPod]):
    """Runs a simulated Supervisor in each injected pod. Other pods run as on other simulated nodes."""

    def __init__(self, client: KubeletClient, count: int) -> None:
        self._addresses = LoopbackAddresses()
        addresses = iter(self._addresses.take, None)
        super().__init__(client, count, delays=timing.TYPICAL, addresses=addresses, pod_factory=SupervisorPod)
        self.network = LoopNetwork(self._loop)
        self._next_addresses: dict[SupervisorPod, str] = {}

    def __enter__(self) -> Self:
        super().__enter__()
        self._cleanup.callback(self._addresses.close)
        for node in self._registration.addresses:
            self._cleanup.callback(self.call, self.power_off, node)  # This closes the ports of its pods.
        return self

    def pods_in(self, namespace: str, service: str = "") -> list[SupervisorPod]:
        """Return the pods that are not being deleted, the oldest first. `service` selects those of one package."""

        def is_selected(pod: SupervisorPod) -> bool:
            return pod.namespace == namespace and service in ("", pod.service) and not pod.terminating

        return self.call(lambda: list(filter(is_selected, self.pods)))

    @contextlib.contextmanager
    def cut(self, pods: Iterable[SupervisorPod], others: Iterable[SupervisorPod]) -> Iterator[None]:
        """Cut the network between two sets of pods, in both directions. The controller still reaches all of them."""
        sides = ([pod.address for pod in side] for side in (pods, others))
        restore = self.call(self.network.cut, *sides)
        try:
            yield
        finally:
            self.call(restore)

    def kill(self, pod: SupervisorPod) -> None:
        """Kill the pod's Supervisor with SIGKILL. The container starts again after its back-off."""
        assert pod.process is not None, f"the Supervisor of {pod.name} has never run"
        self.call(partial(self.restart, pod, clean=False))

    @contextlib.contextmanager
    def turned_off(self, node: str) -> Iterator[None]:
        """Turn a node off within this block. It reports nothing, and packets to its pods are dropped."""
        ports = self.call(self._turn_off, node)
        try:
            yield
        finally:
            self.call(lambda: [port.close() for port in ports])
            self.call(self.power_on, node)

    def _turn_off(self, node: str) -> list[Port]:
        ports = [port for pod in self.pods_on(node) if pod.running for port in pod.running.lose_power()]
        self.power_off(node)
        return ports

    def reboot(self, *nodes: str, seconds: float = 5.0) -> None:
        """Kill all containers of some nodes, and start them again after `seconds`.

        Each pod returns with an address that another pod of these nodes had. Until then, no status is reported.
        """
        self.call(self._reboot, nodes, seconds)

    def _reboot(self, nodes: Iterable[str], seconds: float) -> None:
        pods = [pod for pod in self.pods if pod.node in nodes and pod.address and not pod.terminating]
        for pod, other in zip(pods, reversed(pods), strict=True):
            self._next_addresses[pod] = other.address
            pod.last_report_at = self.clock.now + seconds + timing.BUSY_SECONDS
        for node in nodes:
            self.restart_node(node, seconds)

    def _take_address(self, pod: SupervisorPod) -> str:
        """Reuse an address only after `reboot`, so that the rings of different tests never meet by chance."""
        return self._next_addresses.pop(pod, "") or next(self._unused_addresses)

    async def _prepare(self, pod: SupervisorPod) -> None:
        if pod.container is None:
            await super()._prepare(pod)
            return
        if not pod.logs:  # Init containers run only before the first start.
            pod.mounted_at = ""
        for reference in pod.mounted_objects:
            data = await self._wait_for_object(pod, reference, "ContainerCreating")
            if reference == pod.config_source:
                _mount_config(pod, data)
        pod.mounted_at = pod.mounted_at or timestamp()
        for reference in pod.secrets_in_environment:
            pod.secrets[reference.name] = await self._wait_for_object(pod, reference, "CreateContainerConfigError")

    def _launch(self, pod: SupervisorPod) -> None:
        if pod.container is None:
            super()._launch(pod)
            return
        world, log = World(secrets=pod.secrets, pod_ip=pod.address), pod.new_log()
        command = start(pod.container, pod.body, Image(ident=f"core/{pod.service}"), world)
        if isinstance(command, Exit):
            log.write(f"The Supervisor exits with {command.code}: {command.reason}")
            log.close()
            self._on_exited(pod, command.code)
        elif isinstance(command, Foreign):
            self._on_running(pod, None)
        else:
            pod.peers_file = pod.peers
            process = Process(
                self.network,
                pod.address,
                command,
                blocked=BLOCKED in pod.annotations,
                service_ports=pod.tcp_ports,
                saved=pod.saved if pod.saves_state else None,
                hostname=pod.name,
                file=lambda: pod.peers_file,
                read_config=lambda: pod.config_file,
                package=pod.package,
                exited=partial(self._on_exited, pod),
                log=log.write,
            )
            process.on_ended += [log.close, self._loop.start(self._sync_config(pod)).cancel]
            self._on_running(pod, process)

    def _gateway_is_ready(self, pod: SupervisorPod, process: Process) -> bool | None:
        return probe_passes(pod.container["readinessProbe"], process.command, pod.container, process.state)

    async def _sync_config(self, pod: SupervisorPod) -> None:
        """Refresh the mounted user.toml now, whenever the pod changes, and otherwise about once a minute."""
        while pod.config_source and not pod.copies_config:
            pod.updated.clear()
            _mount_config(pod, await self._read_object(pod, pod.config_source) or {})
            await _wait_for_update(pod, self.network.random.uniform(*timing.VOLUME_SYNC_SECONDS))

    async def _wait_for_object(self, pod: SupervisorPod, reference: Reference, waiting_reason: str) -> Data:
        """Return the data of a Secret or ConfigMap as soon as it exists. Until then, the container waits."""
        pod.updated.clear()
        while (data := await self._read_object(pod, reference)) is None:
            pod.missing_object = reference
            message = f'{reference.kind.lower()} "{reference.name}" not found'
            self._report(pod, waiting=(waiting_reason, message), exit_code=None)
            await _wait_for_update(pod, timing.MISSING_OBJECT_RETRY_SECONDS)
            pod.updated.clear()
        pod.missing_object = None
        return data

    async def _read_object(self, pod: SupervisorPod, reference: Reference) -> Data | None:
        path = f"/api/v1/namespaces/{pod.namespace}/{reference.kind.lower()}s/{reference.name}"
        stored = await self._request(partial(self._client.get, path))
        if stored is None:
            return None
        data: Data = stored.get("data") or {}
        if reference.kind == "Secret":
            return {key: base64.b64decode(value).decode(errors="replace") for key, value in data.items()}
        return data


def _mount_config(pod: SupervisorPod, data: Data) -> None:
    """Update the pod's user.toml. A Supervisor keeps its configuration if the new text is not valid TOML."""
    with contextlib.suppress(KeyError, tomllib.TOMLDecodeError):
        tomllib.loads(data["user.toml"])
        pod.config_file = data["user.toml"]


async def _wait_for_update(pod: SupervisorPod, seconds: float) -> None:
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await pod.updated.wait()
