"""Say what the controller sends while a member leads, hands over, or none may lead, and who may have the label."""

import math
from collections.abc import Callable
from dataclasses import dataclass, replace

from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.changes import appointment
from webhook.rings.leaders.data import replication
from webhook.rings.leaders.effects import messages, roles
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Copy, Obstacle, Phase
from webhook.rings.leaders.state import Decision, GroupState
from webhook.rings.messages import Message, MessageKind

_Sent = tuple[GroupState, list[Message]]
"""The messages of a round, after the state that has their term."""


def lead(group: Group, state: GroupState) -> Decision:
    """Make the members follow the recorded leader, and hold the elections of those that cannot."""
    leader, change = group.running_leader(state.record), state.change
    state, term = _with_term(group, state, leader)
    former = appointment.former_leader(group, state)
    rivals = rules.members_to_notify_first(group, state.record, leader, former)
    kind = change.reason.kind if change and not leader.pod.leader_label else MessageKind.RESULT
    recipients = rivals if rivals and not leader.claims_to_lead else group.reporting
    followers_go_first = former is not None and recipients == rivals and rules.cannot_step_down(state.record, former)
    if (recipients == [former] or followers_go_first) and leader.election:
        term = state.term.number  # As in a handover, the others must ignore the result when these pass it on.
    sent = [m for member in recipients if member.sees(leader) for m in messages.result(member, leader, kind, term)]
    sent += (message for member in group.reporting for message in messages.refresh_census(member, leader, term))
    sent += messages.hold_all(group.reporting, unless_led_by=leader)
    may_serve = leader.is_ready or not leader.would_miss_promotion
    gets_label = leader.claims_to_lead and may_serve and not rivals
    if change and not change.confirmed and gets_label and _is_established(group, leader):
        state = replace(state, change=replace(change, confirmed=True))
    predecessor = f" after {change.former.pod}, {change.reason.clause}" if change and change.former else ""
    return Decision(
        state=state,
        reason=f"{leader.pod.name} leads{predecessor}",
        messages=sent,
        leader=leader.pod.uid if gets_label else "",
        may_keep_label=label_keeper(group, state),
    )


def _with_term(group: Group, state: GroupState, leader: Member) -> tuple[GroupState, int]:
    """Return the state with the leader's term, and that term, or 0 if each member must stay in its own for now."""
    if leader.election is None:
        return state, 0
    term = state.term.for_leader(group, state.record, leader)
    has_term = leader.claims_to_lead and leader.election.term == term.number
    if not has_term and not messages.all_get_messages(group, leader):
        return replace(state, term=term), 0
    return replace(state, term=term, record=replace(state.record, term=term.number)), term.number


def _is_established(group: Group, leader: Member) -> bool:
    return bool(leader.pod.leader_label) and group.followed <= {leader.member_id} and not group.is_partly_probed


def label_keeper(group: Group, state: GroupState) -> str:
    """Return the uid of the recorded leader, which keeps its label until it has stepped down."""
    leader = group.running(state.record.leader)
    return leader.pod.uid if leader and not leader.follows_another else ""


def hand_over(group: Group, state: GroupState) -> Decision:
    """Leave the group without a label, and tell the leader who leads next once it has left its Service."""
    assert state.handover is not None  # noqa: S101 -- the phase says so
    plan, leader = state.handover, group.running_leader(state.record)
    successor, sent = group.by_uid[plan.successor_uid], list[Message]()
    now, half = group.now, plan.delay / 2
    is_drained = plan.unlabeled_at is not None and now >= max(plan.unlabeled_at + half, plan.waits_until)
    drains = replication.of(state.record).drains_before_handover
    is_due = is_drained or not drains
    if is_due and plan.stepped_down_at is None and rules.has_majority(group, state.record, successor):
        state = replace(state, term=state.term.for_leader(group, state.record, successor))
        sent += messages.result(leader, successor, plan.reason.kind, state.term.number)
        sent += messages.refresh_census(leader, successor, state.term.number)
    sent += (m for m in messages.hold_unled_members(group, state.record) if m.recipient is not leader.supervisor)
    reason = f"{successor.pod.name} takes over from {leader.pod.name}, {plan.reason.clause}"
    keeper = label_keeper(group, state) if not drains and plan.stepped_down_at is None else ""
    return Decision(state=state, reason=reason, messages=sent, may_keep_label=keeper)


# -- What is sent -----------------------------------------------------------------------------------------------------
def _hold_all(group: Group, state: GroupState) -> _Sent:
    term = state.term.for_hold(group, state.record, group.reporting)
    return replace(state, term=term), messages.hold_all(group.reporting, term.number)


def _hold_if_possible(group: Group, state: GroupState) -> _Sent:
    return _hold_all(group, state) if group.has_key else (state, [])


def _hold_unled(group: Group, state: GroupState) -> _Sent:
    return state, list(messages.hold_unled_members(group, state.record))


def _hold_through_old_pods(group: Group, state: GroupState) -> _Sent:
    state, sent = _hold_all(group, state)
    return state, [*sent, *messages.hold_through_old_pods(group, state.term.number)]


def _hold_and_restore_quorum(group: Group, state: GroupState) -> _Sent:
    state, sent = _hold_all(group, state)
    if leader := _leader_without_quorum(group, state):
        reached = sum(map(leader.sees, group.by_id.values()))  # The others are about to depart.
        state = replace(state, record=replace(state.record, voters=reached))
        sent += messages.restore_quorum(group, leader)
    return state, sent


def _leader_without_quorum(group: Group, state: GroupState) -> Member | None:
    """Return a leader that lacks a quorum only because it counts dead members, since no majority runs elsewhere."""
    leader = group.running(state.record.leader)
    if leader is None or leader.report is None or leader.has_quorum:
        return None
    has_data = rules.has_the_data(group, state.record, leader)
    return leader if has_data and rules.has_majority(group, state.record, leader) else None


