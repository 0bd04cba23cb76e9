"""Decide whether the Ready of a pod can be trusted to mean that it has the data of the current leader.

A status is always late: a probe has to fail, and the kubelet has to report that. Until then, a pod is still Ready with
an earlier leader, in an earlier role, or with a service that has crashed.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, field

from webhook.rings.leadership import timings
from webhook.rings.leadership.evidence import status
from webhook.rings.leadership.evidence.group import Group
from webhook.rings.leadership.evidence.member import Member
from webhook.rings.leadership.record import Copy, Record


@dataclass(frozen=True, slots=True)
class Readiness:
    """The recent events that the status of a group's pods may not reflect yet."""

    apart_at: Mapping[str, float] = field(default_factory=dict)
    """When members last did not follow the leader, by pod uid, while their status may be from that time."""
    role_repaired_at: float = 0.0
    """When a member was last given an interim leader."""

    def observing(self, group: Group, leader: Member | None) -> Readiness:
        """Add the members that are apart from the leader in this round, if only by a missed probe.

        A member is forgotten when its kubelet has reported it as not Ready, or has had the time to.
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

    def is_current(self, member: Member) -> bool:
        """Return whether a member is Ready, and has not been apart from its leader lately."""
        return member.is_ready and member.pod.uid not in self.apart_at

    def has_joined_late(self, record: Record, member: Member) -> bool:
        """Return whether a member has missed the leader's appointment, and may not have copied that leader yet."""
        return self.apart_at.get(member.pod.uid, 0.0) > record.led_since + timings.STATUS_DELAY

    def follows_repair(self, now: float) -> bool:
        """Return whether a member may be Ready because it has led for a moment."""
        return now - self.role_repaired_at < timings.READINESS


def has_stale_status(group: Group, member: Member, earlier: Copy | None) -> bool:
    """Return whether a pod may be Ready only because Kubernetes has not noticed a crash or a restart."""
    if member.crashed_at >= member.ready_since and group.now - member.crashed_at < timings.RECENT_CRASH:
        return True
    return (
        earlier is not None and status.shows_container_of(member.pod, earlier) and not member.runs_container_of(earlier)
    )


def has_caught_up(group: Group, record: Record, member: Member) -> bool:
    """Return whether a member is Ready with this leader. After a change, its status may be from the time before."""
    is_new_status = member.ready_since > record.led_since
    return member.is_ready and (is_new_status or group.now - record.led_since >= timings.READINESS)


def has_standbys(group: Group, leader: Member) -> bool:
    """Return whether a follower has had the time to copy a Ready leader, and has never been Ready nevertheless."""
    for member in group.candidates:
        if member.replicates(leader) and not member.has_been_ready and not member.crashed_at:
            started_empty = abs(member.pod.created - group.data_created(leader)) <= timings.CREATED_TOGETHER
            waited = group.now - max(member.started_at, leader.ready_since)
            if waited >= (timings.EMPTY_COPY if started_empty else timings.FIRST_COPY):
                return True
    return False
