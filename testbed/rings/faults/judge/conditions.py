"""Keep track of what has happened to the cluster, and of what its controllers could do and know."""

from __future__ import annotations

import math
from collections import defaultdict
from functools import lru_cache

from testbed.rings.model.cluster import Cluster
from testbed.rings.model.controllers import Controller
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.service import Service
from testbed.supervisor.running.supervisor import Supervisor
from webhook.rings.leadership.record import NO_RECORD, Record, from_text
from webhook.rings.service import LEADER_RECORDS

HOLD_SECONDS = 5.0
"""A controller that has run and reached a member for this long must keep it from winning an election."""

_records = lru_cache(maxsize=16)(from_text)


def _is_unreported(pod: Pod) -> bool:
    """Return whether the API server does not know the container that runs in a pod."""
    return pod.stored.running_since is None or pod.stored.restarts + 1 < pod.starts


class Conditions:
    """Has the last time at which each hindrance was in effect. The times of nodes are by name."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.clock, self.nodes = cluster, cluster.clock, cluster.nodes
        self.running: list[tuple[Pod, Supervisor]] = []
        self.writable: list[tuple[Pod, Service]] = []
        self.rested_at = self.unmanaged_at = self.lossy_at = self.hung_at = self.unreported_at = -math.inf
        self.slow_at = -math.inf
        self.ran_at: dict[Pod, float] = {}
        self.ran_with_few: set[Pod] = set()
        """The pods beside which at most one other has run, since the group was last at rest."""
        self.silent_at: dict[str, float] = defaultdict(lambda: -math.inf)
        self.blocked_at: dict[str, float] = {}
        self.gone_since: dict[str, float] = {}
        """Since when each node has been off or cut off. `gone_with` has the pods that had been Ready on it."""
        self.gone_with: dict[str, set[Pod]] = {}
        self.down_at: dict[Supervisor, float] = defaultdict(lambda: -math.inf)
        """When each Supervisor was last down, while its service may have run."""
        self.steps: list[tuple[str, Pod | None]] = []
        """The actions since the group was last at rest, and their targets."""
        self.has_failed = False
        """Whether one of them was a failure, which may cost the last writes."""
        self.unsupervised: set[Service] = set()
        """The winners of elections that no controller could hold."""
        self._off: set[str] = set()
        self._started_at: dict[Controller, float] = {}

    def observe(self) -> None:
        now, active, nodes, losses = self.clock.now, self.cluster.active, self.nodes, self.cluster.losses
        for node in self._off - nodes.off:  # It has answered for a moment, even if it is cut off now.
            self.gone_since.pop(node, None)
        self._off = set(nodes.off)
        for node in (nodes.off | nodes.isolated) - self.gone_since.keys():
            self.gone_with[node] = {pod for pod, _ in self.running if pod.node == node and pod.stored.ready}
        self.running = [(pod, process) for pod in nodes.pods if (process := pod.running)]
        self.ran_at |= {pod: now for pod, _ in self.running}
        staying = {pod for pod, process in self.running if process.listening and not pod.terminating}
        self.ran_with_few |= staying if len(staying) <= 2 else set()
        self.writable = [(pod, process.service) for pod, process in self.running if process.service.accepts_writes]
        if active is None or not active.link.reaches_api() or active.watch_hangs:
            self.unmanaged_at = now
        if losses.rate or losses.blocks_messages:
            self.lossy_at = now
        if any(_is_unreported(pod) and not nodes.kubelet_syncs(pod.node) for pod, _ in self.running):
            self.unreported_at = now
        started = (pod.stored.running_since or now for pod, _ in self.running)
        if active and active.watch_hangs and any(now - time < HOLD_SECONDS for time in started):
            self.unreported_at = now
        if losses.max_write_seconds:
            self.slow_at = now
        if nodes.hanging:
            self.hung_at = now
        self.silent_at |= dict.fromkeys(nodes.off | nodes.isolated | losses.blocked_nodes, now)
        self.blocked_at |= dict.fromkeys(losses.blocked_nodes, now)
        self.gone_since = {node: self.gone_since.get(node, now) for node in nodes.off | nodes.isolated}
        self.down_at |= {process: now for _, process in self.running if process.restarts and not process.listening}
        for controller in self.cluster.controllers.values():
            self._started_at.setdefault(controller, now)

    def forget_disturbances(self) -> None:
        self.steps, self.has_failed, self.rested_at = [], False, self.clock.now
        self.ran_with_few = set()

    def followers_of_unsupervised(self) -> set[Service]:
        """Return the winners of elections that no controller could hold, and the services that follow them."""
        winners = {process.identity for _, process in self.running if process.service in self.unsupervised}
        return {process.service for _, process in self.running if process.service.leader in winners}

    def has_taken(self, *actions: str) -> bool:
        return any(action in actions for action, _ in self.steps)

    @property
    def was_unmanaged(self) -> bool:
        """Whether no controller could act at some time since the group was last at rest."""
        return max(self.unmanaged_at, self.lossy_at) > self.rested_at

    @property
    def managed_seconds(self) -> float:
        """The time for which a controller has had the Lease, the API server, and a network without heavy losses."""
        return self.clock.now - max(self.unmanaged_at, self.lossy_at)

    @property
    def calm_seconds(self) -> float:
        """The time for which it has also reached all nodes, and all kubelets have run."""
        return min(self.managed_seconds, self.clock.now - max(self.hung_at, *self.silent_at.values(), -math.inf))

    def reached_seconds(self, pod: Pod) -> float:
        """Return the time for which the active controller could tell the Supervisor of a pod what to do."""
        return min(self.managed_seconds, self.clock.now - max(self.silent_at[pod.node], self.down_at[pod.process]))

    def blocked_within(self, seconds: float) -> set[str]:
        """Return the nodes that the controllers alone have failed to reach in this time."""
        return {node for node, time in self.blocked_at.items() if self.clock.now - time < seconds}

    def could_hold(self, pod: Pod) -> bool:
        """Return whether a controller, active or not, has reached a pod for long enough to hold its election."""
        for controller in self.cluster.controllers.values():
            since, nodes = self._started_at.get(controller, math.inf), {controller.link.node, pod.node}
            since = max(since, self.down_at[pod.process], *(self.silent_at[node] for node in nodes if len(nodes) > 1))
            since = max(since, self._busy_at()) if controller.leading else since
            knows_it = pod.terminating or controller.knows_address(pod.address, pod.ring)
            if knows_it and controller.link.reaches(pod.address) and self.clock.now - since >= HOLD_SECONDS:
                return True
        return False

    def _busy_at(self) -> float:
        """Return when the active controller last had to wait for a request, if that matters.

        It does just after a member has departed, because the others then finish an election in a second.
        """
        has_departed = any(not pod.running and self.clock.now - time < 3 for pod, time in self.ran_at.items())
        timeout_at = self.clock.now if self.has_taken("lose_probe") else -math.inf
        return max([self.slow_at, timeout_at, *self.silent_at.values()]) if has_departed else -math.inf

    def is_stuck(self, pod: Pod) -> bool:
        """Return whether the leader of a pod's group has the wrong role, and no other running member is in sync."""
        record = self.record_of(pod)
        others = [copy for copy in record.in_sync if not copy.has_place_of(record.leader)]
        places = {place for pod, process in self.running for place in (pod.stored.uid, process.identity)}
        has_follower = any((copy.uid if copy.on_volume else copy.member_id) in places for copy in others)
        return record.leader is not None and record.leader.uid in record.wrong_roles and not has_follower

    def has_restarted_unwatched(self, pod: Pod) -> bool:
        """Return whether a service has the wrong role, and its Supervisor was down while no controller reached it."""
        process = pod.running
        is_wrong = process is not None and process.service.leader != process.census_leader
        watched_from = max(self.silent_at[pod.node], self._started_at.get(self.cluster.active, 0.0) + HOLD_SECONDS)
        return is_wrong and self.rested_at < self.down_at[process] <= watched_from

    def record_of(self, pod: Pod) -> Record:
        """Return the stored record of a pod's group, which is what `status` shows."""
        service = self.cluster.server.objects["services"].get(f"{pod.ring.namespace}/{pod.ring.service}")
        text = service["metadata"].get("annotations", {}).get(LEADER_RECORDS, "") if service else ""
        return _records(text).get(f"web.{pod.stored.group}", NO_RECORD)
