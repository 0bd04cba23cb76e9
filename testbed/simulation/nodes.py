"""Simulate nodes whose pods run simulated Supervisors, behind real sockets on loopback addresses (Linux only).

with ControlPlane(nodes=0) as cluster, SupervisorNodes(KubeletClient.of(cluster.access), 3) as nodes:
    cluster.kubectl("apply", "-f", "redis.yaml")
    nodes.kill(nodes.pods("default", "redis")[0])
"""

from __future__ import annotations

import asyncio
import base64
import contextlib
import tomllib
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import Any

from testbed.kubelet import timing
from testbed.kubelet.api import KubeletClient
from testbed.kubelet.nodes import RETRY_SECONDS, Nodes
from testbed.kubelet.pod import timestamp
from testbed.simulation.network import LoopbackAddresses, LoopNetwork
from testbed.simulation.pod import Reference, SupervisorPod
from testbed.simulation.ports import Port
from testbed.simulation.process import Process
from testbed.supervisor.running.probes import Prober
from testbed.supervisor.running.service import Service
from testbed.supervisor.startup import Exit, Foreign, Image, Running, World, probe_passes, start
from webhook.annotations.keys import PEERS

BLOCKED = "simulated.network/blocked"
"""Connections to the gateway of a pod with this annotation time out, as behind a NetworkPolicy."""

Data = dict[str, str]
PodEvent = tuple[dict[str, Any] | None, dict[str, Any] | None]


