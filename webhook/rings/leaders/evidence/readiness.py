"""Decide whether the Ready of a pod can be trusted to mean that it has the data of the current leader.

A status is always late: a probe has to fail, and the kubelet has to report that. Until then, a pod is still Ready with
an earlier leader, in an earlier role, or with a service that has crashed. `Readiness.trusts` is the answer for
the record, for the order of successors, and for a switchover.
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field

from webhook.rings.leaders import timings
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Record


@dataclass(frozen=True, slots=True)
class Readiness:
    """The recent events that the status of a group's pods may not reflect yet."""

    apart_at: Mapping[str, float] = field(default_factory=dict)
    """When members last did not follow the leader, by pod uid, while their status may be from that time."""
    role_repaired_at: float = 0.0
    """When a member was last given an interim leader."""

    def observing(self, group: Group, leader: Member | None) -> Readiness:
        """Add the members that are apart from the leader in this round, if only by a missed probe.

        A member is forgotten when its kubelet has reported it as not Ready, or after `timings.STALE_STATUS`.
        """
        apart_at = {}
        for member in group.members:
            pod, seen_at = member.pod, self.apart_at.get(member.pod.uid, -math.inf)
            may_be_ready = pod.ready or pod.node_lost
            follows = leader is not None and member.replicates(leader) and not leader.suspects(member)
            is_apart = member.supervisor is None or (member.report is not None and not follows)
            if is_apart and (may_be_ready or member.is_silent or member.claims_to_lead):
                apart_at[pod.uid] = group.now
            elif group.now - member.returned_at < timings.OLD_ROLE:  # It may have had another leader behind the cut.
                apart_at[pod.uid] = max(seen_at, member.returned_at)
            elif group.now - seen_at < (timings.STALE_STATUS if may_be_ready else timings.STATUS_DELAY):
                apart_at[pod.uid] = seen_at
        return Readiness(apart_at, self.role_repaired_at)

    def trusts(self, group: Group, record: Record, member: Member) -> bool:
        """Return whether a follower is Ready, and nothing shows that this status is out of date."""
        return (
            member.is_ready
            and member.pod.uid not in self.apart_at
            and group.now - self.role_repaired_at >= timings.READINESS  # A member may have led for a moment.
            and not _may_precede(member, member.crashed_at, group.now - timings.RECENT_CRASH)
            and not _has_unreported_restart(record, member)
        )

    def has_caught_up(self, group: Group, record: Record, member: Member) -> bool:
        """Return whether a follower is trusted, and would no longer be Ready if it had failed to reach a new leader.

        A switchover can wait for that. The record must not, because it would omit a copy meanwhile.
        """
        is_too_early = _may_precede(member, record.led_since, group.now - timings.READINESS)
        return self.trusts(group, record, member) and not is_too_early

    def has_joined_late(self, record: Record, member: Member) -> bool:
        """Return whether a member has missed the leader's appointment, and may not have copied that leader yet."""
        return self.apart_at.get(member.pod.uid, 0.0) > record.led_since + timings.STATUS_DELAY


def _may_precede(member: Member, event_at: float, reported_until: float) -> bool:
    """Return whether a member was Ready before an event that its kubelet may not have reported yet."""
    return member.ready_since <= event_at and event_at > reported_until


def _has_unreported_restart(record: Record, member: Member) -> bool:
    """Return whether another Supervisor answers in a container that Kubernetes still takes for the recorded one."""
    copies = (*record.in_sync, *record.behind)
    return any(status.shows_container_of(member.pod, copy) and not member.runs_container_of(copy) for copy in copies)


def has_passive_followers(group: Group, leader: Member) -> bool:
    """Return whether a follower has had the time to copy a Ready leader, and has never been Ready nevertheless."""
    for member in group.candidates:
        if member.replicates(leader) and not member.has_been_ready and not member.crashed_at:
            started_empty = abs(member.pod.created - group.data_created(leader)) <= timings.CREATED_TOGETHER
            waited = group.now - max(member.started_at, leader.ready_since)
            if waited >= (timings.EMPTY_COPY if started_empty else timings.FIRST_COPY):
                return True
    return False
