"""The rules about leader groups: whether each has a leader, who has its data, and where its pods run."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from webhook.admission.protection import ReplicationCheck
from webhook.common.commands import command
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names
from webhook.diagnosis.formatting import format_epoch
from webhook.diagnosis.status.facts import RingFacts
from webhook.diagnosis.status.report import PodState, RingStatus
from webhook.diagnosis.status.reported import read_records
from webhook.rings.core.pods import LEADS, RingPod, full_name
from webhook.rings.core.service import LEADER_RECORDS_LENGTH
from webhook.rings.leaders.effects.waiting import describe_wait
from webhook.rings.leaders.placement import majority_node
from webhook.rings.leaders.record import MAX_RECORD_LENGTH, NO_RECORD, Copy, Obstacle, Phase, to_text
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import RingHealth
from webhook.rings.reporting.outages import REPLACEMENT_SECONDS

DATA_LOST_SECONDS = 24 * 3600.0
"""A loss of data is shown for this long. Its Event expires after an hour."""

_COPY_LABELS = {
    ReplicationCheck.CHECKED: "in sync",
    ReplicationCheck.UNKNOWN: "unknown, because no check of replication is declared; presumed to have it",
    ReplicationCheck.UNCHECKED: "unknown, because nothing checks replication; presumed to have it",
    ReplicationCheck.BROKEN: "unknown, because the package fails as a leader group; presumed to have it",
}
"""What to call the copies that the controller would appoint. It takes every Ready follower to have the data."""

_APPOINTMENT_SECONDS = 15.0
"""A new leader has its label within this time, and the controller has reported that its members agree."""


class _Group:
    """One leader group, as its pods and the controller's record show it."""

    def __init__(self, facts: RingFacts, name: str) -> None:
        self.facts, self.name, self.pods = facts, name, facts.groups[name]
        self.record = facts.records.get(name, NO_RECORD)
        self.active = [pod for pod in self.pods if not pod.terminating_or_finished]
        self.running = [p for p in self.active if p.running_since is not None and p.node not in facts.lost_nodes]
        self.leader = next((pod for pod in self.running if pod.leader_label == LEADS), None)
        self.has_failed_node = any(pod.node in facts.failed_nodes for pod in self.active)

    @property
    def changes_leader(self) -> bool:
        """Whether a first start, a handover, or the replacement of the leader's pod explains a missing leader."""
        facts, last = self.facts, self.record.leader
        if (self.record.phase is Phase.HANDING_OVER and not self._is_leader_stuck) or self.has_new_leader:
            return True
        if any(pod.workload in facts.cluster.moving_workloads for pod in self.active):
            return True  # The label stays with the workload's old pods, which are in another group.
        if last is None or self.record.phase is Phase.STARTING:
            return facts.is_changing(self.pods, _APPOINTMENT_SECONDS)
        is_replaced = all(facts.cluster.is_new(pod) for pod in self.active if pod.uid == last.uid)
        return is_replaced and not self.has_failed_node and facts.is_changing(self.pods, _APPOINTMENT_SECONDS)

    @property
    def _is_leader_stuck(self) -> bool:
        last = self.record.leader
        return any(last and pod.uid == last.uid and self.facts.cluster.is_stuck(pod) for pod in self.pods)

    @property
    def has_new_leader(self) -> bool:
        """Whether its leader was appointed a moment ago."""
        last = self.record.leader
        is_recent = last is not None and self.facts.cluster.is_recent(last.since, _APPOINTMENT_SECONDS)
        return is_recent and self.record.phase is Phase.LEADING

    def problem(self) -> Finding | None:
        """Return why the group has no leader, or cannot replace the one that it has."""
        record = self.record
        if not self.active and self.facts.failed_nodes.isdisjoint(pod.node for pod in self.pods):
            return None
        if record.phase is Phase.WAITING:
            wait = describe_wait(self.name, record, self.active, self._reachable())
            return replace(wait, advice=RingCode.CONTROLLER_BLOCKED.advice) if self._has_blocked_pod() else wait
        is_overdue = self._is_change_overdue
        if record.phase is Phase.HELD:
            outcome = "holds its election open" if self.leader else "has no leader"
            reason = record.obstacle.explanation or "its leader may have failed"
            finding = self._finding(RingCode.ELECTION_HELD, f"{self.name} {outcome}, because {reason}")
            is_planned = self.changes_leader or (
                self.leader and not self.has_failed_node and self.facts.is_changing(self.pods)
            )
            is_planned = is_planned or record.obstacle is Obstacle.DATA_ELSEWHERE  # The old pods are stopping.
            is_planned = is_planned or (record.obstacle is Obstacle.LEADER_TERMINATING and not self._is_leader_stuck)
        elif is_overdue and (self.leader is None or record.phase is Phase.HANDING_OVER) and not self.facts.partial:
            message = f"{self.name} has been changing its leader since {format_epoch(record.changing_since)}"
            return self._finding(RingCode.NO_LEADER, message)
        elif self.leader is None and self.running and self._expects_label():
            finding = self._finding(RingCode.NO_LEADER, f"no working pod of {self.name} has the leader label")
            is_planned = self.changes_leader
        else:
            return None
        is_expected = is_planned and not is_overdue
        return self._finding(RingCode.CHANGING, f"{self.name} is getting a leader") if is_expected else finding

    @property
    def _is_change_overdue(self) -> bool:
        """Whether a change has taken longer than any planned one. The time without pods does not count."""
        since, now = self.record.changing_since, self.facts.cluster.evidence.now
        if not since or not self.running or not self._has_labels:
            return False
        return now - max(since, min(pod.created for pod in self.active)) >= REPLACEMENT_SECONDS

    @property
    def _has_labels(self) -> bool:
        """Whether a pod of the group is to have the label, and not one of an edited workload or an outsider."""
        is_moving = any(pod.workload in self.facts.cluster.moving_workloads for pod in self.active)
        return not is_moving and not (self.facts.health and self.facts.health.external)

    def pods_in_wrong_role(self) -> list[RingPod]:
        return [pod for pod in self.active if pod.uid in self.record.wrong_roles]

    def _finding(self, code: RingCode, message: str) -> Finding:
        return Finding(code, message, tuple(map(full_name, self.active)))

    def _expects_label(self) -> bool:
        """Return whether the controller labels this group, and the leader is among the pods that were read."""
        health = self.facts.health
        return not (health is None or self.facts.partial or health.external or ProbeError.TOKEN in health.unreachable)

    @property
    def has_unreached_leader(self) -> bool:
        """Whether its leader is Ready, but the controller cannot query it, and so cannot name it in its report."""
        return self.leader is not None and self.leader.ready and self.leader not in self._reachable()

    def _has_blocked_pod(self) -> bool:
        """Return whether the controller cannot connect to a pod on a working node, whose data may be intact."""
        errors = (self.facts.health or RingHealth()).unreachable
        samples = (names for error, names in errors.items() if error in (ProbeError.UNREACHABLE, ProbeError.CLOSED))
        blocked = {name for names in samples for name in names.first}
        return any(pod.has_been_ready and self.facts.name(pod) in blocked for pod in self.running)

    def _reachable(self) -> list[RingPod]:
        """Return the pods that answer the controller. Its report names only a few of those that do not."""
        health = self.facts.health or RingHealth()
        errors = (names for error, names in health.unreachable.items() if error is not ProbeError.KEY)
        silent = {name for names in (health.stopped, health.refused_token, *errors) for name in names.first}
        return [pod for pod in self.running if self.facts.name(pod) not in silent]


