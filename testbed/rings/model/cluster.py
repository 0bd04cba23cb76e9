"""Simulate a cluster with one leader group, in which nodes, controllers, and the API server can fail."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, partial
from random import Random

from testbed.rings.model.apiserver import EPOCH, ApiServer, Volume
from testbed.rings.model.connections import Link, Losses
from testbed.rings.model.controllers import Controller
from testbed.rings.model.kubelet import Nodes, Pod, Template
from testbed.rings.model.workload import Workload
from testbed.supervisor.running.clock import Clock
from testbed.supervisor.running.service import HEALTHY, Package

WORKERS = ("n0", "n1", "n2")
"""The nodes that run the group. Controllers may run on other nodes, too."""

TICK_SECONDS = 0.5
"""The interval of the Kubernetes controllers, and of the attempts to renew or acquire the Lease."""
RENEW_DEADLINE_SECONDS = 10.0
LEASE_SECONDS = 15.0
VACANT_SECONDS = 4.0
CONTROLLER_START_SECONDS = 3.0
NODE_GRACE_SECONDS = 50.0
"""The silence after which the node controller marks the pods of a node as not Ready."""
TOLERATION_SECONDS = 300.0
"""The time from that mark until the pods are deleted."""
MIN_READY_SECONDS = 10.0

_template = cache(Template.injected)


@dataclass(frozen=True, slots=True)
class Setup:
    """A group and where it runs. Its readiness probe knows about replication, unless it is `stateless`."""

    placement: tuple[str, ...] = WORKERS
    """The node of each of the first pods."""
    controllers: tuple[str, str] = ("n3", "n4")
    """The nodes of the controller that gets the Lease first, and of the standby."""
    package: Package = HEALTHY
    stateful_set: bool = False
    deletes_unavailable: bool = False
    """`Workload` explains this."""
    volume: Volume = Volume.NONE
    stateless: bool = False
    keeps_connection: bool = False
    """Whether the client stays with a pod until a write fails, even if the pod has left the leader's Service."""

    @property
    def has_data(self) -> bool:
        return self.package.replicates and not self.stateless


class Cluster:
    """A cluster in virtual time. All of its random delays follow from `seed`. Call `close` at the end.

    `log` receives the node of a controller, and then the arguments of its log lines.
    """

    def __init__(self, setup: Setup, seed: int, log: Callable[..., None] = lambda *_, **__: None) -> None:
        self.setup, self._log = setup, log
        self.clock = Clock(EPOCH)
        self.server = ApiServer(self.clock)
        self.nodes = Nodes(self.clock, self.server, Random(seed), keyed=True, elects_leader=True)
        template = _template(setup.package, elects_leader=True, probes_replication=not setup.stateless)
        self.workload = Workload(
            self.nodes,
            WORKERS,
            template,
            replicas=len(setup.placement),
            is_stateful_set=setup.stateful_set,
            volume=setup.volume,
            stateless=setup.stateless,
            min_ready_seconds=MIN_READY_SECONDS,
            placement=list(setup.placement),
            deletes_unavailable=setup.deletes_unavailable,
        )
        self.losses = Losses()
        self.controllers: dict[str, Controller] = {}
        """The controller processes that run, by node."""
        self._links: list[Link] = []
        self._down_until = dict.fromkeys(setup.controllers, 0.0)
        self._holder: Controller | None = None
        self._renewed_at = -math.inf
        self._heartbeats = dict.fromkeys(WORKERS, 0.0)
        self.clock.after(0, self._tick)

    def close(self) -> None:
        for link in self._links:
            link.close()

    def run(self, seconds: float) -> None:
        self.clock.run_until(self.clock.now + seconds)

    @property
    def active(self) -> Controller | None:
        """The controller that has the Lease."""
        return self._holder if self._holder is not None and self._holder.leading else None

    @property
    def labeled(self) -> Pod | None:
        return next((pod for pod in self.nodes.pods if pod.stored.is_labeled), None)

    # -- failures -----------------------------------------------------------------------------------------------------
    def power_off(self, node: str) -> None:
        self.kill_controller(node, 0)
        self.nodes.power_off(node)

    def power_on(self, node: str) -> None:
        self.kill_controller(node, CONTROLLER_START_SECONDS)
        self.nodes.power_on(node)

    def kill_controller(self, node: str, seconds: float) -> None:
        """End the controller on a node without releasing its Lease, and keep it from starting for some time."""
        if node in self._down_until:
            self._down_until[node] = max(self._down_until[node], self.clock.now + seconds)
        if node in self.controllers:
            self.controllers.pop(node).stop()

    # -- Kubernetes ---------------------------------------------------------------------------------------------------
    def _tick(self) -> None:
        self._start_controllers()
        for controller in self.controllers.values():
            self._update_lease(controller)
        self._monitor_nodes()
        if self.server.available:
            self.workload.reconcile()
        self.clock.after(TICK_SECONDS, self._tick)

    def _start_controllers(self) -> None:
        for node, down_until in self._down_until.items():
            if node not in self.controllers and self.clock.now >= down_until and self.nodes.kubelet_syncs(node):
                link = Link(self.nodes, node)
                link.losses = self.losses
                self._links.append(link)
                self.controllers[node] = Controller(link, gossip=True, reliable=True, log=partial(self._log, node))

    def _update_lease(self, controller: Controller) -> None:
        """Stall or restart the controller's watch, and let it renew, acquire, or lose the Lease."""
        age = self.clock.now - self._renewed_at
        controller.lease_is_vacant = age > VACANT_SECONDS or not controller.link.reaches_api()
        if not controller.link.reaches_api():
            if controller.connected:
                controller.disconnect()
            if controller.leading and age >= RENEW_DEADLINE_SECONDS:
                controller.leading = False
                controller.log("info", "lost the Lease")
            return
        if not controller.connected:
            controller.connect()
        if controller is self._holder or age >= LEASE_SECONDS:
            self._holder, self._renewed_at = controller, self.clock.now
            if not controller.leading:
                controller.start_leading()
                controller.log("info", "acquired the Lease")

    def _monitor_nodes(self) -> None:
        """Mark the pods of silent nodes, and delete them later. They remain until their kubelet confirms that."""
        for node, heartbeat in self._heartbeats.items():
            silence = self.clock.now - heartbeat
            if self.nodes.kubelet_syncs(node):
                self._heartbeats[node] = self.clock.now
                self.workload.not_ready_nodes.discard(node)
            elif not self.server.available:
                self._heartbeats[node] += TICK_SECONDS  # The node controller does not run either.
            elif silence >= NODE_GRACE_SECONDS:
                self.workload.not_ready_nodes.add(node)
                for pod in [pod for pod in self.nodes.pods if pod.stored.node == node]:
                    if pod.stored.ready:
                        self.server.update(pod.stored, ready=False)
                    if silence >= NODE_GRACE_SECONDS + TOLERATION_SECONDS:
                        self.workload.delete(pod)
