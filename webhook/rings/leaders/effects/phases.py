"""Say what the controller sends while a member leads or hands over, and which pod may have the label."""

from dataclasses import replace

from webhook.rings.leaders import rules
from webhook.rings.leaders.changes import appointment
from webhook.rings.leaders.data import replication
from webhook.rings.leaders.effects import messages
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.state import Decision, GroupState
from webhook.rings.messages import Message, MessageKind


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
