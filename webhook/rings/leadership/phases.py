"""Say what the controller sends in each phase, and which pod may have the label. `machine` has chosen the phase."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import replace

from webhook.rings.leadership import handover, messages, ranking, roles, rules, timings, updates
from webhook.rings.leadership.group import Group, Member
from webhook.rings.leadership.record import Copy, Obstacle, Phase
from webhook.rings.leadership.state import Decision, GroupState
from webhook.rings.repairs import Repair, RepairKind

_LASTING_OBSTACLES = (Obstacle.NO_DATA, Obstacle.NO_MAJORITY, Obstacle.LAST_WRITE_UNKNOWN)


# -- Leading ----------------------------------------------------------------------------------------------------------
def lead(group: Group, state: GroupState) -> Decision:
    """Make the members follow the recorded leader, and hold the elections of those that cannot."""
    leader, change = group.running_leader(state.record), state.change
    state, term = _with_term(group, state, leader)
    former = updates.former_leader(group, state)
    rivals = rules.leaders_to_step_down(group, leader, former)
    kind = change.reason.kind if change and not leader.pod.leader_label else RepairKind.RESULT
    recipients = rivals if rivals and not leader.claims_to_lead else group.reporting
    if recipients == [former] and leader.election:
        term = state.term.number  # As in a handover, the others must ignore the result when it passes that on.
    sent = [m for member in recipients if member.sees(leader) for m in messages.result(member, leader, kind, term)]
    sent += (message for member in group.reporting for message in messages.refresh_census(member, leader, term))
    unled = (member for member in group.reporting if rules.members_never_finish_an_election(member, leader))
    sent += (message for member in unled for message in messages.hold(member))
    gets_label = _gets_label(leader, has_rivals=bool(rivals))
    if change and not change.confirmed and gets_label and _is_established(group, leader):
        state = replace(state, change=replace(change, confirmed=True))
    predecessor = f" after {change.former.pod}, {change.reason.clause}" if change and change.former else ""
    return Decision(
        state=state,
        reason=f"{leader.pod.name} leads{predecessor}",
        messages=sent,
        leader=leader.pod.uid if gets_label else "",
        may_keep_label=_label_keeper(group, state),
    )


def _with_term(group: Group, state: GroupState, leader: Member) -> tuple[GroupState, int]:
    """Return the state with the leader's term, and that term, or 0 if each member must stay in its own for now."""
    if leader.election is None:
        return state, 0
    term = state.term.for_leader(group, state.record, leader)
    has_term = leader.claims_to_lead and leader.election.term == term.number
    if not has_term and not messages.all_get_messages(group, leader):
        return replace(state, term=term), 0
    if (term, term.number) != (state.term, state.record.term):
        state = replace(state, term=term, record=replace(state.record, term=term.number))
    return state, term.number


def _gets_label(leader: Member, *, has_rivals: bool) -> bool:
    """Return whether a member has confirmed that it leads, and no other service still accepts writes."""
    may_serve = leader.pod.ready or not leader.misses(leader)
    return leader.claims_to_lead and may_serve and not has_rivals


def _is_established(group: Group, leader: Member) -> bool:
    return bool(leader.pod.leader_label) and group.followed <= {leader.member_id} and not group.is_partly_probed


def _label_keeper(group: Group, state: GroupState) -> str:
    """Return the uid of the recorded leader, which keeps its label until it has stepped down."""
    leader = group.running(state.record.leader)
    return leader.pod.uid if leader and not leader.follows_another else ""


# -- HandingOver ------------------------------------------------------------------------------------------------------
def hand_over(group: Group, state: GroupState) -> Decision:
    """Leave the group without a label, and tell the leader who leads next once it has left its Service."""
    assert state.handover is not None  # noqa: S101 -- the phase says so
    plan, leader = state.handover, group.running_leader(state.record)
    successor, sent = group.by_uid[plan.successor_uid], list[Repair]()
    has_left_service = plan.unlabeled_at is not None and group.now >= plan.unlabeled_at + plan.delay / 2
    is_due = has_left_service or state.record.synchronous
    if is_due and plan.stepped_down_at is None and handover.has_majority(group, state, successor):
        state = replace(state, term=state.term.for_leader(group, state.record, successor))
        sent += messages.result(leader, successor, plan.reason.kind, state.term.number)
        sent += messages.refresh_census(leader, successor, state.term.number)
    sent += (m for m in messages.hold_unled_members(group, state.record) if m.recipient is not leader.supervisor)
    reason = f"{successor.pod.name} takes over from {leader.pod.name}, {plan.reason.clause}"
    keeper = _label_keeper(group, state) if state.record.synchronous and plan.stepped_down_at is None else ""
    return Decision(state=state, reason=reason, messages=sent, may_keep_label=keeper)


