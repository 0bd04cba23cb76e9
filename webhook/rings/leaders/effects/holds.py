"""Say what the controller does while an obstacle keeps every member from leading. `HOLDS` has a row for each one."""

import math
from collections.abc import Callable
from dataclasses import dataclass, replace

from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.effects import messages, phases, roles
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Copy, Obstacle, Phase
from webhook.rings.leaders.state import Decision, GroupState
from webhook.rings.messages import Message

Sent = tuple[GroupState, list[Message]]
"""The messages of a round, after the state that has their term."""


# -- What is sent -----------------------------------------------------------------------------------------------------
def _hold_all(group: Group, state: GroupState) -> Sent:
    term = state.term.for_hold(group, state.record, group.reporting)
    return replace(state, term=term), messages.hold_all(group.reporting, term.number)


def _hold_if_possible(group: Group, state: GroupState) -> Sent:
    return _hold_all(group, state) if group.has_key else (state, [])


def _hold_unled(group: Group, state: GroupState) -> Sent:
    return state, list(messages.hold_unled_members(group, state.record))


def _hold_through_old_pods(group: Group, state: GroupState) -> Sent:
    state, sent = _hold_all(group, state)
    return state, [*sent, *messages.hold_through_old_pods(group, state.term.number)]


def _hold_and_restore_quorum(group: Group, state: GroupState) -> Sent:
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


def _hold_and_compare(group: Group, state: GroupState) -> Sent:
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
class Hold:
    """What the controller does about one obstacle."""

    send: Callable[[Group, GroupState], Sent]
    lasts: Callable[[Group, GroupState], bool] = lambda _group, _state: False
    """This says when the phase becomes Waiting."""
    keeps_comparison: bool = False
    is_brief: bool = False
    """Whether the controller itself removes the obstacle within a few rounds."""


HOLDS = {
    Obstacle.LEADER_UNREACHABLE: Hold(_hold_all),
    Obstacle.LEADER_HANGS: Hold(_hold_all, lasts=_leader_keeps_hanging),
    Obstacle.LEADER_TERMINATING: Hold(_hold_all, lasts=_leader_is_stuck),
    Obstacle.NO_DATA: Hold(_hold_all, lasts=_is_held_for_long),
    Obstacle.LAST_WRITE_UNKNOWN: Hold(_hold_all, lasts=_is_held_for_long),
    Obstacle.NO_MAJORITY: Hold(_hold_and_restore_quorum, lasts=_is_held_for_long),
    Obstacle.DATA_ELSEWHERE: Hold(_hold_through_old_pods, lasts=_old_pods_stay),
    Obstacle.PODS_UNCONFIRMED: Hold(_hold_unled, keeps_comparison=True),
    Obstacle.COMPARING: Hold(_hold_and_compare, keeps_comparison=True, is_brief=True),
    Obstacle.WRONG_ROLE: Hold(roles.repair, is_brief=True),
    Obstacle.RESTORED_APART: Hold(_hold_if_possible, lasts=_is_held_for_long),
    Obstacle.RESTORED_UNRANKED: Hold(_hold_all, lasts=_is_held_for_long),
}


def held(group: Group, state: GroupState, obstacle: Obstacle) -> GroupState:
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
    keeper = last.uid if last and _may_be_stale(group, last, obstacle) else phases.label_keeper(group, state)
    state, sent = HOLDS[obstacle].send(group, state)
    return Decision(state=state, reason=obstacle.explanation, messages=sent, may_keep_label=keeper)


def _may_be_stale(group: Group, leader: Copy, obstacle: Obstacle) -> bool:
    """Return whether the last leader may be well, whatever the watch says about its pod."""
    member = group.by_uid.get(leader.uid)
    is_older_than_record = member is not None and member.started_at < leader.started_at
    return is_older_than_record or (obstacle is Obstacle.PODS_UNCONFIRMED and not group.pods_confirmed)
