"""Disrupt two rings in the model of a cluster, whose pods are created and deleted by hand."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import count
from typing import Any

from testbed.rings.model import invariants
from testbed.rings.model.cluster import Cluster, Setup
from testbed.rings.model.controllers import Controller
from testbed.rings.model.kubelet import Pod
from webhook.common.names.rings import Ring

RINGS = (Ring("infra", "shared"), Ring("apps", "default"))
NAMESPACES = (("infra", "apps"), ("apps",))
"""The namespaces that have pods of each ring. The first ring is a shared one."""

LOSS_RATE = 0.1
MAX_WRITE_SECONDS = 0.3
STALL_RATE = 0.02

JOIN_SECONDS = 12.0
MAX_NODE_START_SECONDS = 8.0
"""The maximum time until the pods of a restarted node run again."""
CHECK_SECONDS = 10.0


class DisruptedCluster(Cluster):
    """A cluster whose controllers lose probes and messages, and whose writes are slow.

    `staggered_restarts` enforces assumption (c) of test_model.py. Methods take the index of a ring in RINGS and the
    number of a node or pod, so that Hypothesis can generate calls.
    """

    def __init__(
        self, seed: int, *, elects_leader: bool = True, staggered_restarts: bool = False, **options: Any
    ) -> None:
        super().__init__(Setup((), elects_leader=elects_leader, probes_replication=False), seed, **options)
        self.losses.rate, self.losses.max_write_seconds = LOSS_RATE, MAX_WRITE_SECONDS
        self.losses.stall_rate = STALL_RATE if self.gossip else 0.0
        self._staggered_restarts = staggered_restarts
        self._by_origin = {
            (origin, namespace): self.add_workload(ring.name, self.setup, namespace, ring=ring)
            for origin, ring in enumerate(RINGS)
            for namespace in NAMESPACES[origin]
        }
        for workload in self.workloads:
            workload.is_managed = False
        self._creations = self._deletions = 0
        self._joined_at: dict[Ring, float] = {}
        self._controller_was_down = False

    # -- pods ---------------------------------------------------------------------------------------------------------
    def add_pods(
        self, ring: int, count: int = 1, node: int = 0, start_delay: float = 0, max_file_delay: float = 0
    ) -> None:
        """Create pods in a ring. `Template` describes the two delays."""
        for _ in range(count):
            self._create(ring, ring, f"n{node}", start_delay, max_file_delay)

    def roll_out(self, ring: int, seconds: float = 20) -> None:
        """Replace the pods of a ring one at a time. Each is deleted `seconds` after its replacement was created."""
        self._replace(invariants.pods_of(self, RINGS[ring]), ring, ring, seconds)

    def move(self, origin: int, ring: int, seconds: float = 20, max_pods: int = 100) -> None:
        """Move up to `max_pods` pods of the workloads of one ring to another."""
        pods = [pod for pod in self.nodes.pods if pod.stored.workload == RINGS[origin].name and not pod.terminated]
        self._replace([pod for pod in pods if pod.ring != RINGS[ring]][:max_pods], origin, ring, seconds)

    def _replace(self, pods: Sequence[Pod], origin: int, ring: int, seconds: float) -> None:
        for namespace in NAMESPACES[origin]:
            self._by_origin[origin, namespace].edit()
        for old in pods:
            self._create(origin, ring, old.stored.node)
            self.run(seconds)
            self._deletions += 1
            self.nodes.delete(old, graceful=True)

    def _create(self, origin: int, ring: int, node: str, start_delay: float = 0, max_file_delay: float = 0) -> None:
        """Create a pod with the first free name, so that names are reused as in a StatefulSet."""
        self._creations += 1
        namespaces = [namespace for namespace in NAMESPACES[origin] if namespace in NAMESPACES[ring]]
        workload = self._by_origin[origin, namespaces[self._creations % len(namespaces)]]
        workload.template = replace(
            workload.template, ring=RINGS[ring], start_delay=start_delay, max_file_delay=max_file_delay
        )
        workload.placement.append(node)
        names = (f"{workload.name}-{number}" for number in count())
        workload.create(next(name for name in names if f"{workload.namespace}/{name}" not in self.server.pods))

    def delete(self, number: int, graceful: bool = True) -> None:
        """Delete a pod. Pods are numbered from the oldest, and the number wraps around."""
        if pods := self.nodes.pods:
            self._deletions += 1
            self.nodes.delete(pods[number % len(pods)], graceful=graceful)

    def restart(self, number: int, clean: bool = True, downtime: float = 1) -> None:
        if pods := self.nodes.pods:
            pod = pods[number % len(pods)]
            self._stagger_restart({pod.ring}, downtime)
            self.nodes.restart(pod, clean=clean, downtime=downtime)

    def restart_node(self, node: int, downtime: float = 1) -> None:
        rings = {pod.ring for pod in self.nodes.pods if pod.stored.node == f"n{node}"}
        self._stagger_restart(rings, downtime + MAX_NODE_START_SECONDS)
        self.nodes.restart_node(f"n{node}", downtime)

    def cut_off(self, node: int, seconds: float) -> None:
        """Partition a node from all others for some time. Both sides still reach the API server."""
        others = {pod.stored.node for pod in self.nodes.pods} - {f"n{node}"}
        self.clock.after(seconds, self.nodes.cut([f"n{node}"], others))

    def _stagger_restart(self, rings: set[Ring], downtime: float) -> None:
        """Record a restart in these rings. If restarts are staggered, first wait for earlier ones to rejoin."""
        if self._staggered_restarts:
            self.run(max(0.0, *(self._joined_at.get(ring, 0.0) - self.clock.now for ring in rings or RINGS)))
        self._joined_at |= dict.fromkeys(rings, self.clock.now + downtime + JOIN_SECONDS)

    # -- controllers --------------------------------------------------------------------------------------------------
    def stop_controller(self, seconds: float) -> None:
        """Run without a controller for some time, and then start ones that have no state."""
        self._controller_was_down = True
        for node in self.setup.controllers:
            self.kill_controller(node, seconds)

    def hand_over(self, cut_off: float) -> None:
        """Stall the watches of the active controller. After a delay, the other takes over while it acts once more."""
        if active := self.active:
            self._controller_was_down = active.watch_hangs = True
            active.disconnect()
            self.clock.after(cut_off, self._take_over, active)

    def _take_over(self, old: Controller) -> None:
        old.watch_hangs = False
        if old.leading:
            [(key, lease)] = self.server.objects["leases"].items()
            [new] = (controller for controller in self.controllers.values() if controller is not old)
            self.server.store(
                "leases", key, lease | {"spec": lease["spec"] | {"holderIdentity": new.election.identity}}
            )
            old.rings.core.on_started_leading()  # This queues every ring.

    def relist(self, behind: float) -> None:
        """Make the informer lose its watch, and list from a replica that is `behind` seconds stale."""
        self.clock.after(0, lambda: self.active and self.active.connect(behind))

    # -- invariants ---------------------------------------------------------------------------------------------------
    def settle(self, seconds: float = 400) -> list[str]:
        """Run until the cluster is stable and has no problems, or until time is up. Return the remaining problems."""

        def problems() -> list[str]:
            return invariants.problems(self, controller_was_down=self._controller_was_down)

        def is_settled() -> bool:
            is_changing = any(pod.pending_syncs or not pod.address or pod.node_down for pod in self.nodes.pods)
            return bool(self.active) and not is_changing and not problems()

        self.run(CHECK_SECONDS)
        self.wait(is_settled, seconds - CHECK_SECONDS, CHECK_SECONDS)
        self.close()
        return problems()

    @property
    def churn(self) -> int:
        """The number of pod creations, pod deletions, and address changes so far."""
        return self._creations + self._deletions + self.nodes.address_changes
