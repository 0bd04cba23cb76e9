"""Take the steps of a handover, in which two pods never accept writes at the same time.

1. The leader loses the label habitat.sh/leader, which takes it out of its Service.
2. After half of the delay, the leader alone learns who leads next. Its service then stops accepting writes, also on
   connections that are still open. The message has a higher term, which the other members ignore when the leader passes
   it on (testbed/supervisor.md#elections). In a switchover, a successor whose position is behind first gets some more
   time, because it can no longer copy a leader that has stepped down.
3. When the delay is over and the leader has stepped down, the successor is appointed.

In a synchronous group, a follower has each write that the leader acknowledges. So there is no delay, and the leader
keeps its label until it has stepped down.

If a step does not succeed in time, the handover fails. The leader then leads again, and gets its label back.
"""

from dataclasses import replace

from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.changes import appointment, succession
from webhook.rings.leaders.changes.succession import RunningLeader
from webhook.rings.leaders.data import comparison, replication
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Phase
from webhook.rings.leaders.state import GroupState, Handover
from webhook.rings.leaders.switchover import Refusal
from webhook.rings.leaders.terms import Term


def advance(group: Group, state: GroupState, delay: float) -> GroupState:
    """Return the state after a handover from a running leader has begun, continued, succeeded, or failed."""
    running = RunningLeader(group, state, group.running_leader(state.record))
    if state.handover:
        return _continue(running, state.handover)
    plan = succession.plan_handover(running)
    if plan is None or not isinstance(plan.choice, Member) or _has_just_failed(running):
        return state
    can_be_completed = rules.can_complete_handover(running.member, plan.choice)
    if not can_be_completed or running.waits_for_repair_of(plan.choice):
        return state
    seconds = delay, delay / 2 + plan.rule.catch_up_seconds
    delay, catch_up = seconds if replication.of(state.record).drains_before_handover else (0.0, 0.0)
    handover = Handover(plan.choice.pod.uid, plan.rule.reason, group.now, delay, catch_up_by=group.now + catch_up)
    return replace(state, handover=_observing(running, handover, plan.choice), term=Term(), held_since=None)


def _continue(running: RunningLeader, handover: Handover) -> GroupState:
    group, state = running.group, running.state
    successor = group.by_uid.get(handover.successor_uid)
    failed = replace(state, handover=None, handover_failed_at=group.now)
    if successor is None or not succession.can_still_succeed(running, successor):
        return failed
    handover = _observing(running, handover, successor)
    if _may_appoint(running, handover, successor):
        return appointment.with_leader(group, state, successor, handover.reason)
    return failed if rules.is_handover_overdue(group, handover, running.member) else replace(state, handover=handover)


def _observing(running: RunningLeader, handover: Handover, successor: Member) -> Handover:
    """Return the handover with what this round shows: the leader's label and role, and the successor's progress."""
    now, leader = running.group.now, running.member
    if comparison.advancement(running.state, successor) < comparison.advancement(running.state, leader):
        handover = replace(handover, waits_until=min(now + timings.POLL, handover.catch_up_by))
    has_stepped_down = rules.has_stepped_down(running.group, leader, handover.notified_at)
    stepped_down_at = (handover.stepped_down_at or now) if has_stepped_down else None
    unlabeled_at = None if leader.pod.leader_label else handover.unlabeled_at or now
    return replace(handover, unlabeled_at=unlabeled_at, stepped_down_at=stepped_down_at)


def _may_appoint(running: RunningLeader, handover: Handover, successor: Member) -> bool:
    group, record = running.group, running.state.record
    if handover.unlabeled_at is None or handover.stepped_down_at is None:
        return False
    if group.now < handover.unlabeled_at + handover.delay or not rules.has_majority(group, record, successor):
        return False
    if successor is group.forced:
        return True
    has_positions = comparison.has_current_positions(group, handover.stepped_down_at)
    fetches = replication.of(record).fetches_from_all(group, record, successor)
    return (has_positions or fetches) and rules.has_every_acknowledged_write(group, record, successor)


def _has_just_failed(running: RunningLeader) -> bool:
    """Return whether the last handover has failed a moment ago. A leader that cannot serve does not wait."""
    return running.can_wait and running.group.now - running.state.handover_failed_at < timings.RETRY


def refusals(group: Group, state: GroupState) -> dict[str, Refusal]:
    """Return why requests for a switchover are refused, by the uid of the pod that has the request."""
    refused = succession.refuse_forced_request(group)
    leader = group.running(state.record.leader)
    if leader is None or state.record.phase is not Phase.LEADING:
        return refused
    running = RunningLeader(group, state, leader)
    plan = succession.plan_handover(running)
    if plan is None or not plan.requested_on:
        return refused
    if isinstance(plan.choice, Refusal):
        return refused | {plan.requested_on: plan.choice}
    if plan.choice and _has_just_failed(running):
        return refused | {plan.requested_on: Refusal.NOT_DELIVERED}
    return refused