# -- Held and Waiting -------------------------------------------------------------------------------------------------
def held(group: Group, state: GroupState, obstacle: Obstacle) -> GroupState:
    """Return the state in the phase Held, or in the phase Waiting if the obstacle lasts."""
    state = replace(state, handover=None, held_since=state.held_since or group.now)
    if obstacle not in (Obstacle.COMPARING, Obstacle.PODS_UNCONFIRMED):
        state = replace(state, comparison=None)
    if all(member.pod.terminating_or_finished and not member.pod.node_lost for member in group.members):
        return replace(state, held_since=group.now).in_phase(Phase.HELD, obstacle)  # The group is scaled to zero.
    is_waiting = (state.record.phase, state.record.obstacle) == (Phase.WAITING, obstacle)
    return state.in_phase(Phase.WAITING if is_waiting or _lasts(group, state, obstacle) else Phase.HELD, obstacle)


def _lasts(group: Group, state: GroupState, obstacle: Obstacle) -> bool:
    is_long = group.now - (state.held_since or group.now) >= timings.HELD
    if obstacle is Obstacle.DATA_ELSEWHERE and group.predecessor:
        return any(not pod.terminating_or_finished or pod.node_lost for pod in group.predecessor.pods)
    if obstacle is Obstacle.LEADER_TERMINATING:  # After its grace period, the pod is stuck, as with a hung kubelet.
        return group.now >= (group.running_leader(state.record).pod.deletion_deadline or math.inf)
    is_starting = any(member.is_starting(group.now) and not member.report for member in group.members)
    return obstacle in _LASTING_OBSTACLES and is_long and not is_starting


def hold(group: Group, state: GroupState) -> Decision:
    """Keep the members from electing a leader. The last one keeps its label, because it may lead again."""
    obstacle, last = state.record.obstacle, state.record.leader
    keeper = last.uid if last and _may_be_stale(group, last, obstacle) else _label_keeper(group, state)
    if obstacle is Obstacle.PODS_UNCONFIRMED:
        sent = list(messages.hold_unled_members(group, state.record))
    elif obstacle is Obstacle.COMPARING:
        state, sent = ranking.compare(group, state)
    elif obstacle is Obstacle.WRONG_ROLE:
        state, sent = roles.repair(group, state)
    else:
        state = replace(state, term=state.term.for_hold(group, state.record, group.reporting))
        sent = list(_holds(group, state))
    if obstacle is Obstacle.DATA_ELSEWHERE:
        sent += messages.hold_standalone_pods(group, state.term.number)
    if obstacle is Obstacle.NO_MAJORITY and (leader := _leader_without_quorum(group, state)):
        reached = sum(map(leader.sees, group.by_id.values()))  # The others are about to depart.
        state = replace(state, record=replace(state.record, voters=reached))
        sent += messages.restore_quorum(group, leader)
    labeled = _leader_during_repair(group, state) if obstacle is Obstacle.WRONG_ROLE else ""
    return Decision(state=state, reason=obstacle.explanation, messages=sent, leader=labeled, may_keep_label=keeper)


def _leader_during_repair(group: Group, state: GroupState) -> str:
    """Return the uid of the leader if it may get the label, which must not wait for the repair of another member."""
    leader = group.running_leader(state.record)
    rivals = rules.leaders_to_step_down(group, leader, updates.former_leader(group, state))
    return leader.pod.uid if _gets_label(leader, has_rivals=bool(rivals)) else ""


def _may_be_stale(group: Group, leader: Copy, obstacle: Obstacle) -> bool:
    """Return whether the last leader may be well, whatever the watch says about its pod."""
    member = group.by_uid.get(leader.uid)
    is_older_than_record = member is not None and (member.pod.running_since or 0.0) < leader.started_at
    return is_older_than_record or (obstacle is Obstacle.PODS_UNCONFIRMED and not group.pods_confirmed)


def _holds(group: Group, state: GroupState) -> Iterator[Repair]:
    for member in group.reporting:
        if rules.members_never_finish_an_election(member, None):
            yield from messages.hold(member, state.term.number)


def _leader_without_quorum(group: Group, state: GroupState) -> Member | None:
    """Return a leader that lacks a quorum only because it counts dead members, since no majority runs elsewhere."""
    leader = group.running(state.record.leader)
    if leader is None or leader.report is None or leader.has_quorum:
        return None
    has_data = rules.only_a_member_with_the_data_leads(group, state.record, leader)
    return leader if has_data and handover.has_majority(group, state, leader) else None
