"""Bring the state of a group up to date with what a round has observed, before the state machine decides."""

from __future__ import annotations

from dataclasses import replace

from webhook.rings.leadership import in_sync, rules, timings
from webhook.rings.leadership.group import Group, Member
from webhook.rings.leadership.record import NO_RECORD, Record
from webhook.rings.leadership.state import Change, ChangeReason, GroupState
from webhook.rings.leadership.terms import Term
from webhook.rings.repairs import RepairKind


def updated(group: Group, state: GroupState) -> GroupState:
    """Return the state with the leader that the members have elected, and with the members that have the data now."""
    if group.predecessor:
        phase, obstacle = state.record.phase, state.record.obstacle
        return replace(state, record=group.predecessor.record).in_phase(phase, obstacle)
    state = _with_result_of_members(group, state)
    if state.record is NO_RECORD:
        return state
    leader = group.running(state.record.leader)
    record = _without_lost_copies(group, state, leader)
    state = replace(state, record=in_sync.with_epochs(group, record, state.apart_at))
    is_copied = leader is not None and rules.only_a_member_with_the_data_leads(group, state.record, leader)
    state = with_followers(group, state, leader if is_copied else None)
    state = _with_doubts(group, state, leader)
    change = state.change
    if change and change.request and all(change.request != (m.pod.uid, m.pod.switchover) for m in group.members):
        change = replace(change, request=None)
    replaced_at = {m: time for m, time in state.replaced_at.items() if group.now - time < timings.UNHEALTHY_LEADER}
    return replace(state, record=_with_reports(group, state, leader), change=change, replaced_at=replaced_at)


def former_leader(group: Group, state: GroupState) -> Member | None:
    """Return the member that has just been replaced, while the reports may be older than that."""
    return group.running(state.change.former) if state.change and state.is_changing(group.now) else None


def _with_result_of_members(group: Group, state: GroupState) -> GroupState:
    """Record a leader that the controller has not appointed, if the members were free to elect it."""
    record, elected = state.record, group.by_uid.get(group.votes.leader)
    if record is NO_RECORD:
        return replace(state, record=in_sync.first_record(group))
    if elected is None or elected.election is None or elected is group.running(record.leader):
        return state
    # Another pod than the recorded one has the label if an earlier version of the controller has run meanwhile.
    is_labeled = elected.pod.leader_label and elected.pod.ready
    is_allowed = (
        rules.only_a_member_with_the_data_leads(group, record, elected) and elected.election.term >= record.term
    )
    is_accepted = (is_labeled or is_allowed) and not state.is_changing(group.now)
    return with_elected_leader(group, state, elected) if is_accepted else state


def _without_lost_copies(group: Group, state: GroupState, leader: Member | None) -> Record:
    """Return the record without the copies that a crash or a wrong leader may have erased."""
    record = in_sync.without_crashed(group, state.record)
    if not state.handover and in_sync.keeps_data(group, record):
        record = in_sync.without_overwritten(group, record, former_leader(group, state))
    has_crashed = leader and record.leader and leader.has_crashed_since(record.leader)
    if leader and has_crashed and not in_sync.has_crashed(group, record, leader):
        record = in_sync.after_unnoticed_crash(group, record, leader)
    return record


def with_followers(group: Group, state: GroupState, leader: Member | None) -> GroupState:
    """Return the state with the members that have caught up with a leader, and without those that lag behind it."""
    record, apart_at = state.record, in_sync.stale_readiness(group, leader, state.apart_at)
    if leader is None or leader.follows_another or (record.leader and leader.has_crashed_since(record.leader)):
        return replace(state, apart_at=apart_at, lagging_since={})
    # A member that has led for a moment may be Ready because of that.
    if group.now - state.role_repaired_at >= timings.READINESS:
        record = in_sync.with_ready_members(group, record, leader, apart_at)
    if leader.report is None and not leader.is_down:  # One lost probe must neither restart the times nor end them.
        return replace(state, record=record, apart_at=apart_at)
    lagging = in_sync.lagging(group, record, leader, state.lagging_since)
    if leader.position or not record.synchronous:
        copies, record = record.in_sync, in_sync.without_lagging(group, record, leader, lagging)
        record = record if len(record.in_sync) == len(copies) else _with_min_position(record, leader)
    lagging = {copy.uid: lagging[copy.uid] for copy in record.in_sync if copy.uid in lagging}
    return replace(state, record=record, apart_at=apart_at, lagging_since=lagging)


