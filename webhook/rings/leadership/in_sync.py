"""Keep track of which members have the data of a group. Kafka calls them the in-sync replicas.

The controller knows nothing about a service's replication, so it relies on readiness. A follower is in sync from the
time when it is Ready. It falls behind if it is unreachable or not Ready *while the leader serves*. So a follower that
stops being Ready because the leader has failed stays in sync.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from webhook.rings.leadership.group import Group, Member
from webhook.rings.leadership.record import MAX_COPIES, Copy, Followers, Record

LAG_SECONDS = 5.0
"""A follower falls behind after this time. Kubernetes may report it as not Ready before the leader that has failed."""

_MAJORITY_LAG_SECONDS = 12.0
"""If most members stop being Ready at once, the leader may be cut off from them. They suspect it within this time."""

_STALE_STATUS_SECONDS = 15.0
"""A pod that was cut off, or that led, stays Ready until its probe has failed and its kubelet has reported that."""

_SKEW_SECONDS = 2.0

_RECENT_CRASH_SECONDS = 30.0

_FIRST_COPY_SECONDS, _EMPTY_COPY_SECONDS = 600.0, 20.0
"""Followers that are not Ready after this time are standbys. The second time applies if the leader started empty."""
_TOGETHER_SECONDS = 10.0


def keeps_data(group: Group, record: Record) -> bool:
    """Return whether some members of a group have data that others lack."""
    return bool(record.in_sync) and not group.stateless and record.followers is not Followers.STANDBYS


def copy_of(group: Group, copies: Iterable[Copy], member: Member) -> Copy | None:
    """Return the one of these copies that a member has."""
    return next((copy for copy in copies if group.holder(copy) is member), None)


def from_pods(group: Group, leader: Member | None) -> Record:
    """Return the first record of a group, which may have run for a long time under an earlier version."""
    running = [member for member in group.members if member.may_run]
    ready = [m for m in running if m.pod.ready] or [m for m in running if m.pod.has_been_ready]
    if leader and ready:
        ready = [leader, *(member for member in ready if member is not leader)]
    copies = tuple(member.copy(group.now) for member in ready[:MAX_COPIES])
    followers = Followers.REPLICAS if sum(member.pod.ready for member in running) > 1 else Followers.UNKNOWN
    return Record(leader=leader.copy(group.now) if leader else None, in_sync=copies, followers=followers)


def has_crashed(group: Group, record: Record, leader: Member) -> bool:
    """Return whether the leader's service has crashed, and the followers may not have copied it since."""
    if record.leader is None or not leader.has_crashed_since(record.leader):
        return False
    return not leader.pod.ready or group.now - leader.crashed_at < _RECENT_CRASH_SECONDS


def serves(leader: Member) -> bool:
    """Return whether clients can write to a leader."""
    return leader.report is not None and bool(leader.pod.leader_label) and leader.pod.ready


def without_crashed(group: Group, record: Record) -> Record:
    """Return the record after crashes. Data outside of a volume may have been in memory, so it no longer counts.

    If no other copy is in sync, the record stays as it is, so that `with_next_best_copies` reports the loss.
    """
    crashed = [copy for copy in record.in_sync if _may_be_empty(group, copy)]
    return _move_behind(record, crashed, since=0) if len(crashed) < len(record.in_sync) else record


def is_intact(group: Group, copy: Copy) -> bool:
    """Return whether a copy may still have what it had when it was recorded."""
    return group.may_return(copy) and not _may_be_empty(group, copy)


def _may_be_empty(group: Group, copy: Copy) -> bool:
    member = group.by_uid.get(copy.uid)
    return not copy.on_volume and member is not None and member.has_crashed_since(copy)


