"""Simulate a cluster in which nodes, controllers, and the API server can fail."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Any

from testbed.rings.model.apiserver import EPOCH, ApiServer, Volume
from testbed.rings.model.connections import Link, Losses
from testbed.rings.model.controllers import Controller
from testbed.rings.model.kubelet import Nodes, OwnState, Pod, Template
from testbed.rings.model.runtime import VirtualTime
from testbed.rings.model.workload import NAME, RING, Workload
from testbed.supervisor.running.clock import Clock
from testbed.supervisor.running.service import HEALTHY, Package

WORKERS = ("n0", "n1", "n2")
"""The nodes that run the workloads. Controllers may run on other nodes, too."""

TICK_SECONDS = 0.5
"""The interval of the Kubernetes controllers."""
PROXY_SECONDS = 1.0
"""kube-proxy applies a change at once, unless it has applied another one within this time."""
CONTROLLER_START_SECONDS = 3.0
NODE_GRACE_SECONDS = 50.0
"""The silence after which the node controller marks the pods of a node as not Ready."""
TOLERATION_SECONDS = 300.0
"""The time from that mark until the pods are deleted."""
SHUTDOWN_SECONDS = 30.0
"""The kubelet's shutdownGracePeriod. A node that shuts down is off sooner if all its pods have ended."""
MIN_READY_SECONDS = 10.0


@dataclass(frozen=True, slots=True)
class Setup:
    """A workload and where it runs. Its readiness probe knows about replication, unless it is `stateless`."""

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
    own_state: OwnState = OwnState.NONE
    former_members: int = 0
    """The number of departed members of which the first pods have heard."""
    keeps_connection: bool = False
    """Whether the client stays with a pod until a write fails, even if the pod has left the leader's Service."""
    elects_leader: bool = True
    probes_replication: bool = True
    declares_replication: bool = False
    """Whether the pods have habitat.sh/checks-replication."""
    unhealthy_after: int = 0
    """The value of habitat.sh/leader-unhealthy-after that the user has added, if any."""
    min_ready_seconds: float = MIN_READY_SECONDS

    @property
    def has_data(self) -> bool:
        return self.package.replicates and not self.stateless

    @property
    def has_passive_followers(self) -> bool:
        """Whether only the leader is ever Ready."""
        return self.probes_replication and not self.package.replicates and not self.stateless