def _with_min_position(record: Record, leader: Member) -> Record:
    return replace(record, min_position=leader.position.value) if leader.position and record.synchronous else record


def _with_doubts(group: Group, state: GroupState, leader: Member | None) -> GroupState:
    """Return the state with the times at which the members have lost their leader, and have last reached it."""
    if leader and group.is_isolated(leader):
        return replace(state, doubted_since=state.doubted_since or group.now)
    return replace(state, doubted_since=None, reached_at=group.now if group.reporting else state.reached_at)


def _with_reports(group: Group, state: GroupState, leader: Member | None) -> Record:
    """Return the record with what the next controller cannot learn from the members any more."""
    record = state.record
    term = leader.election.term if leader and leader.election and not state.handover else 0
    positions = [member.position for member in group.reporting if member.position]
    synchronous = any(position.synchronous for position in positions) if positions else record.synchronous
    return replace(
        record,
        term=max(term, record.term),
        voters=group.count_voters(leader) if leader and leader.report else record.voters,
        synchronous=synchronous,
        wrong_roles=_wrong_roles(group, leader if state.is_changing(group.now) else None),
    )


def _wrong_roles(group: Group, appointed: Member | None) -> tuple[str, ...]:
    """Return the uids of the pods whose service has missed a result, or is about to miss an appointment."""
    return tuple(m.pod.uid for m in group.members if m.has_wrong_role or (appointed and m.misses(appointed)))


def with_leader(group: Group, state: GroupState, successor: Member, reason: ChangeReason) -> GroupState:
    """Return the state in which a member is the recorded leader. The state machine then sends that to the group."""
    now, former = group.now, group.running(state.record.leader)
    record = replace(state.record, epoch=state.record.epoch + 1, voters=group.count_voters(successor), moved_from=None)
    record = _with_min_position(replace(record, wrong_roles=_wrong_roles(group, successor)), successor)
    may_lack_writes = not rules.has_every_acknowledged_write(group, state.record, successor)
    # After an edit, its claim lacks what the old pods have accepted since.
    if rules.data_belongs_to_the_workload(group) or (reason is ChangeReason.FORCED and may_lack_writes):
        record = in_sync.only(group, record, successor)
    elif not rules.only_a_member_with_the_data_leads(group, record, successor):
        is_ready = successor.pod.ready and reason is not ChangeReason.FORCED
        record = (in_sync.with_member if is_ready else in_sync.only)(group, record, successor)
    replaced_at = dict(state.replaced_at)
    change = Change(former=record.leader, reason=reason, decided_at=now)
    if former:
        request = None if former.pod.switchover is None else (former.pod.uid, former.pod.switchover)
        change = replace(change, unreachable_since=former.unreachable_since, request=request)
        if reason.kind is RepairKind.REPLACE_UNHEALTHY:
            replaced_at[former.member_id] = now
    # A leader that still has to step down needs a term of its own. In that of a hold, it would tell the others.
    must_step_down = former is not None and former.report is not None and not state.handover
    return GroupState(
        record=replace(record, leader=successor.copy(now, record.epoch)),
        change=change,
        term=Term() if must_step_down else state.term,
        apart_at=state.apart_at,
        replaced_at=replaced_at,
        role_repaired_at=state.role_repaired_at,
    )


def with_elected_leader(group: Group, state: GroupState, elected: Member) -> GroupState:
    """Return the state in which the winner of the members' own election is the recorded leader."""
    record = state.record
    if not rules.only_a_member_with_the_data_leads(group, record, elected):  # The record is out of date.
        record = replace(record, in_sync=in_sync.from_pods(group, elected).in_sync, behind=())
    state = with_leader(group, replace(state, record=record), elected, what_became_of_leader(group, record))
    return replace(state, change=state.change and replace(state.change, confirmed=True), term=Term())


def what_became_of_leader(group: Group, record: Record) -> ChangeReason:
    """Return why the recorded leader no longer leads."""
    member = group.by_uid.get(record.leader.uid) if record.leader else None
    if member is None or member.pod.terminating_or_finished:
        return ChangeReason.POD_DELETED
    if member is not group.running(record.leader):
        return ChangeReason.CONTAINER_ENDED
    return ChangeReason.QUORUM_LOST if member.supervisor else ChangeReason.UNREACHABLE
