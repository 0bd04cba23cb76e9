"""Simulate a cluster with two rings and two controllers, disrupt it, and check its invariants."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import count
from random import Random
from typing import Any

from testbed.rings.model.apiserver import EPOCH, ApiServer, StoredPod
from testbed.rings.model.connections import Link
from testbed.rings.model.controllers import LOSS_RATE, Controller
from testbed.rings.model.kubelet import Nodes, Pod, Template
from testbed.supervisor.running.clock import Clock
from testbed.supervisor.running.supervisor import Supervisor
from webhook.annotations.rings import Ring

RINGS = (Ring("infra", "shared"), Ring("apps", "default"))
NAMESPACES = {RINGS[0]: ("infra", "apps"), RINGS[1]: ("apps",)}
"""The namespaces that have pods of each ring. The first ring is a shared one."""

JOIN_SECONDS = 12.0
MAX_NODE_START_SECONDS = 8.0
"""The maximum time until the pods of a restarted node run again."""
CHECK_SECONDS = 10.0


class World:
    """A cluster in virtual time. All of its random delays follow from `seed`.

    `staggered_restarts` enforces assumption (c) of tests/controller/rings/test_model.py. `gossip` and `reliable` are
    passed to `Controller`, and all other options to `Nodes`.

    Methods take the index of a ring in RINGS and the number of a node or pod, so that Hypothesis can generate calls.
    """

    def __init__(
        self,
        seed: int,
        *,
        staggered_restarts: bool = False,
        gossip: bool = True,
        reliable: bool = False,
        **options: Any,
    ) -> None:
        self.staggered_restarts, self.gossip = staggered_restarts, gossip
        self.clock = Clock(EPOCH)
        self.server = ApiServer(self.clock)
        self.nodes = Nodes(self.clock, self.server, Random(seed), **options)
        self.pods = self.nodes.pods
        self.nodes.controllers_know = lambda address, ring: any(
            c.knows_address(address, ring) for c in self.controllers
        )
        links = [Link(self.nodes, loss_rate=0.0 if reliable else LOSS_RATE) for _ in range(2)]
        self.controllers = [Controller(link, gossip=gossip, reliable=reliable) for link in links]
        self.template = Template.injected(elects_leader=self.nodes.elects_leader)
        """The template of the pods that are created from now on."""
        self.creations = self.deletions = 0
        self._uids = count(1)
        self.templates = dict.fromkeys(RINGS, 1)
        self._joined_at: dict[Ring, float] = {}
        self._leader = self.controllers[0]
        self._term = 0  # This grows with every change of leadership.
        self._controller_was_down = False
        self._lead()

    # -- pods ---------------------------------------------------------------------------------------------------------
    def roll_out(self, ring: int, seconds: float = 20) -> None:
        """Replace the pods of a ring one at a time. Each is deleted `seconds` after its replacement was created."""
        self._replace(self.pods_of(RINGS[ring]), RINGS[ring], RINGS[ring], seconds)

    def move(self, workload: int, ring: int, seconds: float = 20, max_pods: int = 100) -> None:
        """Move up to `max_pods` pods of a workload to a ring. `workload` is the index of its original ring."""
        own, new = RINGS[workload], RINGS[ring]
        pods = [pod for pod in self.pods if pod.stored.workload == own.name and pod.ring != new and not pod.terminated]
        self._replace(pods[:max_pods], own, new, seconds)

    def _replace(self, pods: Sequence[Pod], workload: Ring, ring: Ring, seconds: float) -> None:
        self.templates[workload] += 1
        for old in pods:
            self._create(workload, ring, old.stored.node)
            self.run(seconds)
            self.deletions += 1
            self.nodes.delete(old, graceful=True)

    def add_pods(
        self, ring: int, count: int = 1, node: int = 0, start_delay: float = 0, max_file_delay: float = 0
    ) -> None:
        """Create pods in a ring. `Pod` describes the two delays."""
        for _ in range(count):
            self._create(RINGS[ring], RINGS[ring], f"n{node}", start_delay, max_file_delay)

    def _create(self, workload: Ring, ring: Ring, node: str, start_delay: float = 0, max_file_delay: float = 0) -> None:
        """Create a pod with the first free name, so that names are reused as in a StatefulSet."""
        uid = next(self._uids)
        namespaces = [namespace for namespace in NAMESPACES[workload] if namespace in NAMESPACES[ring]]
        namespace = namespaces[uid % len(namespaces)]
        name = next(n for n in (f"{workload.name}-{i}" for i in count()) if f"{namespace}/{n}" not in self.server.pods)
        stored = StoredPod(namespace, name, f"u{uid:03}", ring, workload.name, node, self.clock.now, self.nodes.keyed)
        stored.template = str(self.templates[workload])
        self.nodes.create(Pod(stored, start_delay, max_file_delay, self.template))
        self.creations += 1

    def delete(self, number: int, graceful: bool = True) -> None:
        """Delete a pod. Pods are numbered from the oldest, and the number wraps around."""
        if self.pods:
            self.deletions += 1
            self.nodes.delete(self.pods[number % len(self.pods)], graceful=graceful)

    def restart(self, number: int, clean: bool = True, downtime: float = 1) -> None:
        if self.pods:
            pod = self.pods[number % len(self.pods)]
            self._stagger_restart({pod.ring}, downtime)
            self.nodes.restart(pod, clean=clean, downtime=downtime)

    def restart_node(self, node: int, downtime: float = 1) -> None:
        rings = {pod.ring for pod in self.pods if pod.stored.node == f"n{node}"}
        self._stagger_restart(rings, downtime + MAX_NODE_START_SECONDS)
        self.nodes.restart_node(f"n{node}", downtime)

    def cut_off(self, node: int, seconds: float) -> None:
        """Partition a node from all others for some time. Both sides still reach the API server."""
        others = {pod.stored.node for pod in self.pods} - {f"n{node}"}
        self.clock.after(seconds, self.nodes.cut([f"n{node}"], others))

    def _stagger_restart(self, rings: set[Ring], downtime: float) -> None:
        """Record a restart in these rings. If restarts are staggered, first wait for earlier ones to rejoin."""
        if self.staggered_restarts:
            self.run(max(0.0, *(self._joined_at.get(ring, 0.0) - self.clock.now for ring in rings or RINGS)))
        self._joined_at |= dict.fromkeys(rings, self.clock.now + downtime + JOIN_SECONDS)

    def pods_of(self, ring: Ring) -> list[Pod]:
        return [pod for pod in self.pods if pod.ring == ring and not pod.terminated]

    # -- controllers --------------------------------------------------------------------------------------------------
    def _lead(self, behind: float = 0.0) -> None:
        self._term += 1
        if not self._leader.leading:
            self._leader.start_leading()
        self._leader.connect(behind)

    def stop_controller(self, seconds: float) -> None:
        """Run without a controller for some time, and then start one that has no state."""
        self._controller_was_down = True
        self._leader.leading = False
        self._leader.disconnect()
        self._term += 1
        self.clock.after(seconds, self._unless_superseded(self._lead))

    def hand_over(self, cut_off: float) -> None:
        """Disconnect the leading controller. After a delay, the other takes over while the first acts once more."""
        if not self._leader.leading:
            return
        self._controller_was_down = True
        self._leader.disconnect()
        self._term += 1
        self.clock.after(cut_off, self._unless_superseded(self._take_over))

    def _take_over(self) -> None:
        old, self._leader = self._leader, next(c for c in self.controllers if c is not self._leader)
        self._lead()
        old.leading = False
        old.reconcile_all()

    def relist(self, behind: float) -> None:
        """Make the informer lose its watch, and list from a replica that is `behind` seconds stale."""
        if self._leader.leading:
            self._lead(behind)

    def _unless_superseded(self, call: Callable[[], None]) -> Callable[[], None]:
        """Return a function that makes the call only if leadership has not changed by then."""
        term = self._term
        return lambda: call() if term == self._term else None

    # -- time and invariants ------------------------------------------------------------------------------------------
    def run(self, seconds: float) -> None:
        self.clock.run_until(self.clock.now + seconds)

    def settle(self, seconds: float = 400) -> list[str]:
        """Run until the cluster is stable and has no problems, or until time is up. Return the remaining problems."""
        deadline = self.clock.now + seconds
        while self.clock.now < deadline:
            self.run(CHECK_SECONDS)
            changing = not self._leader.leading or any(
                p.pending_syncs or not p.address or p.node_down for p in self.pods
            )
            if not changing and not self.problems():
                return []
        return self.problems()

    @property
    def writes(self) -> int:
        return sum(c.writes for c in self.controllers)

    @property
    def churn(self) -> int:
        """The number of pod creations, pod deletions, and address changes so far."""
        return self.creations + self.deletions + self.nodes.address_changes

    def problems(self) -> list[str]:
        """Return a message for each invariant that is violated now, or that ever was if it must always hold."""
        return [
            *(f"{uid} exited with {code}" for uid, code in self.nodes.exits),
            *self.server.duplicate_leaders,
            *self._check_isolation(),
            *(
                p
                for ring in RINGS
                for p in (*self._check_peer_lists(ring), *self._check_membership(ring), *self._check_leader(ring))
            ),
        ]

    def _check_isolation(self) -> list[str]:
        """Check that no Supervisor has met a member of another ring."""
        ring_of = {process.identity: ring for ring, process in self.nodes.processes}
        return [
            f"{process.identity} of {ring} has met {identity} of {ring_of[identity]}"
            for ring, process in self.nodes.processes
            for identity in process.members
            if ring_of[identity] != ring
        ]

    def _check_peer_lists(self, ring: Ring) -> list[str]:
        """Check that each pod lists other live pods, and only those."""
        pods = self.pods_of(ring)
        live = {pod.address for pod in pods if pod.address}
        problems = []
        for pod in pods:
            listed = (pod.stored.peers or "").split("\n") if pod.stored.peers else []
            if pod.address in listed:
                problems.append(f"{pod.stored.uid} lists itself")
            if not set(listed) <= live:
                problems.append(f"{pod.stored.uid} lists {sorted(set(listed) - live)}, which no pod has")
            if not listed and any(other.running for other in pods if other is not pod):
                problems.append(f"{pod.stored.uid} has no peers")
        return problems

    def _check_membership(self, ring: Ring) -> list[str]:
        """Check that all running members see each other."""
        running = [p for pod in self.pods_of(ring) if (p := pod.running) is not None]
        pairs = ((a, b) for a in running for b in running if a is not b)
        return [f"{a.identity} does not see {b.identity}" for a, b in pairs if not a.sees(b)]

    def _check_leader(self, ring: Ring) -> list[str]:
        """Check that all members follow one leader, that its pod has the label, and that their services run."""
        running = [p for pod in self.pods_of(ring) if (p := pod.running) is not None and p.leads]
        if self._controller_was_down and all(_lacks_quorum(p) for p in running):
            return []  # Most members died while no controller was watching, so the group waits for new ones.
        elections = [process.elections[process.group] for process in running if process.elections]
        leaders = {election.leader if election.finished else "nobody" for election in elections}
        pod_by_member = {p.process.identity: p.stored for p in self.pods_of(ring) if p.process is not None}
        with_label = [stored for stored in self.server.pods.values() if stored.leader_label]
        labeled_uids = {stored.uid for stored in with_label if stored.ring == ring}
        waits_for_other_ring = any(
            other.shares_leader_with(pod_by_member[member_id])
            for other in with_label
            if other.ring != ring
            for member_id in leaders & pod_by_member.keys()
        )
        leader_uids = {pod_by_member[leader].uid if leader in pod_by_member else leader for leader in leaders}
        mislabeled = self.gossip and labeled_uids != leader_uids and not (waits_for_other_ring and not labeled_uids)
        return [
            *([f"{ring} follows {sorted(leaders)}, and the label is on {sorted(labeled_uids)}"] if mislabeled else []),
            *([f"{ring} follows {sorted(leaders)}"] if len(leaders) > 1 or "nobody" in leaders else []),
            *(f"{process.identity} waits for an election" for process in running if not process.healthy),
        ]


def _lacks_quorum(process: Supervisor) -> bool:
    """Return whether a Supervisor's group has no quorum because of members that it considers dead."""
    group = process.electorate(process.group)
    return group.total > 0 and not group.has_quorum