def without_overwritten(group: Group, record: Record, former: Member | None) -> Record:
    """Return the record without the members that have elected a leader that lacks the data, and may have copied it.

    If those are all that it has, the data counts as lost. Members may still report a `former` leader.
    """
    expected = group.running(record.leader), former
    usurpers = [m for m in group.reporting if m.claims_to_lead and m not in expected]
    usurpers = [member for member in usurpers if not copy_of(group, record.in_sync, member)]
    holders = ((copy, group.holder(copy)) for copy in record.in_sync if usurpers)
    copies = [copy for copy, holder in holders if holder and any(map(holder.follows, usurpers))]
    if copies and not any(is_intact(group, copy) for copy in record.in_sync if copy not in copies):
        return replace(record, in_sync=(), behind=(), data_lost_at=group.now // 1)
    return _move_behind(record, copies, since=0)


def without_unreachable(group: Group, record: Record, leader: Member) -> Record:
    """Return the record of a leader that gets a quorum without the unreachable members.

    It no longer misses them, so it would not step down for one of them.
    """
    if not copy_of(group, record.in_sync, leader):
        return record
    copies = [c for c in record.in_sync if (member := group.running(c)) and member.unreachable_since is not None]
    return _move_behind(record, copies, since=group.now // 1)


def with_next_best_copies(group: Group, record: Record) -> Record:
    """Return the record with which a group continues. If all copies in sync are gone, the most recent others count.

    The last resort is a container whose service has crashed, because the service may have saved its data there.
    """
    if not keeps_data(group, record) or not group.candidates or any(is_intact(group, c) for c in record.in_sync):
        return record
    older = [copy for copy in record.behind if is_intact(group, copy)]
    newest = tuple(copy for copy in older if copy.since >= older[0].since - 1)
    in_sync = newest or _current_copies(group, record.in_sync) or _current_copies(group, record.behind)
    holders = {group.holder(copy) for copy in in_sync} - {None}
    behind = tuple(
        c for c in record.behind if group.may_return(c) and c not in newest and group.holder(c) not in holders
    )
    return replace(record, in_sync=in_sync, behind=behind, data_lost_at=group.now // 1)


def _current_copies(group: Group, copies: Iterable[Copy]) -> tuple[Copy, ...]:
    """Return what the members that had these copies have now."""
    holders = (group.holder(copy) for copy in copies if group.may_return(copy))
    return tuple(member.copy(group.now) for member in holders if member)


def with_member(group: Group, record: Record, member: Member) -> Record:
    """Return the record with a Ready member of a group that has more of them than the record can name."""
    return replace(record, in_sync=(*record.in_sync[: MAX_COPIES - 1], member.copy(group.now)))


def only(group: Group, record: Record, member: Member) -> Record:
    """Return the record of a group in which a member leads although it is not in sync."""
    behind = tuple(copy for copy in record.behind if group.holder(copy) is not member)
    return replace(record, in_sync=(member.copy(group.now),), behind=behind, data_lost_at=group.now // 1)


def returning(group: Group, record: Record, leader: Member, before: Mapping[str, float]) -> dict[str, float]:
    """Return since when each member that is behind has followed the leader, by uid. `before` is the last result."""
    behind = (member for copy in record.behind if (member := group.running(copy)) and member.supervisor)
    following = (m for m in behind if _follows(m, leader) or (m.report is None and m.pod.uid in before))
    return {member.pod.uid: before.get(member.pod.uid, group.now) for member in following}


def with_ready_members(group: Group, record: Record, leader: Member, following_since: Mapping[str, float]) -> Record:
    """Return the record with the leader and the followers that are Ready. The leader must not have crashed."""
    in_sync, behind, followers = list(record.in_sync), record.behind, record.followers
    ready = [m for m in group.candidates if m is not leader and m.pod.ready and _follows(m, leader)]
    # Kubernetes may report a follower as Ready before its leader.
    for member in (leader, *ready) if leader.pod.ready or ready else ():
        recorded = copy_of(group, in_sync, member)
        is_current = recorded and member.runs_container_of(recorded) and not member.has_crashed_since(recorded)
        if is_current or (recorded and not member.pod.ready):
            continue
        earlier = (
            recorded or copy_of(group, behind, member) or next((c for c in behind if c.uid == member.pod.uid), None)
        )
        if member is not leader and (
            len(in_sync) >= MAX_COPIES or _has_stale_status(group, member, earlier, following_since)
        ):
            continue
        in_sync = [*[copy for copy in in_sync if copy is not recorded][: MAX_COPIES - 1], member.copy(group.now)]
        behind = tuple(copy for copy in behind if copy is not earlier)
    if len(in_sync) > 1 and any(member.pod.ready and member is not leader for member in group.candidates):
        followers = Followers.REPLICAS if leader.pod.ready else followers
    elif followers is Followers.UNKNOWN and _has_standbys(group, leader):
        followers = Followers.STANDBYS
    if (tuple(in_sync), followers) == (record.in_sync, record.followers):
        return record
    return replace(record, in_sync=tuple(in_sync), behind=behind, followers=followers)


def has_unrecorded_followers(group: Group, record: Record) -> bool:
    """Return whether a Ready member answers that the record could name, and does not."""
    recorded = {group.running(copy) for copy in record.in_sync}
    ready = (m for m in group.members if m.pod.ready and m.pod.live and m.supervisor and m not in recorded)
    return len(record.in_sync) < MAX_COPIES and any(ready)


def _follows(member: Member, leader: Member) -> bool:
    return member.follows(leader) and member.sees(leader)


def _has_stale_status(group: Group, member: Member, earlier: Copy | None, following_since: Mapping[str, float]) -> bool:
    """Return whether a pod may be Ready only because Kubernetes has not noticed what has happened to it."""
    ready_since = member.pod.ready_since or 0.0
    if member.crashed_at >= ready_since and group.now - member.crashed_at < _RECENT_CRASH_SECONDS:
        return True
    if earlier is None or (member.pod.uid, member.pod.running_since) != (earlier.uid, earlier.started_at):
        return False
    if not member.runs_container_of(earlier):
        return True  # Another Supervisor answers, so the container has restarted.
    since = following_since.get(member.pod.uid, group.now)
    return ready_since < max(since - _SKEW_SECONDS, earlier.since) and group.now - since < _STALE_STATUS_SECONDS


def _has_standbys(group: Group, leader: Member) -> bool:
    """Return whether a follower has had the time to copy the data, and is not Ready nevertheless."""
    if not leader.pod.ready:
        return False
    for member in group.candidates:
        if _follows(member, leader) and not member.pod.has_been_ready and not member.crashed_at:
            started_empty = abs(member.pod.created - _data_created(group, leader)) <= _TOGETHER_SECONDS
            waited = group.now - max(member.pod.running_since or 0.0, leader.pod.ready_since or 0.0)
            if waited >= (_EMPTY_COPY_SECONDS if started_empty else _FIRST_COPY_SECONDS):
                return True
    return False


def _data_created(group: Group, member: Member) -> float:
    """Return the earliest time at which a member can have had data."""
    pod = member.pod
    if pod.data_volume and pod.data_volume.claim:
        return group.claims_created.get((pod.namespace, pod.data_volume.claim)) or 0.0
    return pod.created


def lagging(group: Group, record: Record, leader: Member, before: Mapping[Copy, float]) -> dict[Copy, float]:
    """Return since when each copy in sync has missed writes. `before` is the result of the last round."""
    if leader.report is None:
        return dict(before)  # One lost probe must not restart the times.
    if not serves(leader):
        return {}
    result = {}
    for copy in record.in_sync:
        member = group.holder(copy)
        if member is None or not member.may_run or not member.runs_container_of(copy):
            result[copy] = before.get(copy, group.now) - (0 if member is leader else LAG_SECONDS)
        elif not member.pod.ready or not member.supervisor or not leader.reaches(member):
            result[copy] = before.get(copy, min(group.now, member.unreachable_since or group.now))
    return {copy: since for copy, since in result.items() if group.holder(copy) is not leader}


def without_lagging(group: Group, record: Record, leader: Member, since: Mapping[Copy, float]) -> Record:
    """Return the record without the copies that have missed writes for too long."""
    if not serves(leader) or not copy_of(group, record.in_sync, leader):
        return record
    deadlines = {copy: time + LAG_SECONDS for copy, time in since.items()}
    answering = [copy for copy in since if (member := group.running(copy)) and member.supervisor]
    size = sum(member.may_run for member in group.members)
    if group.is_isolated(leader) and 2 * (len(group.reporting) - 1) > size:
        deadlines |= dict.fromkeys(answering, math.inf)  # One of them is about to replace the leader.
    elif 2 * len(answering) > size:
        deadlines |= {copy: since[copy] + _MAJORITY_LAG_SECONDS for copy in answering}
    record = _move_behind(record, [copy for copy in since if group.now >= deadlines[copy]], since=group.now // 1)
    behind = tuple(copy for copy in record.behind if group.may_return(copy))
    return record if behind == record.behind else replace(record, behind=behind)


def _move_behind(record: Record, copies: Sequence[Copy], *, since: float) -> Record:
    """Return a record in which these copies are behind. A copy whose data is in doubt has the time 0."""
    if not copies:
        return record
    moved = (replace(copy, since=since or (copy.since if copy.claim else 0)) for copy in copies)
    behind = sorted([*moved, *record.behind], key=lambda copy: -copy.since)[:MAX_COPIES]
    return replace(record, in_sync=tuple(c for c in record.in_sync if c not in copies), behind=tuple(behind))