def _groups(facts: RingFacts) -> Iterator[_Group]:
    return (_Group(facts, name) for name in sorted(facts.groups))


def pods_held_by_controller(facts: RingFacts) -> set[str]:
    """Return the full names of the pods whose election is held open for a reason other than a broken network.

    That includes an election that has just ended, because their logs may not say so yet.
    """
    held = (group for group in _groups(facts) if group.record.phase in (Phase.HELD, Phase.WAITING))
    explained = (group for group in held if group.has_failed_node or group.record.obstacle is not Obstacle.NO_MAJORITY)
    just_ended = (group for group in _groups(facts) if group.has_new_leader)
    return {full_name(pod) for group in (*explained, *just_ended) for pod in group.active}


def check_leaders(facts: RingFacts) -> Iterator[Finding]:
    """Report the groups that have no leader, a service in the wrong role, or no record, or have lost data."""
    yield from _check_room_for_records(facts)
    for group in _groups(facts):
        if problem := group.problem():
            yield problem
        if wrong := group.pods_in_wrong_role():
            message = f"the service of {join_names([pod.name for pod in wrong])} has the wrong role in {group.name}"
            yield Finding(RingCode.WRONG_ROLE, message, tuple(map(full_name, wrong)))
        if facts.cluster.is_recent(lost_at := group.record.data_lost_at, DATA_LOST_SECONDS):
            yield Finding(
                RingCode.DATA_LOST, f"{group.name} continued without its latest data at {format_epoch(lost_at)}"
            )
        elif facts.cluster.is_recent(found_at := group.record.unverified_at, DATA_LOST_SECONDS):
            message = f"at {format_epoch(found_at)}, the controller could not tell whether {group.name} had lost data"
            yield Finding(RingCode.DATA_NOT_VERIFIED, message)


