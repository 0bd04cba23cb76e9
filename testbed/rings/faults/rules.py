"""Judge a run by the rules of leadership.

The judge sees what is true: the entries and the role of each service, the labels, and the Events. It never asks a
controller what it believes. Each `Excuse` is a case that the manual lists as unprotected.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from functools import partial

from testbed.rings.faults.client import Client
from testbed.rings.faults.recovery import MAJORITY_SECONDS, Recovery
from testbed.rings.model.cluster import Cluster
from testbed.rings.model.controllers import Controller
from testbed.rings.model.kubelet import Pod
from testbed.rings.model.workload import RING
from testbed.supervisor.running.gossip import DEPARTED
from testbed.supervisor.running.service import Service, Storage
from testbed.supervisor.running.supervisor import Supervisor

ASYNCHRONOUS_SECONDS = 10.0
"""An entry is *old* once a labeled leader that has it has served this long, while a controller reached it.

Newer entries may be lost in a failure: followers may lack them, and the controller needs time to notice that.
"""
READY_SECONDS = 2.0
"""A controller can know about a copy once its pod has been Ready for this long."""
HOLD_SECONDS = 5.0
"""A controller that has run and reached a member for this long must keep it from winning an election."""
OVERLAP_SECONDS = 1.5
"""Supervisors act once a second, so two services may accept writes for this long during a handover."""
CUT_SECONDS = 3.0
"""An appointment that takes effect this soon after a cut may have been sent before it."""
RELABEL_SECONDS = 20.0
WARNING_SECONDS = 10.0


class Rule(StrEnum):
    DATA = "only-a-member-with-the-data-leads"
    ELECTION = "members-never-elect"
    ONE_LEADER = "never-two-leaders"
    LABEL = "label-returns"
    WARNING = "no-silent-loss"
    PLANNED = "planned-operations-lose-nothing"
    RECOVERY = "serves-again"
    EXCEPTION = "no-exception"


class Excuse(StrEnum):
    UNREACHABLE = "the members elected while no controller could reach the winner"
    LOSSES = "the members elected while many probes and messages were lost"
    BLOCKED = "the members elected with a member that no controller could reach"
    UNREPORTED = "the members elected with a container that its kubelet could not report"
    UNSUPERVISED = "the winner of such an election lacked data"
    NEVER_READY = "the only copy was in a pod that no controller had seen Ready"
    RESTARTED = "a leader without persistence restarted while no controller could replace it"
    IN_MEMORY = "the last copy ended with a process, which a controller cannot tell"
    LAST_COPY_DELETED = "an operation deleted a pod while no other one was Ready and in sync"
    DELETED = "a leader was cut off with its quorum and then deleted, and could not notice either"
    UNUSED_CLAIM = "the group served only after it was scaled up to a claim that had no pod"


@dataclass(frozen=True, slots=True)
class Violation:
    time: float
    rule: Rule
    text: str


class Judge:
    """Records the first violation of each rule, and the excuses that applied. Call `observe` after each write."""

    def __init__(self, cluster: Cluster, client: Client, note: Callable[[str], None]) -> None:
        self.cluster, self.clock, self.nodes, self.client = cluster, cluster.clock, cluster.nodes, client
        self._note, self.recovery = note, Recovery(cluster)
        self.violations: dict[Rule, Violation] = {}
        self.excuses: set[Excuse] = set()
        self.old: set[Hashable] = set()
        self._recent: deque[tuple[float, int]] = deque()
        self._complete_at = 0.0  # When the serving leader last had all old entries.
        self._unreported_loss: tuple[float, float, str] | None = None
        self._has_deleted_last_copy = False
        # What the controllers could do and know.
        self._unmanaged_at = self._lossy_at = -math.inf
        self._silent_at: dict[str, float] = {}
        self._cut_since: dict[str, float] = {}
        self._blocked_at: dict[str, float] = {}
        self._started_at: dict[Controller, float] = {}
        self._ready_since: dict[Storage, float] = {}
        self._seen_ready: set[Storage] = set()
        # Who leads.
        self._self_elected: set[Supervisor] = set()
        self._unsupervised: set[Service] = set()
        self._leaders: list[Supervisor] = []
        self._writable: list[Service] = []
        self._one_writable_at = 0.0
        self._last_labeled: tuple[Pod, Supervisor] | None = None
        self._label_due_from = 0.0
        cluster.workload.on_deleted = self._on_deleted

    def watch(self, pod: Pod, process: Supervisor) -> None:
        """Follow a Supervisor that starts."""
        process.on_elected = partial(self._check_members_never_elect, pod, process)
        process.service.on_copied = partial(self._check_if_new_leader, pod, process.service)

    def fail(self, rule: Rule, text: str) -> None:
        if rule not in self.violations:
            self.violations[rule] = Violation(self.clock.now, rule, text)
            self._note(f"VIOLATION of {rule}: {text}")

    def excuse(self, excuse: Excuse) -> None:
        self.excuses.add(excuse)
        self._note(f"excused: {excuse}")

    def declare_old(self) -> None:
        """Count the writes so far as old, because every member has had the time to copy all but the last one."""
        if self.cluster.setup.has_data:
            self.old.update(self.client.acknowledged[:-1])

    @property
    def awaits_warning(self) -> bool:
        return self._unreported_loss is not None

    def observe(self, served_by: Pod | None) -> None:
        """Check all rules. `served_by` has just acknowledged a write."""
        running = [(pod, process) for pod in self.nodes.pods if (process := pod.running)]
        writable = [(pod, process.service) for pod, process in running if process.service.accepts_writes]
        self._observe_controllers()
        if self.cluster.setup.has_data:
            self._observe_readiness(running)
            for pod, service in writable:
                self._check_if_new_leader(pod, service)
            if served_by is not None:
                self._observe_write(served_by, served_by.running.service)
            self._check_no_silent_loss()
        self._check_never_two_leaders(running, writable)
        self._expire_elections(served_by if len(writable) == 1 else None)
        self._check_label_returns()
        is_managed = self._managed_seconds > 0 and not self.cluster.losses.blocked_nodes
        blocked = self._blocked_within(ASYNCHRONOUS_SECONDS)
        if self.recovery.is_overdue(blocked, is_served=served_by is not None, is_managed=is_managed):
            self.fail(Rule.RECOVERY, f"A healthy majority has the data, but has not served for {MAJORITY_SECONDS:g} s.")
        self._writable = [service for _, service in writable]

    # -- what is true -------------------------------------------------------------------------------------------------
    def _observe_controllers(self) -> None:
        now, active = self.clock.now, self.cluster.active
        if active is None or not active.link.reaches_api():
            self._unmanaged_at = now
        if self.cluster.losses.rate or self.cluster.losses.blocks_messages:
            self._lossy_at = now
        for node in self.nodes.off | self.nodes.isolated | self.cluster.losses.blocked_nodes:
            self._silent_at[node] = now
        self._blocked_at |= dict.fromkeys(self.cluster.losses.blocked_nodes, now)
        self._cut_since = {node: self._cut_since.get(node, now) for node in self.nodes.isolated}
        for controller in self.cluster.controllers.values():
            self._started_at.setdefault(controller, now)

    @property
    def _managed_seconds(self) -> float:
        """The time for which a controller has had the Lease, the API server, and a network without heavy losses."""
        return self.clock.now - max(self._unmanaged_at, self._lossy_at)

    def _blocked_within(self, seconds: float) -> set[str]:
        """Return the nodes that the controllers alone have failed to reach in this time."""
        return {node for node, at in self._blocked_at.items() if self.clock.now - at < seconds}

    def _observe_readiness(self, running: list[tuple[Pod, Supervisor]]) -> None:
        now = self.clock.now
        for pod, process in running:
            storage = process.service.storage
            if storage in self._seen_ready:
                continue
            if not pod.stored.ready or not storage.entries or self._unmanaged_at == now:
                self._ready_since.pop(storage, None)
            elif now - self._ready_since.setdefault(storage, now) >= READY_SECONDS:
                self._seen_ready.add(storage)

    def _observe_write(self, pod: Pod, service: Service) -> None:
        """Account for old entries that the serving leader lacks, and let its entries become old."""
        now = self.clock.now
        self._recent.append((now, self.client.acknowledged[-1]))
        if not pod.stored.is_labeled:
            return
        if missing := self.old - service.entries:
            self._check_only_a_member_with_the_data_leads(pod, service)
            if not any(self._copies_of(missing)):
                self._expect_warning(pod, service, len(missing))
            self.old -= missing
        self._complete_at = now
        if pod.stored.node in self.cluster.losses.blocked_nodes:
            self._recent.clear()  # Only the leader's report tells a controller that a follower falls behind.
        elif min(self.client.served_seconds, self._managed_seconds) >= ASYNCHRONOUS_SECONDS:
            while now - self._recent[0][0] >= ASYNCHRONOUS_SECONDS:
                self.old |= {self._recent.popleft()[1]} & service.entries

    def _expire_elections(self, sole_leader: Pod | None) -> None:
        """Forget who won an election by votes, once the winner is the labeled leader or has been replaced."""
        named = {
            p for p in self._self_elected if p.running and p.identity in (p.service.leader, p.elections[p.group].leader)
        }
        if sole_leader is not None and sole_leader.stored.is_labeled and self._managed_seconds:
            named.discard(sole_leader.running)
        self._self_elected = named
        self._unsupervised &= {process.service for process in named}

    def _copies_of(self, entries: set[Hashable]) -> Iterator[tuple[str, Storage]]:
        """Yield the places that have any of these entries. Of a terminating pod, only the claim counts."""
        places = {storage: f"the claim {name}" for name, storage in self.nodes.claims.items()}
        for pod in self.cluster.workload.pods:
            storage = pod.volume or (pod.running.service.storage if pod.running else None)
            if storage is not None:
                places.setdefault(storage, pod.stored.name)
        return ((name, storage) for storage, name in places.items() if not entries.isdisjoint(storage.entries))

    # -- rule 1 -------------------------------------------------------------------------------------------------------
    def _check_if_new_leader(self, pod: Pod, service: Service) -> None:
        """Check a service that has just begun to accept writes, before a follower overwrites the evidence."""
        if service not in self._writable:
            self._check_only_a_member_with_the_data_leads(pod, service)

    def _check_only_a_member_with_the_data_leads(self, pod: Pod, service: Service) -> None:
        """A service that accepts writes has each old entry of which a copy exists, even on a node that is off."""
        missing = self.old - service.entries
        if not missing or not (copies := dict(self._copies_of(missing))):
            return
        if service in self._unsupervised:
            self.excuse(Excuse.UNSUPERVISED)
        elif self._seen_ready.isdisjoint(copies.values()):
            self.excuse(Excuse.NEVER_READY)
        elif self._has_restarted_unmanaged(pod, service):
            self.excuse(Excuse.RESTARTED)
        else:
            lacks = f"{len(missing)} of {len(self.old)} old entries"
            self.fail(Rule.DATA, f"{pod.stored.name} accepts writes without {lacks}. Copies: {', '.join(copies)}.")

    def _has_restarted_unmanaged(self, pod: Pod, service: Service) -> bool:
        """Return whether a leader has lost its data in a crash, and no controller could act throughout its delay."""
        crash = service.status.last_exit
        if service.package.persists or crash is None or pod.running not in self._leaders:
            return False
        hindered_at = max(self._unmanaged_at, self._lossy_at, self._silent_at.get(pod.stored.node, -math.inf))
        return hindered_at >= crash.noticed_at

    # -- rule 2 -------------------------------------------------------------------------------------------------------
    def _check_members_never_elect(self, pod: Pod, winner: Supervisor) -> None:
        """In a group that has data, no election ends by votes while a controller, active or not, reaches the winner."""
        self._note(f"the members elect {pod.stored.name} in term {winner.elections[winner.group].term}")
        self._self_elected.add(winner)
        if not any(self._could_hold(controller, pod) for controller in self.cluster.controllers.values()):
            excuse = Excuse.UNREACHABLE
        elif self.clock.now - self._lossy_at < HOLD_SECONDS:
            excuse = Excuse.LOSSES
        elif any(p.running and p.stored.node in self._blocked_within(HOLD_SECONDS) for p in self.nodes.pods):
            excuse = Excuse.BLOCKED
        elif any(
            p.running and p.stored.running_since is None and not self.nodes.kubelet_syncs(p.stored.node)
            for p in self.nodes.pods
        ):
            excuse = Excuse.UNREPORTED
        else:
            excuse = None
        if excuse:
            self._unsupervised.add(winner.service)
        if not any(self._copies_of(self.old)):
            return
        if excuse:
            self.excuse(excuse)
        else:
            self.fail(Rule.ELECTION, f"The members have elected {pod.stored.name} by themselves.")

    def _could_hold(self, controller: Controller, pod: Pod) -> bool:
        since, nodes = self._started_at.get(controller, math.inf), {controller.link.node, pod.stored.node}
        if len(nodes) > 1:
            since = max(since, *(self._silent_at.get(node, -math.inf) for node in nodes))
        knows_it = pod.stored.terminating or controller.knows_address(pod.address, RING)
        return knows_it and controller.link.reaches(pod.address) and self.clock.now - since >= HOLD_SECONDS

    # -- rule 3 -------------------------------------------------------------------------------------------------------
    def _check_never_two_leaders(
        self, running: list[tuple[Pod, Supervisor]], writable: list[tuple[Pod, Service]]
    ) -> None:
        """One pod has the label, one service that fences accepts writes, and no minority gets a new leader."""
        now = self.clock.now
        for text in self.cluster.server.duplicate_leaders:
            self.fail(Rule.ONE_LEADER, text)
        if len(writable) < 2 or any(service in self._unsupervised for _, service in writable):
            self._one_writable_at = now
        elif self.cluster.setup.package.fences and now - self._one_writable_at > OVERLAP_SECONDS:
            if sum(not self._was_deleted_with_its_quorum(pod) for pod, _ in writable) < 2:
                self._one_writable_at = now
                self.excuse(Excuse.DELETED)
            else:
                self.fail(Rule.ONE_LEADER, f"{' and '.join(pod.stored.name for pod, _ in writable)} accept writes.")
        leaders = [(pod, process) for pod, process in running if process.census_leader == process.identity]
        for pod, process in leaders:
            if process not in self._leaders and process not in self._self_elected:
                self._check_no_majority_elsewhere(pod)
        self._leaders = [process for _, process in leaders]

    def _was_deleted_with_its_quorum(self, pod: Pod) -> bool:
        process, node = pod.running, pod.stored.node
        voters = {identity for identity, known in process.members.items() if known.health != DEPARTED}
        together = {other.running.identity for other in self.nodes.pods if other.running and other.stored.node == node}
        has_quorum = 2 * len(together & voters | {process.identity}) > len(voters | {process.identity})
        return has_quorum and pod.stored.terminating and node in self.nodes.isolated

    def _check_no_majority_elsewhere(self, promoted: Pod) -> None:
        cut = {node for node, since in self._cut_since.items() if self.clock.now - since >= CUT_SECONDS}
        # A pod that was deleted after the appointment still counts, as long as it runs.
        members = {*self.cluster.workload.pods, *(p for p in self.nodes.pods if p.running and p.stored.node not in cut)}
        for node in cut - {promoted.stored.node}:
            elsewhere = [pod for pod in members if pod.stored.node == node and pod.running]
            if 2 * len(elsewhere) > len(members):
                majority = f"{len(elsewhere)} of {len(members)} members"
                self.fail(Rule.ONE_LEADER, f"{promoted.stored.name} is promoted while {majority} run on {node}.")

    # -- rule 4 -------------------------------------------------------------------------------------------------------
    def _check_label_returns(self) -> None:
        """If a healthy leader loses its label, a pod has it again within RELABEL_SECONDS without a fault."""
        now, nodes, labeled = self.clock.now, self.nodes, self.cluster.labeled
        if labeled is not None:
            self._last_labeled = (labeled, labeled.running) if labeled.running else None
        if labeled is not None or self._last_labeled is None:
            self._label_due_from = now
            return
        pod, process = self._last_labeled
        is_healthy = process.running and process.service.runs and not pod.stored.terminating
        losses = self.cluster.losses
        if losses.blocks_messages:
            # The label can return only to a leader that has not stepped down, and by rule 1 has not crashed.
            service = process.service
            is_healthy = is_healthy and service.accepts_writes and process.has_leader and not service.status.last_exit
        if not is_healthy or nodes.off or nodes.isolated or nodes.hanging or losses.rate or losses.blocked_nodes:
            self._label_due_from = now
        elif now - max(self._label_due_from, self._unmanaged_at) > RELABEL_SECONDS:
            self.fail(Rule.LABEL, f"{pod.stored.name} is healthy, but has lost the label, and no pod has got it.")

    # -- rule 5 -------------------------------------------------------------------------------------------------------
    def _expect_warning(self, pod: Pod, service: Service, count: int) -> None:
        if service in self._unsupervised:
            self.excuse(Excuse.UNSUPERVISED)
        elif not service.package.persists and any(p.service.status.last_exit for _, p in self.nodes.processes):
            self.excuse(Excuse.IN_MEMORY)
        elif self._unreported_loss is None:
            text = f"{pod.stored.name} serves without {count} old entries, and there is no Warning."
            self._unreported_loss = self._complete_at, self.clock.now, text

    def _check_no_silent_loss(self) -> None:
        """If the last copy of an old entry is gone, there is a Warning at the latest soon after the group serves."""
        if self._unreported_loss is None:
            return
        complete_at, noticed_at, text = self._unreported_loss
        if any(event.type == "Warning" and event.time >= complete_at for event in self.cluster.server.events):
            self._unreported_loss = None
        elif min(self.clock.now - noticed_at, self._managed_seconds) > WARNING_SECONDS:
            self._unreported_loss = None
            self.fail(Rule.WARNING, text)

    # -- planned operations -------------------------------------------------------------------------------------------
    def _on_deleted(self, _: Pod) -> None:
        remaining = (pod.running.service for pod in self.cluster.workload.pods if pod.stored.ready and pod.running)
        if not any(service.caught_up for service in remaining):
            self._has_deleted_last_copy = True

    def check_planned_operations_lose_nothing(self, leader: Service) -> None:
        """After a history without failures, the leader has every acknowledged write."""
        lost = set(self.client.acknowledged) - leader.entries
        if not lost or not self.cluster.setup.has_data:
            return
        if self._has_deleted_last_copy:
            self.excuse(Excuse.LAST_COPY_DELETED)
        else:
            self.fail(Rule.PLANNED, f"The leader lacks {len(lost)} acknowledged writes, from number {min(lost)} on.")
