"""Bring the state of a group up to date with what a round has observed, before the state machine decides."""

from dataclasses import replace

from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.changes import appointment
from webhook.rings.leaders.data import first_record, in_sync, lag, losses, replication
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import NO_RECORD, Record
from webhook.rings.leaders.state import GroupState


def updated(group: Group, state: GroupState) -> GroupState:
    """Return the state with the leader that the members have elected, and with the members that have the data now."""
    if group.predecessor:
        phase, obstacle = state.record.phase, state.record.obstacle
        return replace(state, record=group.predecessor.record).in_phase(phase, obstacle)
    state = replace(state, record=in_sync.with_declared_replication(group, state.record))
    state = _with_result_of_members(group, state)
    if state.record is NO_RECORD:
        return state
    leader = group.running(state.record.leader)
    record = _without_lost_copies(group, state, leader)
    record = in_sync.with_epochs(group, record, state.readiness)
    state = replace(state, record=losses.after_missed_appointment(group, record))
    is_copied = leader is not None and rules.has_the_data(group, state.record, leader)
    state = with_followers(group, state, leader if is_copied else None)
    state = _with_suspicion(group, state, leader)
    change = state.change
    if change and change.request and all(change.request != (m.pod.uid, m.pod.switchover) for m in group.members):
        change = replace(change, request=None)
    replaced_at = {m: time for m, time in state.replaced_at.items() if group.now - time < timings.UNHEALTHY_LEADER}
    return replace(state, record=_with_reports(group, state, leader), change=change, replaced_at=replaced_at)


def _with_result_of_members(group: Group, state: GroupState) -> GroupState:
    """Record a leader that the controller has not appointed, if the members were free to elect it."""
    record, elected = state.record, group.by_uid.get(group.votes.leader)
    if record is NO_RECORD:
        return replace(state, record=first_record.find(group))
    if elected is None or elected.election is None or elected is group.running(record.leader):
        return state
    is_allowed = rules.has_the_data(group, record, elected) and elected.election.term >= record.term
    # Another pod than the recorded one has the label if an earlier version of the controller has run meanwhile.
    is_accepted = (elected.serves or is_allowed) and not state.is_changing(group.now)
    return appointment.with_elected_leader(group, state, elected) if is_accepted else state


def _without_lost_copies(group: Group, state: GroupState, leader: Member | None) -> Record:
    """Return the record without the copies that a crash or a wrong leader may have erased."""
    record = losses.without_crashed(group, state.record)
    if not state.handover and in_sync.keeps_data(group, record):
        record = losses.without_overwritten(group, record, appointment.former_leader(group, state))
    if leader and leader.has_crashed_since(record.leader) and not leader.has_just_crashed(record.leader, group.now):
        record = losses.after_unnoticed_crash(group, record, leader)
    return record


def with_followers(group: Group, state: GroupState, leader: Member | None) -> GroupState:
    """Return the state with the members that have caught up with a leader, and without those that lag behind it."""
    record, readiness = state.record, state.readiness.observing(group, leader)
    if leader is None or leader.follows_another or leader.has_crashed_since(record.leader):
        return replace(state, readiness=readiness, lagging_since={})
    record = in_sync.with_ready_members(group, record, leader, readiness)
    if leader.report is None and not leader.is_down:  # One lost probe must neither restart the times nor end them.
        return replace(state, record=record, readiness=readiness)
    lagging = lag.lagging(group, record, leader, state.lagging_since)
    record = lag.without_lagging(group, record, leader, lagging)
    lagging = {copy.uid: lagging[copy.uid] for copy in record.in_sync if copy.uid in lagging}
    return replace(state, record=record, readiness=readiness, lagging_since=lagging)


def _with_suspicion(group: Group, state: GroupState, leader: Member | None) -> GroupState:
    """Return the state with the times at which the members have lost their leader, and have last reached it."""
    if leader and group.is_isolated(leader):
        return replace(state, suspected_since=state.suspected_since or group.now)
    return replace(state, suspected_since=None, reached_at=group.now if group.reporting else state.reached_at)


def _with_reports(group: Group, state: GroupState, leader: Member | None) -> Record:
    """Return the record with what the next controller cannot learn from the members any more."""
    record = losses.after_rollback(group, replication.with_promises(group, state.record), leader)
    term = leader.election.term if leader and leader.election and not state.handover else 0
    return replace(
        record,
        term=max(term, record.term),
        voters=group.count_voters(leader) if leader and leader.report else record.voters,
        wrong_roles=appointment.wrong_roles(group, leader if state.is_changing(group.now) else None),
    )