def _check_room_for_records(facts: RingFacts) -> Iterator[Finding]:
    unrecorded = [group.name for group in _groups(facts) if group.leader and group.record is NO_RECORD]
    if unrecorded and len(to_text(read_records(facts.service))) > LEADER_RECORDS_LENGTH - MAX_RECORD_LENGTH:
        yield Finding(
            RingCode.TOO_MANY_GROUPS, f"the ring's Service has no room for the records of {join_names(unrecorded)}"
        )


def open_elections(facts: RingFacts) -> dict[str, str]:
    """Return the reported leaders, without the groups whose open election is expected or has a finding already."""
    explained = {
        group.name
        for group in _groups(facts)
        if group.problem()
        or group.changes_leader
        or group.has_failed_node
        or group.has_unreached_leader
        or facts.is_changing(group.pods)
    }
    return {name: leader for name, leader in (facts.health or RingHealth()).leaders.items() if name not in explained}


def health_without_false_leaders(facts: RingFacts) -> RingHealth | None:
    """Return the reported health, in which a group has no leader while clients cannot reach one."""
    if facts.health is None:
        return None
    leaderless = {group.name: "" for group in _groups(facts) if group.leader is None and group.problem()}
    return replace(facts.health, leaders={**facts.health.leaders, **leaderless})


def has_majority_on_one_node(pods: Iterable[RingPod]) -> bool:
    """Return whether `check_placement` needs the list of nodes."""
    groups: dict[object, list[RingPod]] = defaultdict(list)
    for pod in pods:
        if pod.has_leader_topology:
            groups[pod.ring, pod.service_group].append(pod)
    return any(map(majority_node, groups.values()))


def check_placement(facts: RingFacts) -> Iterator[Finding]:
    """Report the groups that have their majority on one node, if the cluster has the nodes to change that."""
    for group in _groups(facts):
        node = majority_node(group.active)
        if node is None or facts.partial or facts.failed_nodes or facts.is_changing(group.pods):
            continue
        needed, listed = 2 + len(group.active) % 2, facts.cluster.evidence.nodes
        has_nodes = bool(facts.cluster.used_nodes - {node}) if listed is None else len(listed | {node}) >= needed
        if has_nodes:
            crowded = sorted((pod for pod in group.active if pod.node == node), key=lambda pod: bool(pod.leader_label))
            message = f"{len(crowded)} of the {len(group.active)} pods of {group.name} are on node {node}"
            delete = command("kubectl delete pod {} -n {}", crowded[0].name, crowded[0].namespace)
            advice = (
                f"The group needs {needed} nodes to survive the failure of one. While all of its pods are Ready, move "
                f"a follower: {delete}. " + RingCode.MAJORITY_ON_ONE_NODE.advice
            )
            yield Finding(RingCode.MAJORITY_ON_ONE_NODE, message, tuple(map(full_name, crowded)), advice=advice)


def describe_copies(status: RingStatus) -> Iterator[tuple[str, str]]:
    """Yield each group that keeps data, with a text such as "in sync: redis-0 and redis-1; behind: redis-2"."""
    states = {pod.pod.uid: pod.state for pod in status.pods}
    unready = {pod.pod.uid for pod in status.pods if not pod.pod.ready}
    keeping_data = {pod.pod.service_group for pod in status.pods if not pod.pod.stateless}

    def describe(copy: Copy) -> str:
        name = copy.pod if copy.namespace == status.ring.namespace else f"{copy.namespace}/{copy.pod}"
        if copy.uid not in states:
            return f"volume {copy.claim}" if copy.claim else f"{name} (deleted)"
        if states[copy.uid] is PodState.NODE_LOST:
            return f"{name} (node lost)"
        return f"{name} (not Ready)" if copy.uid in unready else name

    def describe_all(label: str, copies: Sequence[Copy]) -> list[str]:
        return [f"{label}: {join_names(sorted(map(describe, copies)))}"] if copies else []

    for group, record in sorted(status.groups.items()):
        behind = [copy for copy in record.behind if copy.claim or copy.uid in states]
        if group in keeping_data and record.in_sync:
            label = _COPY_LABELS[status.replication[group]]
            yield group, "; ".join([*describe_all(label, record.in_sync), *describe_all("behind", behind)])
