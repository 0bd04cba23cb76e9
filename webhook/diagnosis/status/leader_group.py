"""Describe one leader group, and find out why it has no leader or cannot replace the one that it has."""

from collections.abc import Iterator
from dataclasses import replace

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.diagnosis.formatting import format_epoch
from webhook.diagnosis.status.facts import RingFacts
from webhook.rings.core.pods import LEADS, RingPod, full_name
from webhook.rings.leaders.effects.waiting import describe_wait
from webhook.rings.leaders.record import NO_RECORD, Obstacle, Phase
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import RingHealth
from webhook.rings.reporting.outages import REPLACEMENT_SECONDS

_APPOINTMENT_SECONDS = 15.0
"""A new leader has its label within this time, and the controller has reported that its members agree."""


class LeaderGroup:
    """One leader group, as its pods and the controller's record show it.

    The methods that take `health` need the ring's report as `health.decide_health` has corrected it.
    """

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

    def problem(self, health: RingHealth | None) -> Finding | None:
        """Return why the group has no leader, or cannot replace the one that it has."""
        record = self.record
        if not self.active and self.facts.failed_nodes.isdisjoint(pod.node for pod in self.pods):
            return None
        if record.phase is Phase.WAITING:
            now = self.facts.cluster.evidence.now
            slow = self._failing_with(health, ProbeError.SLOW)
            wait = describe_wait(self.name, record, self.pods, self._reachable(health), now, slow=slow)
            is_blocked = self._has_blocked_pod(health) and record.obstacle is not Obstacle.LEADER_HANGS
            return replace(wait, advice=RingCode.CONTROLLER_BLOCKED.advice) if is_blocked else wait
        is_overdue = self._is_change_overdue(health)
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
        elif self.leader is None and self.running and self._expects_label(health):
            finding = self._finding(RingCode.NO_LEADER, f"no working pod of {self.name} has the leader label")
            is_planned = self.changes_leader
        else:
            return None
        is_expected = is_planned and not is_overdue
        return self._finding(RingCode.CHANGING, f"{self.name} is getting a leader") if is_expected else finding

    def _is_change_overdue(self, health: RingHealth | None) -> bool:
        """Return whether a change has taken longer than any planned one. The time without pods does not count."""
        since, now = self.record.changing_since, self.facts.cluster.evidence.now
        if not since or not self.running or not self._has_labels(health):
            return False
        return now - max(since, min(pod.created for pod in self.active)) >= REPLACEMENT_SECONDS

    def _has_labels(self, health: RingHealth | None) -> bool:
        """Return whether a pod of the group is to have the label, and not one of an edited workload or an outsider."""
        is_moving = any(pod.workload in self.facts.cluster.moving_workloads for pod in self.active)
        return not is_moving and not (health and health.external)

    def _finding(self, code: RingCode, message: str) -> Finding:
        return Finding(code, message, tuple(map(full_name, self.active)))

    def _expects_label(self, health: RingHealth | None) -> bool:
        """Return whether the controller labels this group, and the leader is among the pods that were read."""
        return not (health is None or self.facts.partial or health.external or ProbeError.TOKEN in health.unreachable)

    def has_unreached_leader(self, health: RingHealth) -> bool:
        """Return whether its leader is Ready, but the controller cannot query it, and so cannot report it."""
        return self.leader is not None and self.leader.ready and self.leader not in self._reachable(health)

    def _has_blocked_pod(self, health: RingHealth | None) -> bool:
        """Return whether the controller cannot connect to a pod on a working node, whose data may be intact."""
        return any(pod.has_been_ready for pod in self._failing_with(health, ProbeError.UNREACHABLE, ProbeError.CLOSED))

    def _failing_with(self, health: RingHealth | None, *errors: ProbeError) -> list[RingPod]:
        """Return the running pods whose last probe by the controller has had one of these results."""
        samples = (names for error, names in (health or RingHealth()).unreachable.items() if error in errors)
        failing = {name for names in samples for name in names.first}
        return [pod for pod in self.running if self.facts.name(pod) in failing]

    def _reachable(self, health: RingHealth | None) -> list[RingPod]:
        """Return the pods that answer the controller. Its report names only a few of those that do not."""
        health = health or RingHealth()
        errors = (names for error, names in health.unreachable.items() if error is not ProbeError.KEY)
        silent = {name for names in (health.stopped, health.refused_token, *errors) for name in names.first}
        return [pod for pod in self.running if self.facts.name(pod) not in silent]


def groups_of(facts: RingFacts) -> Iterator[LeaderGroup]:
    """Return the leader groups of a ring, in the order of their names."""
    return (LeaderGroup(facts, name) for name in sorted(facts.groups))
