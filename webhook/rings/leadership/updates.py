"""Bring the state of a group up to date with what a round has observed, before the state machine decides."""

from __future__ import annotations

from dataclasses import replace

from webhook.rings.leadership import in_sync, rules
from webhook.rings.leadership.group import Group, Member
from webhook.rings.leadership.record import NO_RECORD, Record
from webhook.rings.leadership.state import Change, GroupState
from webhook.rings.leadership.succession import ChangeReason
from webhook.rings.leadership.terms import Term
from webhook.rings.repairs import RepairKind

_DOUBT_SECONDS = 4.0
"""A member refutes a false suspicion within this time."""

_HOUR = 3600.0


def updated(group: Group, state: GroupState) -> GroupState:
    """Return the state with the leader that the members have elected, and with the members that have the data now."""
    state = _with_result_of_members(group, state)
    if state.record is NO_RECORD:
        return state
    record, leader = in_sync.without_crashed(group, state.record), group.running(state.record.leader)
    if not state.handover and not group.members_elect and in_sync.keeps_data(group, record):
        former = group.running(state.change.former) if state.change and state.is_changing(group.now) else None
        record = in_sync.without_overwritten(group, record, former)
    lagging, returning = {}, {}
    if leader and record.leader and leader.has_crashed_since(record.leader):
        if group.members_elect or not in_sync.has_crashed(group, record, leader):
            record = _after_unnoticed_crash(group, record, leader)
    elif leader and _is_copied(group, record, leader):
        returning = in_sync.returning(group, record, leader, state.following_since)
        record = in_sync.with_ready_members(group, record, leader, returning)
        lagging = in_sync.lagging(group, record, leader, state.lagging_since)
        record = in_sync.without_lagging(group, record, leader, lagging)
    if leader and leader.election and leader.election.term > record.term and not state.handover:
        record = replace(record, term=leader.election.term)
    is_isolated = leader is not None and group.is_isolated(leader)
    is_reached = leader and leader.unreachable_since is not None and group.reporting and not is_isolated
    change = state.change
    if change and change.request and all(change.request != (m.pod.uid, m.pod.switchover) for m in group.members):
        change = replace(change, request=None)
    return replace(
        state,
        record=record,
        change=change,
        following_since=returning,
        replaced_at={member_id: time for member_id, time in state.replaced_at.items() if group.now - time < _HOUR},
        lagging_since={copy: since for copy, since in lagging.items() if copy in record.in_sync},
        doubted_since=(state.doubted_since or group.now) if is_isolated else None,
        reached_at=group.now if is_reached else state.reached_at,
    )


def _is_copied(group: Group, record: Record, leader: Member) -> bool:
    """Return whether members that follow this leader get the group's data from it."""
    may_lead = group.members_elect or rules.only_a_member_with_the_data_leads(group, record, leader)
    return may_lead and not leader.follows_another


def _with_result_of_members(group: Group, state: GroupState) -> GroupState:
    """Record a leader that the controller has not appointed, if the members were free to elect it."""
    record, elected = state.record, group.by_uid.get(group.votes.leader)
    if record is NO_RECORD:
        leader = elected or next((m for m in group.members if m.pod.leader_label and m.may_run), None)
        has_lost_leader = group.reporting and not group.followed and any(m.pod.has_been_ready for m in group.members)
        return replace(state, record=in_sync.from_pods(group, leader)) if leader or has_lost_leader else state
    last = group.running(record.leader)
    if elected is None or elected is last or elected.election is None or state.is_changing(group.now):
        return state
    has_data = rules.only_a_member_with_the_data_leads(group, record, elected)
    # Another pod than the recorded one has the label if an earlier version of the controller has run meanwhile.
    is_labeled = elected.pod.leader_label and elected.pod.ready
    if not (is_labeled or group.members_elect or (has_data and elected.election.term >= record.term)):
        return state
    if not has_data:  # The record is out of date.
        record = replace(record, in_sync=in_sync.from_pods(group, elected).in_sync, behind=())
    state = with_leader(group, replace(state, record=record), elected, _what_became_of_leader(group, record))
    return replace(state, change=state.change and replace(state.change, confirmed=True))


def _after_unnoticed_crash(group: Group, record: Record, leader: Member) -> Record:
    """Return the record of a group whose leader has crashed, and has led again before the controller could act."""
    if leader.pod.data_volume is None and in_sync.keeps_data(group, record):
        record = in_sync.only(group, record, leader)
    return replace(record, leader=leader.copy(group.now))


def with_leader(group: Group, state: GroupState, successor: Member, reason: ChangeReason) -> GroupState:
    """Return the state in which a member is the recorded leader. The state machine then sends that to the group."""
    now, record, former = group.now, state.record, group.running(state.record.leader)
    if not rules.only_a_member_with_the_data_leads(group, record, successor):
        is_ready = successor.pod.ready and reason is not ChangeReason.FORCED
        record = (in_sync.with_member if is_ready else in_sync.only)(group, record, successor)
    replaced_at = dict(state.replaced_at)
    change = Change(former=record.leader, reason=reason, decided_at=now)
    if former:
        request = None if former.pod.switchover is None else (former.pod.uid, former.pod.switchover)
        change = replace(change, unreachable_since=former.unreachable_since, request=request)
        if reason.kind is RepairKind.REPLACE_UNHEALTHY:
            replaced_at[former.member_id] = now
    return GroupState(
        record=replace(record, leader=successor.copy(now)),
        change=change,
        term=state.term if state.handover else Term(),  # In a handover, the former leader already has the new term.
        replaced_at=replaced_at,
    )


def failure_of_leader(group: Group, state: GroupState) -> ChangeReason | None:
    """Return why the recorded leader cannot continue, or None if it can."""
    record, leader = state.record, group.running(state.record.leader)
    if leader is None:
        return _what_became_of_leader(group, record)
    if leader.unreachable_since is not None:
        # As long as its group reaches it, only the controller is cut off.
        is_lost = state.doubted_since is not None or (not group.reporting and leader.pod.node_lost)
        return ChangeReason.UNREACHABLE if is_lost else None
    if group.members_elect:
        leads = leader.election is None or leader.claims_to_lead or state.is_changing(group.now)
        return None if leads else ChangeReason.QUORUM_LOST
    if in_sync.has_crashed(group, record, leader):
        return ChangeReason.CRASH_LOOP if leader.crash_looping else ChangeReason.SERVICE_CRASHED
    is_doubted = state.doubted_since is not None and group.now - state.doubted_since >= _DOUBT_SECONDS
    is_cut_off = is_doubted and leader.report is not None and not leader.has_quorum
    has_data = rules.only_a_member_with_the_data_leads(group, record, leader)
    return ChangeReason.QUORUM_LOST if is_cut_off or not has_data else None


def _what_became_of_leader(group: Group, record: Record) -> ChangeReason:
    member = group.by_uid.get(record.leader.uid) if record.leader else None
    if member is None or member.pod.terminating_or_finished:
        return ChangeReason.POD_DELETED
    if member is not group.running(record.leader):
        return ChangeReason.CONTAINER_ENDED
    return ChangeReason.QUORUM_LOST if member.supervisor else ChangeReason.UNREACHABLE