class SupervisorNodes(Nodes[SupervisorPod]):
    """Runs a simulated Supervisor in each injected pod. Other pods run as on other simulated nodes."""

    status_delay_seconds = 0.3

    def __init__(self, client: KubeletClient, count: int) -> None:
        super().__init__(client, count, addresses=LoopbackAddresses(), pod_factory=SupervisorPod)
        self.network = LoopNetwork(self._loop)
        self._missed_events: dict[str, list[PodEvent]] = {}
        """The changes of pods that each node that is off has not seen yet."""
        self._on_service_created: Callable[[Service], None] = lambda _: None

    def pods(self, namespace: str, service: str = "") -> list[SupervisorPod]:
        """Return the pods that are not being deleted, the oldest first. `service` selects those of one package."""

        def is_selected(pod: SupervisorPod) -> bool:
            return pod.namespace == namespace and service in ("", pod.service) and not pod.terminating

        return self.call(lambda: list(filter(is_selected, self._pods.values())))

    def pod(self, uid: str) -> SupervisorPod | None:
        """Return the pod with this uid, or None if no node has it. Read its state on the loop's thread."""
        return self._pods.get(uid)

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
        self.call(pod.process.kill)

    @contextlib.contextmanager
    def slow_copies(self, seconds: float) -> Iterator[None]:
        """Within this block, a container that starts needs this time to copy the data of its leader."""
        slowed: list[Service] = []

        def slow_down(service: Service) -> None:
            service.copy_seconds = seconds
            slowed.append(service)

        self._on_service_created = slow_down
        try:
            yield
        finally:
            self._on_service_created = lambda _: None
            for service in slowed:
                service.copy_seconds = service.package.copy_seconds

    @contextlib.contextmanager
    def turned_off(self, node: str) -> Iterator[None]:
        """Turn a node off within this block. It reports nothing, and packets to its pods are dropped.

        Afterwards, its containers start again with the same addresses.
        """
        ports = self.call(self._turn_off, node)
        try:
            yield
        finally:
            self.call(self._turn_on, node, ports)

    def is_off(self, node: str) -> bool:
        return node in self._missed_events

    def _turn_off(self, node: str) -> list[Port]:
        self._missed_events[node] = []
        self._registration.turned_off.add(node)
        pods = [pod for pod in self._pods.values() if pod.node == node]
        ports = [port for pod in pods if pod.process for port in pod.process.lose_power()]
        for pod in pods:
            self._halt(pod)
        return ports

    def _turn_on(self, node: str, ports: Iterable[Port]) -> None:
        self._registration.turned_off.remove(node)
        for port in ports:
            port.close()
        for pod in self._pods.values():
            if pod.node == node and not pod.terminating:
                self._start_again(pod, timing.SANDBOX_SECONDS, timing.SANDBOX_SECONDS)
        for event in self._missed_events.pop(node):
            self._on_pod_event(*event)

    def reboot(self, *nodes: str, seconds: float = 5.0) -> None:
        """Kill all containers of some nodes, and start them again after `seconds`.

        Each pod returns with an address that another pod of these nodes had. Until then, no status is reported.
        """
        self.call(self._reboot, nodes, seconds)

    def _reboot(self, nodes: Iterable[str], seconds: float) -> None:
        pods = [pod for pod in self._pods.values() if pod.node in nodes and pod.address and not pod.terminating]
        addresses = [pod.address for pod in reversed(pods)]
        for pod in pods:
            self._halt(pod)
        for pod, address in zip(pods, addresses, strict=True):
            pod.address = address
            self._start_again(pod, seconds, seconds + timing.BUSY_SECONDS)

    def _start_again(self, pod: SupervisorPod, run_after: float, report_after: float) -> None:
        pod.restarts += 1
        pod.run_task = self._loop.start(self._run_pod(pod, run_after))
        pod.status_task = self._loop.start(self._report_status(pod, report_after))

    def _on_pod_event(self, old: dict[str, Any] | None, new: dict[str, Any] | None) -> None:
        body = new or old
        if body and self.is_off(node := body["spec"]["nodeName"]):
            self._missed_events[node].append((old, new))
        else:
            super()._on_pod_event(old, new)

    def _on_pod_updated(self, pod: SupervisorPod, previous: dict[str, Any]) -> None:
        if pod.annotations.get(PEERS) != (previous["metadata"].get("annotations") or {}).get(PEERS):
            self.network.clock.after(self.network.random.uniform(*timing.FILE_SECONDS), pod.mount_peers)

    async def _run_pod(self, pod: SupervisorPod, delay_seconds: float = timing.SANDBOX_SECONDS) -> None:
        if pod.container is None:
            await super()._run_pod(pod)
            return
        await asyncio.sleep(delay_seconds)
        pod.address = pod.address or self._addresses.take()
        pod.set_state({"waiting": {"reason": "ContainerCreating"}})
        for reference in pod.mounted_objects:
            data = await self._wait_for_object(pod, reference, "ContainerCreating")
            if reference == pod.config_source:
                _mount_config(pod, data)
        while True:
            pod.mount_peers()
            exit_code = await self._run_container(pod, pod.container)
            pod.set_state({"terminated": {"exitCode": exit_code, "finishedAt": timestamp()}})
            await asyncio.sleep(timing.restart_delay(pod.restarts))
            pod.restarts += 1

    async def _run_container(self, pod: SupervisorPod, container: dict[str, Any]) -> int:
        """Run the Supervisor's container once, and return its exit code."""
        secrets = {
            reference.name: await self._wait_for_object(pod, reference, "CreateContainerConfigError")
            for reference in pod.secrets_in_environment
        }
        world = World(secrets=secrets, pod_ip=pod.address)
        command = start(container, pod.body, Image(ident=f"core/{pod.service}"), world)
        with pod.new_log() as log:
            if isinstance(command, Exit):
                log.write(f"The Supervisor exits with {command.code}: {command.reason}")
                return command.code
            pod.set_state({"running": {"startedAt": timestamp()}}, ready=isinstance(command, Foreign))
            if isinstance(command, Foreign):
                return await asyncio.Future()  # It runs until the pod is halted.
            pod.process = process = Process(
                self.network,
                pod.address,
                command,
                hostname=pod.name,
                read_peers=lambda: pod.peers_file,
                read_config=lambda: pod.config_file,
                blocked=BLOCKED in pod.annotations,
                package=pod.package,
                log=log.write,
            )
            self._on_service_created(process.supervisor.service)
            config_sync = self._loop.start(self._sync_config(pod))
            try:
                return await self._run_probes(pod, process, command)
            finally:
                config_sync.cancel()
                process.kill()

    async def _run_probes(self, pod: SupervisorPod, process: Process, command: Running) -> int:
        """Keep the pod's readiness up to date until the process ends, and return its exit code."""
        container = pod.container or {}
        probe = container.get("readinessProbe") or {}
        prober = Prober(process.supervisor, container.get("startupProbe"), probe.get("failureThreshold", 3))
        while not process.ended.done():
            passes = probe_passes(probe, command, container, process.state)
            if passes is None and probe:  # This is the user's own probe, which checks the service.
                service = process.supervisor.service
                passes = service.caught_up if process.supervisor.leads else service.listens
            if prober.changes_readiness(passes=passes is not False):
                pod.set_state(pod.state, ready=prober.ready)
            period = probe.get("periodSeconds", 10) if prober.started else timing.PROBE_SECONDS
            await asyncio.wait({process.ended}, timeout=period)
        return process.ended.result()

    async def _sync_config(self, pod: SupervisorPod) -> None:
        """Refresh the mounted user.toml now, whenever the pod changes, and otherwise about once a minute."""
        while pod.config_source:
            pod.updated.clear()
            _mount_config(pod, await self._read_object(pod, pod.config_source) or {})
            await _wait_for_update(pod, self.network.random.uniform(*timing.VOLUME_SYNC_SECONDS))

    async def _wait_for_object(self, pod: SupervisorPod, reference: Reference, waiting_reason: str) -> Data:
        """Return the data of a Secret or ConfigMap as soon as it exists. Until then, the container waits."""
        pod.updated.clear()
        while (data := await self._read_object(pod, reference)) is None:
            pod.missing_object = reference
            message = f'{reference.kind.lower()} "{reference.name}" not found'
            pod.set_state({"waiting": {"reason": waiting_reason, "message": message}})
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

    async def _terminate(self, pod: SupervisorPod) -> None:
        if pod.process is not None:
            await asyncio.wait({pod.process.ended}, timeout=pod.pre_stop_seconds)
            pod.process.terminate()
        while self.is_off(pod.node):
            await asyncio.sleep(RETRY_SECONDS)
        await super()._terminate(pod)

    def _halt(self, pod: SupervisorPod) -> None:
        super()._halt(pod)
        if pod.process is not None:
            pod.process.kill()


def _mount_config(pod: SupervisorPod, data: Data) -> None:
    """Update the pod's user.toml. A Supervisor keeps its configuration if the new text is not valid TOML."""
    with contextlib.suppress(KeyError, tomllib.TOMLDecodeError):
        tomllib.loads(data["user.toml"])
        pod.config_file = data["user.toml"]


async def _wait_for_update(pod: SupervisorPod, seconds: float) -> None:
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await pod.updated.wait()
