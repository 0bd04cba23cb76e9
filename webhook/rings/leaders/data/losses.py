"""Correct the record of a group after an event that may have erased data (rule 5 in `rules.py`)."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

from webhook.rings.leaders import timings
from webhook.rings.leaders.data import order, replication
from webhook.rings.leaders.data.in_sync import (
    copy_of,
    current_copies,
    is_intact,
    keeps_data,
    may_be_empty,
    with_member,
    without,
)
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import MAX_COPIES, Copy, Record
from webhook.rings.leaders.terms import is_raised_by_members


def without_crashed(group: Group, record: Record) -> Record:
    """Return the record after crashes. Data outside of a volume may have been in memory, so it no longer counts.

    If no other copy is in sync, the record stays as it is, so that `with_next_best_copies` reports the loss.
    """
    crashed = [copy for copy in record.in_sync if may_be_empty(group, copy)]
    return _distrusting(record, crashed) if 0 < len(crashed) < len(record.in_sync) else record


def after_unnoticed_crash(group: Group, record: Record, leader: Member) -> Record:
    """Return the record of a group whose leader has crashed, and has led again before the controller could act."""
    if leader.pod.data_volume is None and keeps_data(group, record):
        record = only(group, record, leader)
    return replace(record, leader=leader.copy(group.now, record.epoch))


def without_overwritten(group: Group, record: Record, former: Member | None) -> Record:
    """Return the record without the members that have elected a leader that lacks the data, and may have copied it.

    If those are all that it has, the data counts as lost. Members may still report a `former` leader.
    """
    if record.leader and group.followed == {record.leader.member_id}:
        return record
    kind = replication.of(record)
    holders = {copy: holder for copy in record.in_sync if (holder := group.holder(copy))}
    trusted = {each.member_id for each in (record.leader, former, *holders, *holders.values()) if each}
    trusted -= {m.member_id for m in holders.values() if m is not former and kind.has_won_too_early(group, record, m)}
    copies = [copy for copy, holder in holders.items() if _follows_own_choice(group, record, holder, trusted)]
    if not copies:
        return record
    if not any(is_intact(group, copy) for copy in without(record.in_sync, copies)):
        return _after_loss(group, record, (), ())
    record = _distrusting(record, copies)
    return _after_loss(group, record, record.in_sync, record.behind) if kind.had_last_write(record, copies) else record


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


def after_unappointed_leader(group: Group, record: Record, leader: Member) -> Record:
    """Return the record after a member has led by itself. It notes a loss if the others have copied older data."""
    return replace(record, data_lost_at=group.now // 1) if _has_older_data(group, record, leader) else record


def _has_older_data(group: Group, record: Record, member: Member) -> bool:
    """Return whether a member has no copy, or only what it had saved while another container had a complete one."""
    own = copy_of(group, record.in_sync, member)
    if own is None:
        return keeps_data(group, record)
    if record.synchronous or member.has_suitability_hook or not member.has_restarted_since(own):
        return False
    running = ((copy, group.running(copy)) for copy in record.in_sync)
    return keeps_data(group, record) and any(other and not other.has_crashed_since(copy) for copy, other in running)


def after_restart_of_leader(group: Group, record: Record) -> Record:
    """Return the record of a group whose leader's pod may have led again in another container, without an appointment.

    With saved state it is the same member, and leads at once (testbed/supervisor.md#saved-state). A new member can win
    with its own vote before it is held. Either way, a hold does not keep the followers from copying from its address.
    A new member that is Ready and follows another has left no trace of whether it has led before.
    """
    last = record.leader
    member = group.by_uid.get(last.uid) if last else None
    if last is None or member is None or member is group.running(last):
        return record
    if member.claims_to_lead or (member.supervisor is not None and member.member_id == last.member_id):
        return after_unappointed_leader(group, record, member)
    may_have_led = member.is_ready and not status.shows_container_of(member.pod, last)
    is_unverified = may_have_led and _has_older_data(group, record, member)
    return replace(record, unverified_at=group.now // 1) if is_unverified else record


def after_missed_appointment(group: Group, record: Record) -> Record:
    """Return the record of a group in which no member has heard of the last appointment, as after a controller's death.

    Its services still copy from the address of the former leader. So a member that has restarted with its saved state,
    and has been Ready since, has led or has followed one that did.

    For example, the container of the leader redis-0 is killed. The controller records redis-1 as the leader, and dies
    before it has told the members. redis-0 restarts with its saved state and older data, leads again, and becomes
    Ready. The next controller finds that no copy has the epoch of redis-1, and that redis-0 has been Ready after that
    appointment. It notes a loss, because the followers, which had newer data, have copied redis-0.
    """
    if record.data_lost_at >= record.led_since or any(copy.epoch == record.epoch for copy in record.in_sync):
        return record
    for member in filter(None, (group.by_id.get(copy.member_id) for copy in record.in_sync)):
        if max(member.ready_since, member.ready_until) > record.led_since + timings.STATUS_DELAY:
            record = after_unappointed_leader(group, record, member)
    return record


def after_lagging_successor(group: Group, record: Record, successor: Member) -> Record:
    """Return the record with a loss if a successor is below a position that its leader is known to have had."""
    is_loss = keeps_data(group, record) and replication.of(record).lacks_known_writes(record, successor)
    return _after_loss(group, record, record.in_sync, record.behind) if is_loss else record


def after_rollback(group: Group, record: Record, leader: Member | None) -> Record:
    """Return the record of a synchronous group whose leader serves below a position that the group has had.

    The last leader leads again without a position, because no service runs during an election. So this shows only
    afterward that its volume was replaced by an older one.
    """
    position = leader.position if leader and leader.serves and record.synchronous and not record.is_fetching else None
    if position is None or position.detached or position.value >= record.min_position:
        return record
    return replace(record, min_position=position.value, unverified_at=group.now // 1)


def with_next_best_copies(group: Group, record: Record) -> Record:
    """Return the record with which a group continues. If all copies in sync are gone, the most recent others count.

    Then comes a container whose service has crashed, because the service may have saved its data there. The last
    resort is a member that has been Ready without a record, such as after the leader's pod was deleted.
    """
    if not keeps_data(group, record) or not group.candidates or any(is_intact(group, c) for c in record.in_sync):
        return record
    newest = order.newest([copy for copy in record.behind if is_intact(group, copy)])
    recorded = newest or _remains_of(group, record.in_sync) or _remains_of(group, record.behind)
    unrecorded = [] if recorded else [member for member in group.candidates if member.has_been_ready]
    in_sync = recorded + current_copies(group, unrecorded)
    holders = {group.holder(copy) for copy in in_sync} - {None}
    others = _distrusting(record, [copy for copy in record.in_sync if group.may_return(copy)]).behind
    behind = tuple(copy for copy in others if copy not in newest and group.holder(copy) not in holders)
    after = _after_loss(group, record, in_sync, behind)
    is_open = any(_may_have_every_write(group, record, member) for member in unrecorded)
    return _as_unverified(record, after) if is_open else after


def _may_have_every_write(group: Group, record: Record, member: Member) -> bool:
    """Return whether a member without a recorded copy was still Ready when its leader's pod was deleted.

    A pod that stays may have led again without its data, so that a Ready proves nothing.
    """
    were_deleted = {copy.uid for copy in record.in_sync}.isdisjoint(other.pod.uid for other in group.staying)
    service_started_at = max(member.started_at, member.crashed_at)
    return were_deleted and service_started_at < record.changing_since <= (member.ready_until or group.now)


def _remains_of(group: Group, copies: Iterable[Copy]) -> tuple[Copy, ...]:
    """Return what the members that had these copies have now."""
    holders = (group.holder(copy) for copy in copies if group.may_return(copy))
    return current_copies(group, (member for member in holders if member))


def without_last_writes(group: Group, record: Record) -> Record:
    """Return the record of a synchronous group whose last write may have ended with its leader and one follower."""
    gone = [copy for copy in record.in_sync if not is_intact(group, copy)]
    if not replication.of(record).had_last_write(record, gone):
        return record
    after = _after_loss(group, record, without(record.in_sync, gone), record.behind)
    return _as_unverified(record, after) if _is_single_failure(group, record, gone) else after


def _is_single_failure(group: Group, record: Record, gone: Sequence[Copy]) -> bool:
    """Return whether only the leader has failed, and nothing shows that its remaining followers lack a write.

    A rollout adds a follower before it deletes one, whose copy stays in the record for a few seconds. That copy may
    have been the only one to confirm the last write, but several others were receiving the same writes.
    """
    staying = {member.pod.uid for member in group.staying}
    only_leader = [copy.has_place_of(record.leader) for copy in gone if copy.uid in staying] == [True]
    positions = [member.position for member in group.members if copy_of(group, without(record.in_sync, gone), member)]
    are_behind = all(position and position.value < record.min_position for position in positions)
    return only_leader and len(positions) > 1 and not are_behind


def only(group: Group, record: Record, member: Member) -> Record:
    """Return the record of a group in which a member leads although it is not in sync."""
    record = with_member(group, replace(record, in_sync=()), member)
    return _after_loss(group, record, record.in_sync, record.behind)


def _distrusting(record: Record, copies: Sequence[Copy]) -> Record:
    """Return a record in which copies that may be erased are behind. Those without a claim come last."""
    return move_behind(record, copies, (c if c.claim else replace(c, since=0, epoch=0) for c in copies))


def _as_unverified(before: Record, after: Record) -> Record:
    """Return a record after a loss, with the note that the loss is only possible."""
    return replace(after, data_lost_at=before.data_lost_at, unverified_at=after.data_lost_at)


def _after_loss(group: Group, record: Record, in_sync: tuple[Copy, ...], behind: tuple[Copy, ...]) -> Record:
    return replace(
        record, in_sync=in_sync, behind=behind, min_position=0, is_fetching=False, data_lost_at=group.now // 1
    )


def move_behind(record: Record, copies: Sequence[Copy], remains: Iterable[Copy]) -> Record:
    """Return a record in which these copies are no longer in sync, and what remains of them is behind."""
    behind = order.newest_first([*remains, *record.behind])[:MAX_COPIES]
    return replace(record, in_sync=without(record.in_sync, copies), behind=behind)