class Cluster:
    """A cluster in virtual time. All of its random delays follow from `seed`. Call `close` at the end.

    `log` receives the node of a controller, and then the arguments of its log lines. Without `gossip`, the controllers
    only write peer lists. `Nodes` explains the other options.
    """

    def __init__(
        self,
        setup: Setup,
        seed: int,
        log: Callable[..., None] = lambda *_, **__: None,
        *,
        gossip: bool = True,
        **options: Any,
    ) -> None:
        self.setup, self.gossip, self._log = setup, gossip, log
        self.clock = Clock(EPOCH)
        self.server = ApiServer(self.clock)
        self.nodes = Nodes(self.clock, self.server, Random(seed), **options)
        self.nodes.controllers_know = lambda *query: any(c.knows_address(*query) for c in self.controllers.values())
        self.workloads: list[Workload] = []
        self.workload = self.add_workload(NAME, setup)
        """The workload of `setup`."""
        self.losses = Losses()
        self.controllers: dict[str, Controller] = {}
        """The controller processes that run, by node."""
        self._time = VirtualTime(self.clock, self.nodes.random)
        self._links: list[Link] = []
        self._down_until = dict.fromkeys(setup.controllers, 0.0)
        self._heartbeats = dict.fromkeys(WORKERS, 0.0)
        self.clock.after(0, self._tick)

    def add_workload(self, name: str, setup: Setup, namespace: str = RING.namespace, **fields: Any) -> Workload:
        """Create a workload. `fields` are those of its `Template` that a setup does not have, such as the ring."""
        template = Template(
            package=setup.package,
            elects_leader=setup.elects_leader,
            probes_replication=setup.probes_replication and not setup.stateless,
            declares_replication=setup.declares_replication,
            unhealthy_after=setup.unhealthy_after,
            volume=setup.volume,
            stateless=setup.stateless,
            own_state=setup.own_state,
            **({"ring": RING} | fields),
        )
        workload = Workload(
            self.nodes,
            WORKERS,
            template,
            replicas=len(setup.placement),
            is_stateful_set=setup.stateful_set,
            min_ready_seconds=setup.min_ready_seconds,
            placement=list(setup.placement),
            deletes_unavailable=setup.deletes_unavailable,
            namespace=namespace,
            name=name,
        )
        self.workloads.append(workload)
        return workload

    def close(self) -> None:
        with self._time.installed():
            for link in self._links:
                link.close()

    def run(self, seconds: float) -> None:
        with self._time.installed():
            self.clock.run_until(self.clock.now + seconds)

    def wait(self, condition: Callable[[], object], seconds: float = 120, step: float = 0.25) -> bool:
        """Run until a condition holds, and return whether it did in time."""
        deadline = self.clock.now + seconds
        while not condition():
            if self.clock.now >= deadline:
                return False
            self.run(step)
        return True

    @property
    def active(self) -> Controller | None:
        """The controller that has the Lease."""
        return next((controller for controller in self.controllers.values() if controller.leading), None)

    @property
    def labeled(self) -> Pod | None:
        """The pod of `workload` that has the leader label."""
        return next((pod for pod in self.nodes.pods if pod.stored.is_labeled and self.workload.owns(pod.stored)), None)

    # -- failures -----------------------------------------------------------------------------------------------------
    def power_off(self, node: str) -> None:
        self.kill_controller(node, 0)
        self.nodes.power_off(node)

    def power_on(self, node: str) -> None:
        """Boot a node. A shutdown that is still in progress ends first."""
        if node in self.nodes.shutting_down:
            self.power_off(node)
        self.kill_controller(node, CONTROLLER_START_SECONDS)
        self.nodes.power_on(node)

    def shut_down(self, node: str) -> None:
        """Shut a node down gracefully. It stays off until `power_on`. Without a kubelet, it only loses its power."""
        if not self.nodes.kubelet_runs(node):
            self.power_off(node)
        elif node not in self.nodes.shutting_down:
            if node in self.controllers:
                self.controllers.pop(node).stop(releases_lease=True)
            self.nodes.shut_down(node, SHUTDOWN_SECONDS)

    def kill_controller(self, node: str, seconds: float) -> None:
        """End the controller on a node without releasing its Lease, and keep it from starting for some time."""
        if node in self._down_until:
            self._down_until[node] = max(self._down_until[node], self.clock.now + seconds)
        if node in self.controllers:
            self.controllers.pop(node).stop()

    # -- Kubernetes ---------------------------------------------------------------------------------------------------
    def _tick(self) -> None:
        self._start_controllers()
        self._monitor_nodes()
        if self.server.available:
            for workload in self.workloads:
                workload.reconcile()
        self.clock.after(TICK_SECONDS, self._tick)

    def _start_controllers(self) -> None:
        for node, down_until in self._down_until.items():
            if node not in self.controllers and self.clock.now >= down_until and self.nodes.starts_pods(node):
                link = Link(self.nodes, node, self.losses)
                self._links.append(link)
                self.controllers[node] = Controller(link, self._time, partial(self._log, node), gossip=self.gossip)

    def _monitor_nodes(self) -> None:
        """Mark the pods of silent nodes, and delete them later. They remain until their kubelet confirms that."""
        for node, heartbeat in self._heartbeats.items():
            silence = self.clock.now - heartbeat
            if self.nodes.kubelet_syncs(node):
                self._heartbeats[node] = self.clock.now
                if node not in self.nodes.shutting_down:
                    self.nodes.not_ready.discard(node)
            elif not self.server.available:
                self._heartbeats[node] += TICK_SECONDS  # The node controller does not run either.
            elif silence >= NODE_GRACE_SECONDS:
                self.nodes.not_ready.add(node)
                for workload in self.workloads:
                    for pod in [pod for pod in workload.all_pods if pod.stored.node == node]:
                        if pod.stored.ready:
                            self.server.update(pod.stored, ready=False)
                        if silence >= NODE_GRACE_SECONDS + TOLERATION_SECONDS:
                            workload.delete(pod)