def _hold_and_compare(group: Group, state: GroupState) -> _Sent:
    """Hold all members. Once they report that, let those of the comparison stand for election."""
    comparison = state.comparison
    if comparison is None or not comparison.term:
        state, sent = _hold_all(group, state)
        if sent or comparison is None:
            return state, sent
        term = state.term.following()
        comparison = replace(comparison, term=term.number)
        state = replace(state, term=term, comparison=comparison)
    sent = []
    for member in group.reporting:
        takes_part = member.member_id in comparison.members
        sent += messages.candidacy(member, comparison.term) if takes_part else messages.hold(member)
    return state, sent


# -- When a person may have to act ------------------------------------------------------------------------------------
def _is_held_for_long(group: Group, state: GroupState) -> bool:
    is_starting = any(member.is_starting(group.now) and not member.report for member in group.members)
    return group.now - (state.held_since or group.now) >= timings.HELD and not is_starting


def _old_pods_stay(group: Group, _state: GroupState) -> bool:
    return not all(map(status.is_about_to_end, group.old_pods))


def _leader_keeps_hanging(group: Group, state: GroupState) -> bool:
    """Return whether a leader has hung for long, and is not about to fence itself."""
    remaining = rules.time_to_step_down(group, state, group.running_leader(state.record))
    return _is_held_for_long(group, state) and remaining >= timings.HELD


def _leader_is_stuck(group: Group, state: GroupState) -> bool:
    """Return whether a deleted leader has outlived its grace period, as with a hung kubelet."""
    return group.now >= (group.running_leader(state.record).pod.deletion_deadline or math.inf)


# -- The table --------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class _Hold:
    """What the controller does about one obstacle."""

    send: Callable[[Group, GroupState], _Sent]
    lasts: Callable[[Group, GroupState], bool] = lambda _group, _state: False
    """This says when the phase becomes Waiting."""
    keeps_comparison: bool = False
    is_brief: bool = False
    """Whether the controller itself removes the obstacle within a few rounds."""


HOLDS = {
    Obstacle.LEADER_UNREACHABLE: _Hold(_hold_all),
    Obstacle.LEADER_HANGS: _Hold(_hold_all, lasts=_leader_keeps_hanging),
    Obstacle.LEADER_TERMINATING: _Hold(_hold_all, lasts=_leader_is_stuck),
    Obstacle.NO_DATA: _Hold(_hold_all, lasts=_is_held_for_long),
    Obstacle.LAST_WRITE_UNKNOWN: _Hold(_hold_all, lasts=_is_held_for_long),
    Obstacle.NO_MAJORITY: _Hold(_hold_and_restore_quorum, lasts=_is_held_for_long),
    Obstacle.DATA_ELSEWHERE: _Hold(_hold_through_old_pods, lasts=_old_pods_stay),
    Obstacle.PODS_UNCONFIRMED: _Hold(_hold_unled, keeps_comparison=True),
    Obstacle.COMPARING: _Hold(_hold_and_compare, keeps_comparison=True, is_brief=True),
    Obstacle.WRONG_ROLE: _Hold(roles.repair, is_brief=True),
    Obstacle.RESTORED_APART: _Hold(_hold_if_possible, lasts=_is_held_for_long),
    Obstacle.RESTORED_UNRANKED: _Hold(_hold_all, lasts=_is_held_for_long),
}


def with_obstacle(group: Group, state: GroupState, obstacle: Obstacle) -> GroupState:
    """Return the state in the phase Held, or in the phase Waiting if the obstacle lasts."""
    row = HOLDS[obstacle]
    comparison = state.comparison if row.keeps_comparison else None
    state = replace(state, handover=None, held_since=state.held_since or group.now, comparison=comparison)
    if obstacle is Obstacle.NO_MAJORITY:
        state = replace(state, lacked_majority_at=group.now)
    if all(status.is_about_to_end(member.pod) for member in group.members):
        return replace(state, held_since=group.now).in_phase(Phase.HELD, obstacle)  # The group is scaled to zero.
    is_waiting = (state.record.phase, state.record.obstacle) == (Phase.WAITING, obstacle)
    return state.in_phase(Phase.WAITING if is_waiting or row.lasts(group, state) else Phase.HELD, obstacle)


def hold(group: Group, state: GroupState) -> Decision:
    """Keep the members from electing a leader. The last one keeps its label, because it may lead again."""
    obstacle, last = state.record.obstacle, state.record.leader
    keeper = last.uid if last and _may_be_stale(group, last, obstacle) else label_keeper(group, state)
    if obstacle is Obstacle.COMPARING and _runs_after_crash(group, last):
        keeper = ""  # Another member is about to win, and would lack what this one acknowledges meanwhile.
    state, sent = HOLDS[obstacle].send(group, state)
    return Decision(state=state, reason=obstacle.explanation, messages=sent, may_keep_label=keeper)


def _runs_after_crash(group: Group, last: Copy | None) -> bool:
    """Return whether the service of a leader with followers has started again before the hold could keep it down."""
    leader = group.running(last)
    if leader is None or len(group.members) == 1 or not leader.has_crashed_since(last):
        return False
    return bool(leader.supervisor and leader.supervisor.process and leader.supervisor.process.pid)


def _may_be_stale(group: Group, leader: Copy, obstacle: Obstacle) -> bool:
    """Return whether the last leader may be well, whatever the watch says about its pod."""
    member = group.by_uid.get(leader.uid)
    is_older_than_record = member is not None and member.started_at < leader.started_at
    return is_older_than_record or (obstacle is Obstacle.PODS_UNCONFIRMED and not group.pods_confirmed)
