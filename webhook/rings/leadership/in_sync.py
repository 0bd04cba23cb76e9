"""Keep track of which members have the data of a group. Kafka calls them the in-sync replicas.

The controller knows nothing about a service's replication, so it relies on readiness. A follower is in sync from the
time when it is Ready. It falls behind if it is not Ready or the leader does not reach it, *while the leader serves*.
So a follower that stops being Ready because the leader has failed stays in sync.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from webhook.rings.leadership import timings
from webhook.rings.leadership.group import Group, Member
from webhook.rings.leadership.record import MAX_COPIES, NO_RECORD, Copy, Followers, Phase, Record
from webhook.rings.leadership.terms import is_raised_by_members


def keeps_data(group: Group, record: Record) -> bool:
    """Return whether some members of a group have data that others lack."""
    return bool(record.in_sync) and not group.stateless and record.followers is not Followers.STANDBYS


def copy_of(group: Group, copies: Iterable[Copy], member: Member) -> Copy | None:
    """Return the one of these copies that a member has."""
    return next((copy for copy in copies if group.holder(copy) is member), None)


def claims_to_read(group: Group, record: Record) -> list[tuple[str, str]]:
    """Return the claims on whose creation or deletion a decision may depend. A quiet group needs none."""
    if record is NO_RECORD:
        return [(m.pod.namespace, v.claim) for m in group.members if (v := m.pod.data_volume) and v.claim]
    namespaces = {member.pod.namespace for member in group.members}  # Anyone who may change Services writes records.
    copies = [copy for copy in (*record.in_sync, *record.behind) if copy.claim and copy.namespace in namespaces]
    leader = group.running(record.leader)
    if record.phase is Phase.LEADING and leader and leader.supervisor and not group.forced:
        has_unready = record.followers is Followers.UNKNOWN and not all(m.pod.ready for m in group.members)
        # A new pod may have a new claim of the same name, and must not take over as if it were in sync.
        replaced = [copy for copy in copies if copy in record.in_sync and copy.uid not in group.by_uid]
        copies = replaced + [copy for copy in copies if has_unready and copy.uid == leader.pod.uid]
    else:
        copies = [copy for copy in copies if not ((member := group.by_uid.get(copy.uid)) and member.supervisor)]
    return [(copy.namespace, copy.claim) for copy in copies]


def first_record(group: Group) -> Record:
    """Return the record of a group that has none, or NO_RECORD while no member can have data that others lack."""
    elected = group.by_uid.get(group.votes.leader)
    leader = elected or next((m for m in group.members if m.pod.leader_label and m.may_run), None)
    if leader or (group.reporting and not group.followed and any(m.pod.has_been_ready for m in group.members)):
        return from_pods(group, leader)
    # A claim that is older than its pod has been used before, for example by a standalone pod or by a restore.
    used = [m for m in group.members if 0 < _data_created(group, m) < m.pod.created - timings.CREATED_TOGETHER]
    if 0 < len(used) < len(group.members) and not group.members_elect:
        return Record(in_sync=tuple(member.copy(group.now) for member in used[:MAX_COPIES]))
    return NO_RECORD


def from_pods(group: Group, leader: Member | None) -> Record:
    """Return the record of a group that has had a leader, maybe for a long time under an earlier version."""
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
    return not leader.pod.ready or group.now - leader.crashed_at < timings.RECENT_CRASH


def serves(leader: Member) -> bool:
    """Return whether clients can write to a leader."""
    return bool(leader.pod.leader_label) and leader.pod.ready


def without_crashed(group: Group, record: Record) -> Record:
    """Return the record after crashes. Data outside of a volume may have been in memory, so it no longer counts.

    If no other copy is in sync, the record stays as it is, so that `with_next_best_copies` reports the loss.
    """
    crashed = [copy for copy in record.in_sync if _may_be_empty(group, copy)]
    return _move_behind(record, crashed, since=0) if len(crashed) < len(record.in_sync) else record


def after_unnoticed_crash(group: Group, record: Record, leader: Member) -> Record:
    """Return the record of a group whose leader has crashed, and has led again before the controller could act."""
    if leader.pod.data_volume is None and keeps_data(group, record):
        record = only(group, record, leader)
    return replace(record, leader=leader.copy(group.now, record.epoch))


def with_epochs(group: Group, record: Record, apart_at: Mapping[str, float]) -> Record:
    """Return the record in which the copies whose members have followed the last leader have its epoch.

    A member that has lost that leader is one term ahead of it, until the controller holds its election. One that has
    joined the leader late may not have copied it yet, so it counts only once its status is current.
    """

    def has_followed(copy: Copy) -> bool:
        member = group.running(copy)
        if copy.epoch == record.epoch or member is None or member.election is None or record.leader is None:
            return False
        if apart_at.get(copy.uid, 0.0) > record.led_since + timings.STATUS_DELAY:
            return False
        has_lost_it = record.phase is Phase.LEADING and member.election.term == record.term + 1
        return (member.election.leader == record.leader.member_id or has_lost_it) and member.adoption is None

    in_sync = tuple(replace(copy, epoch=record.epoch) if has_followed(copy) else copy for copy in record.in_sync)
    return record if in_sync == record.in_sync else replace(record, in_sync=in_sync)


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
    holders = {copy: holder for copy in record.in_sync if (holder := group.holder(copy))}
    trusted = {each.member_id for each in (record.leader, former, *holders, *holders.values()) if each}
    trusted -= {m.member_id for m in holders.values() if m is not former and _has_won_too_early(group, record, m)}
    copies = [copy for copy, holder in holders.items() if _follows_own_choice(group, record, holder, trusted)]
    if copies and not any(is_intact(group, copy) for copy in record.in_sync if copy not in copies):
        return _after_loss(group, record, (), ())
    record = _move_behind(record, copies, since=0)
    return _after_loss(group, record, record.in_sync, record.behind) if _had_last_write(record, copies) else record


def _has_won_too_early(group: Group, record: Record, member: Member) -> bool:
    """Return whether a member of a synchronous group claims to lead, although the recorded leader is ahead of it."""
    leader = group.running(record.leader)
    if not record.synchronous or not member.claims_to_lead or leader is None:
        return False
    return bool(member.position and leader.position and member.position.value < leader.position.value)


def _follows_own_choice(group: Group, record: Record, member: Member, trusted: Collection[str]) -> bool:
    """Return whether a member follows a pod that the members have elected, other than the `trusted` ones.

    The winner may no longer answer, or may be held by now. The term then shows that no controller has appointed it.
    """
    election = member.election
    if election is None or election.leader in (None, *trusted) or group.is_outsider(election.candidate, member):
        return False
    winner = group.by_id.get(election.candidate)
    is_own_term = election.term > record.term and is_raised_by_members(election.term)
    return is_own_term or (winner is not None and winner.claims_to_lead)


def with_next_best_copies(group: Group, record: Record) -> Record:
    """Return the record with which a group continues. If all copies in sync are gone, the most recent others count.

    Then comes a container whose service has crashed, because the service may have saved its data there. The last
    resort is a member that has become Ready too late for the record.
    """
    if not keeps_data(group, record) or not group.candidates or any(is_intact(group, c) for c in record.in_sync):
        return record
    older = [copy for copy in record.behind if is_intact(group, copy)]
    newest = tuple(copy for copy in older if copy.epoch == older[0].epoch and copy.since >= older[0].since - 1)
    in_sync = newest or _current_copies(group, record.in_sync) or _current_copies(group, record.behind)
    in_sync = in_sync or tuple(member.copy(group.now) for member in group.candidates if member.pod.ready)[:MAX_COPIES]
    holders = {group.holder(copy) for copy in in_sync} - {None}
    others = _move_behind(record, [copy for copy in record.in_sync if group.may_return(copy)], since=0).behind
    behind = tuple(copy for copy in others if copy not in newest and group.holder(copy) not in holders)
    return _after_loss(group, record, in_sync, behind)


def without_last_writes(group: Group, record: Record) -> Record:
    """Return the record of a synchronous group whose last write may have ended with its leader and one follower."""
    gone = [copy for copy in record.in_sync if not is_intact(group, copy)]
    if not _had_last_write(record, gone):
        return record
    return _after_loss(group, record, tuple(copy for copy in record.in_sync if copy not in gone), record.behind)


def _had_last_write(record: Record, copies: Sequence[Copy]) -> bool:
    """Return whether these copies include the leader and a follower of a synchronous group."""
    return record.synchronous and len(copies) > 1 and any(copy.has_place_of(record.leader) for copy in copies)


def _after_loss(group: Group, record: Record, in_sync: tuple[Copy, ...], behind: tuple[Copy, ...]) -> Record:
    return replace(record, in_sync=in_sync, behind=behind, min_position=0, data_lost_at=group.now // 1)


def _current_copies(group: Group, copies: Iterable[Copy]) -> tuple[Copy, ...]:
    """Return what the members that had these copies have now."""
    holders = (group.holder(copy) for copy in copies if group.may_return(copy))
    return tuple(member.copy(group.now) for member in holders if member)


def with_member(group: Group, record: Record, member: Member) -> Record:
    """Return the record with a member that has the data, although the record does not name it."""
    behind = tuple(copy for copy in record.behind if group.holder(copy) is not member)
    in_sync = (*record.in_sync[: MAX_COPIES - 1], member.copy(group.now, record.epoch))
    return replace(record, in_sync=in_sync, behind=behind)


def only(group: Group, record: Record, member: Member) -> Record:
    """Return the record of a group in which a member leads although it is not in sync."""
    behind = tuple(copy for copy in record.behind if group.holder(copy) is not member)
    return _after_loss(group, record, (member.copy(group.now, record.epoch),), behind)


def stale_readiness(group: Group, leader: Member | None, before: Mapping[str, float]) -> dict[str, float]:
    """Return when members were last seen apart from the leader, by uid, while their status may be from that time.

    That ends when the kubelet has reported a pod as not Ready, or has had the time to. `before` is the last result.
    """
    result = {}
    for member in group.members:
        pod, seen_at = member.pod, before.get(member.pod.uid, -math.inf)
        is_silent = member.unreachable_since is not None and bool(member.member_id)
        follows = leader is not None and _follows(member, leader) and not leader.suspects(member)
        is_apart = member.supervisor is None or (member.report is not None and not follows)
        if is_apart and (pod.ready or pod.node_lost or is_silent or member.claims_to_lead):
            result[pod.uid] = group.now
        elif group.now - member.returned_at < timings.OLD_ROLE:  # It may have had another leader behind the cut.
            result[pod.uid] = max(seen_at, member.returned_at)
        elif group.now - seen_at < (timings.STALE_STATUS if pod.ready or pod.node_lost else timings.STATUS_DELAY):
            result[pod.uid] = seen_at
    return result


def with_ready_members(group: Group, record: Record, leader: Member, stale: Collection[str]) -> Record:
    """Return the record with the leader and the followers that are Ready. The leader must not have crashed."""
    ready = [m for m in group.candidates if m is not leader and m.pod.ready and m.pod.uid not in stale]
    # Kubernetes may report a follower as Ready before its leader.
    for member in (leader, *ready) if leader.pod.ready or ready else ():
        recorded = _last_copy_of(group, record.in_sync, member)
        is_current = recorded and member.runs_container_of(recorded) and not member.has_crashed_since(recorded)
        if is_current or (recorded and not member.pod.ready):
            continue
        earlier = recorded or _last_copy_of(group, record.behind, member)
        is_full = len(record.in_sync) >= MAX_COPIES
        if member is leader or not (is_full or _has_stale_status(group, member, earlier)):
            in_sync, behind = (
                tuple(c for c in copies if c is not earlier) for copies in (record.in_sync, record.behind)
            )
            record = with_member(group, replace(record, in_sync=in_sync, behind=behind), member)
    followers = _kind_of_followers(group, record, leader)
    return record if followers is record.followers else replace(record, followers=followers)


def _last_copy_of(group: Group, copies: Sequence[Copy], member: Member) -> Copy | None:
    """Return the copy that a member has, or else one that nobody has, and that was in its pod or on its claim."""
    orphans = (copy for copy in copies if group.holder(copy) is None and copy.has_place_of(member.copy(group.now)))
    return copy_of(group, copies, member) or next(orphans, None)


def _kind_of_followers(group: Group, record: Record, leader: Member) -> Followers:
    if len(record.in_sync) > 1 and any(member.pod.ready and member is not leader for member in group.candidates):
        return Followers.REPLICAS if leader.pod.ready else record.followers
    is_standby = record.followers is Followers.UNKNOWN and _has_standbys(group, leader)
    return Followers.STANDBYS if is_standby else record.followers


def has_unrecorded_followers(group: Group, record: Record) -> bool:
    """Return whether a Ready member answers that the record could name, and does not."""
    recorded = {group.running(copy) for copy in record.in_sync}
    ready = (m for m in group.members if m.pod.ready and m.pod.live and m.supervisor and m not in recorded)
    return len(record.in_sync) < MAX_COPIES and any(ready)


def _follows(member: Member, leader: Member) -> bool:
    return member.follows(leader) and member.sees(leader) and not member.misses(leader)


def _has_stale_status(group: Group, member: Member, earlier: Copy | None) -> bool:
    """Return whether a pod may be Ready only because Kubernetes has not noticed a crash or a restart."""
    if member.crashed_at >= (member.pod.ready_since or 0.0) and group.now - member.crashed_at < timings.RECENT_CRASH:
        return True
    if earlier is None or (member.pod.uid, member.pod.running_since) != (earlier.uid, earlier.started_at):
        return False
    return not member.runs_container_of(earlier)  # Another Supervisor answers, so the container has restarted.


def _has_standbys(group: Group, leader: Member) -> bool:
    """Return whether a follower has had the time to copy the data, and is not Ready nevertheless."""
    if not leader.pod.ready:
        return False
    for member in group.candidates:
        if _follows(member, leader) and not member.pod.has_been_ready and not member.crashed_at:
            started_empty = abs(member.pod.created - _data_created(group, leader)) <= timings.CREATED_TOGETHER
            waited = group.now - max(member.pod.running_since or 0.0, leader.pod.ready_since or 0.0)
            if waited >= (timings.EMPTY_COPY if started_empty else timings.FIRST_COPY):
                return True
    return False


def _data_created(group: Group, member: Member) -> float:
    """Return the earliest time at which a member can have had data."""
    pod = member.pod
    if pod.data_volume and pod.data_volume.claim:
        return group.claims_created.get((pod.namespace, pod.data_volume.claim)) or 0.0
    return pod.created


def lagging(group: Group, record: Record, leader: Member, before: Mapping[str, float]) -> dict[str, float]:
    """Return since when each copy in sync has missed writes, by pod uid. `before` is the result of the last round.

    A copy begins to miss writes only while the leader serves. A pause of the leader does not make up for them.
    """
    result = {}
    for copy in record.in_sync:
        member = group.holder(copy)
        if member is leader or not (serves(leader) or copy.uid in before):
            continue
        if member is None or member is not group.running(copy) or member.has_wrong_role:
            # A synchronous group waits until the leader's position includes the writes that only this copy had.
            result[copy.uid] = before.get(copy.uid, group.now) if record.synchronous else -math.inf
        elif not member.pod.ready or not _is_reached(member, leader):
            result[copy.uid] = before.get(copy.uid, min(group.now, member.unreachable_since or group.now))
    return result


def _is_reached(member: Member, leader: Member) -> bool:
    """Return whether a leader reaches a member. If its restarted Supervisor cannot say, the last probe counts."""
    return member.supervisor is not None if leader.health_of(member) is None else leader.reaches(member)


def without_lagging(group: Group, record: Record, leader: Member, since: Mapping[str, float]) -> Record:
    """Return the record without the copies that have missed writes for too long."""
    if not serves(leader) or not copy_of(group, record.in_sync, leader):
        return record
    copies = [copy for copy in record.in_sync if copy.uid in since]
    answering = [copy for copy in copies if (member := group.running(copy)) and member.supervisor]
    size, limits = sum(member.may_run for member in group.members), dict.fromkeys(copies, timings.LAG)
    if leader.report and group.is_isolated(leader) and group.has_majority_of_followers:
        limits |= dict.fromkeys(answering, math.inf)  # One of them is about to replace the leader.
    elif 2 * len(answering) > size:
        limits |= dict.fromkeys(answering, timings.ISOLATION)  # The leader may be cut off from them.
    overdue = [copy for copy in copies if group.now - since[copy.uid] >= limits[copy]]
    # With a later time, a copy on a deleted claim would pass for one on a new claim of the same name.
    gone = [copy for copy in overdue if not group.may_return(copy)]
    record = replace(record, in_sync=tuple(copy for copy in record.in_sync if copy not in gone)) if gone else record
    record = _move_behind(record, [copy for copy in overdue if copy not in gone], since=group.now // 1)
    behind = tuple(copy for copy in record.behind if group.may_return(copy))
    return record if behind == record.behind else replace(record, behind=behind)


def _move_behind(record: Record, copies: Sequence[Copy], *, since: float) -> Record:
    """Return a record in which these copies are behind. Without a time, one that has no claim comes last."""
    if not copies:
        return record
    moved = (replace(c, since=since) if since else c if c.claim else replace(c, since=0, epoch=0) for c in copies)
    behind = sorted([*moved, *record.behind], key=lambda copy: (-copy.epoch, -copy.since))[:MAX_COPIES]
    return replace(record, in_sync=tuple(c for c in record.in_sync if c not in copies), behind=tuple(behind))
