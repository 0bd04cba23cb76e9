"""State the five rules that protect the data of a group whose leader the controller appoints.

Many services copy everything from their leader, so one wrong leader erases the data everywhere. `machine.py` asks these
functions before it acts. The fault checker (testbed/rings/faults) fails if any of them is removed.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

from webhook.annotations.context import DOCS_URL
from webhook.rings.leadership.group import Group, Member
from webhook.rings.leadership.in_sync import copy_of, keeps_data
from webhook.rings.leadership.record import Record
from webhook.runtime.findings import join_names

FAILURES_URL = f"{DOCS_URL}/leaders.md#failures"

_PROBE_SECONDS = 3.1
"""A Supervisor probes one member of its ring in this time (docs/notes/supervisor.md#membership)."""
_SUSPECT_PROBES = 3
"""It confirms a suspect as dead after this many probes, and then skips it."""
_NOTICE_PROBES = 2
"""Members usually suspect a silent leader within this many probes. They need at least one."""
_MAIN_LOOP_SECONDS = 1.0
_MAX_STEP_DOWN_SECONDS = 60.0
"""In a large ring, a leader needs minutes to notice that it is alone. Kubernetes has marked its pod by this time."""

_JOIN_SECONDS = 10.0
_HANDOVER_TIMEOUT_SECONDS = 8.0


@dataclass(frozen=True, slots=True)
class Notice:
    """A Warning Event about a group."""

    reason: str
    note: str


def only_a_member_with_the_data_leads(group: Group, record: Record, member: Member) -> bool:
    """Rule 1. Return whether a member may lead, as far as data is concerned. If none may, the group waits."""
    return not keeps_data(group, record) or copy_of(group, record.in_sync, member) is not None


def members_never_finish_an_election(member: Member, leader: Member | None) -> bool:
    """Rule 2. Return whether the election of a member must be held open, because it cannot follow this leader.

    Members elect at random. A member starts an election 9 s after it first suspects its leader, so the hold is sent
    when the suspicion begins.
    """
    return leader is None or not member.sees(leader)


def never_two_leaders(group: Group, record: Record, successor: Member) -> bool:
    """Rule 3, for the group. Return whether a member may be appointed, because no majority can run without it.

    One of two members is no majority, but neither is the other. That one leads once the first has been given up.
    """
    running = [
        m for m in group.members if (m.may_run or _may_have_restarted(group, m)) and not m.is_abandoned(group.now)
    ]
    apart = [m for m in running if not (m.supervisor and successor.sees(m)) and not _is_joining(group, record, m)]
    together = len([m for m in running if m.supervisor and successor.sees(m)])
    leader = group.running(record.leader)
    since = leader.unreachable_since if leader and leader in apart else None
    if since is not None and _known_to_leader(group, record, since, apart) < len(apart):
        return False
    return together > len(apart) or (together == len(apart) and all(m.is_lost(group.now) for m in apart if m.may_run))


def _may_have_restarted(group: Group, member: Member) -> bool:
    """Return whether a container that had ended is on an unreachable node, whose kubelet cannot report a restart."""
    return not member.pod.terminating_or_finished and member.pod.node in group.unreachable_nodes


def _is_joining(group: Group, record: Record, member: Member) -> bool:
    """Return whether a member is new and has not joined, so that it cannot be part of a majority elsewhere."""
    is_new = member.is_starting(group.now) and not member.pod.has_been_ready
    is_cut_off = member.supervisor is None and bool(member.member_id)
    return is_new and not is_cut_off and member is not group.running(record.leader)


def _known_to_leader(group: Group, record: Record, unreachable_since: float, apart: Sequence[Member]) -> int:
    """Count the members that an unreachable leader misses. It steps down only if they are at least half of its group.

    Containers that have started later do not count, because that leader has never heard of them. But a leader that is
    alone misses every member that was in sync.
    """
    earlier = {
        m.pod.uid for m in group.members if (m.pod.running_since or math.inf) < unreachable_since - _JOIN_SECONDS
    }
    in_sync = {copy.uid for copy in record.in_sync if len(apart) == 1 or group.running(copy)}
    return len((earlier | in_sync) - {member.pod.uid for member in apart})


def time_to_step_down(group: Group, leader: Member, reached_at: float, doubted_since: float | None) -> float:
    """Rule 3, for an unreachable leader. Return the seconds until it has noticed that it has no quorum.

    It probes all members of its ring in a random order, and steps down when it suspects half of its group. At worst, it
    first probes all others, and in a new order those of them that it has not confirmed as dead yet.

    The time counts from its last answer to the controller. But the members may have reached it for longer. If they
    still did in a later round, it counts at the earliest from shortly before they were seen to suspect it.
    """
    if leader.unreachable_since is None:
        return 0.0
    size = sum(member.may_run for member in group.members)
    others = max(0, group.ring_size - size) + (size + 1) // 2 - 1
    probes = 1 + others + min(others, _SUSPECT_PROBES) + 1
    seconds = min(probes * _PROBE_SECONDS + _MAIN_LOOP_SECONDS, _MAX_STEP_DOWN_SECONDS)
    since = leader.unreachable_since
    if reached_at > since:
        since = max(since, (doubted_since or group.now) - _NOTICE_PROBES * _PROBE_SECONDS)
    return max(0.0, since + seconds - group.now)


def leaders_to_step_down(group: Group, successor: Member) -> list[Member]:
    """Rule 3, for leaders that answer. Return those that must step down before a member is appointed."""
    return [member for member in group.reporting if member is not successor and member.claims_to_lead]


def never_take_what_cannot_be_given_back(group: Group, leader: Member, successor: Member) -> bool:
    """Rule 4. Return whether a handover may begin by removing the label, because it can also be completed."""
    deliverable = group.has_key and group.pods_confirmed and leader.sees(successor) and successor.sees(leader)
    return deliverable and successor.has_quorum


def label_must_return(overdue_seconds: float) -> bool:
    """Rule 4, for a handover that has begun. Return whether it has failed, because it is this much behind its plan."""
    return overdue_seconds > _HANDOVER_TIMEOUT_SECONDS


def nothing_is_lost_in_silence(group: Group, before: Record, after: Record) -> Notice | None:
    """Rule 5. Return the Warning for a group that continues without the copies that were in sync."""
    if after.data_lost_at == before.data_lost_at:
        return None
    places = [copy.describe() for copy in before.in_sync]
    lost = f" Its latest data was in {join_names(places)}." if places else ""
    if kept := [copy.describe() for copy in after.in_sync]:
        outcome = f"continues with the data of {join_names(kept)}, which may lack writes or be empty"
    else:
        outcome = "starts empty"
    note = f"{group.name} {outcome}.{lost} Check the data, and restore a backup if necessary."
    return Notice("DataLost", f"{note} See {FAILURES_URL}")
