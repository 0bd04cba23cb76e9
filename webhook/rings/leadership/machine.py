"""Decide who leads one group. `decide` is a pure function from an observation and a state to a decision.

| phase       | the group is in it while                                        | function          |
|-------------|-----------------------------------------------------------------|-------------------|
| Starting    | no member has data yet, or the members elect by themselves      | `_let_them_elect` |
| Leading     | one member leads, or has just been appointed                    | `_lead`           |
| HandingOver | a rule of `succession.py` moves a leader that still runs        | `_hand_over`      |
| Held        | the leader has failed or may have, and the election stays open  | `_hold`           |
| Waiting     | that lasts, because `rules.py` lets no member lead              | `_hold`           |

Each round derives the phase anew from the record, so a controller that takes over needs nothing else.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from webhook.rings.leadership import in_sync, messages, rules, succession, updates
from webhook.rings.leadership.group import Group, Member
from webhook.rings.leadership.handover import HANDOVER_DELAY, Handover, Step
from webhook.rings.leadership.record import NO_RECORD, Obstacle, Phase
from webhook.rings.leadership.state import POLL_SECONDS, Decision, GroupState
from webhook.rings.leadership.succession import ChangeReason, RunningLeader
from webhook.rings.leadership.switchover import Refusal
from webhook.rings.leadership.terms import Term
from webhook.rings.leadership.waiting import describe_wait
from webhook.rings.observation.census import Census
from webhook.rings.repairs import SETTLE_SECONDS, Repair, RepairKind

_WATCH_SECONDS = 1.0
"""Rounds follow this quickly while a member or the leader may have failed."""

_NEAR_SECONDS = 3.0
"""This is the time of two rounds in which a probe times out, and of the pause between them."""

_HELD_SECONDS = 10.0
"""A group that no member may lead for this long is reported as waiting."""

_MEMBERS_ELECTION_SECONDS = 10.0
"""Members that choose their own leader get this long to finish, because a `suitability` hook runs in each of them."""

_HANDOVER_RETRY_SECONDS = 30.0


def decide(group: Group, before: GroupState, handover_delay: float = HANDOVER_DELAY) -> Decision:
    """Return the next state of a group, the messages to send, who may have the label, and the reason."""
    decision = _next_phase(group, updates.updated(group, before), handover_delay)
    record = decision.state.record
    notices = [notice] if (notice := rules.nothing_is_lost_in_silence(group, before.record, record)) else []
    if record.phase is Phase.WAITING and (before.record.phase, before.record.obstacle) != (
        record.phase,
        record.obstacle,
    ):
        wait = describe_wait(group.name, record, [m.pod for m in group.members], [m.pod for m in group.candidates])
        notices.append(rules.Notice(wait.kind.code, f"{wait.message}. {wait.advice}"))
    refusals = succession.refuse_forced_request(group) | dict(decision.refusals)
    return replace(decision, notices=notices, refusals=refusals) if notices or refusals else decision


def _next_phase(group: Group, state: GroupState, handover_delay: float) -> Decision:
    if state.record is NO_RECORD:
        return _let_them_elect(group, state, Phase.STARTING)
    leader, failure = group.running(state.record.leader), updates.failure_of_leader(group, state)
    if leader and not failure:
        if state.handover and (decision := _hand_over(group, state, state.handover, leader)):
            return decision
        return _keep_or_hand_over(group, _without_handover(state, group.now), leader, handover_delay)
    last = state.record.leader
    has_outside_leader = group.follows_outsider and not (last and last.member_id in group.followed)
    if (group.members_elect or has_outside_leader) and not succession.forced_target(group):
        return _let_them_elect(group, state, Phase.STARTING)
    return _fail_over(group, state, leader, failure or ChangeReason.CONTAINER_ENDED)


# -- a leader that has failed -----------------------------------------------------------------------------------------
def _fail_over(group: Group, state: GroupState, former: Member | None, reason: ChangeReason) -> Decision:
    """Appoint the best member that may lead. Hold the election open until there is one."""
    if former and (seconds := rules.time_to_step_down(group, former, state.reached_at, state.doubted_since)):
        decision = _hold(group, state, Obstacle.LEADER_UNREACHABLE)
        return replace(decision, recheck_after=min(seconds, _WATCH_SECONDS), failover_is_near=seconds < _NEAR_SECONDS)
    if not group.pods_confirmed:
        return replace(_hold(group, state, Obstacle.PODS_UNCONFIRMED), recheck_after=_WATCH_SECONDS)
    if (target := succession.forced_target(group)) and target is not former and target.report:
        return _lead(group, updates.with_leader(group, state, target, ChangeReason.FORCED), target)
    state = replace(state, record=in_sync.with_next_best_copies(group, state.record))
    record = state.record
    with_data = [
        member for member in group.candidates if rules.only_a_member_with_the_data_leads(group, record, member)
    ]
    if not with_data or succession.last_leader_is_starting(group, record, with_data):
        return _hold(group, state, Obstacle.NO_DATA)
    allowed = [m for m in with_data if m is former or rules.never_two_leaders(group, record, m)]
    successor = succession.after_failure(group, record, allowed, reason, state.replaced_at)
    if successor is None:
        return _hold(group, state, Obstacle.NO_MAJORITY)
    if successor is former and group.is_partly_probed:  # The next round probes the members that may be better.
        return replace(_lead(group, state, successor), settled=False)
    if successor is former:
        return _lead(group, replace(state, record=replace(record, leader=successor.copy(group.now))), successor)
    return _lead(group, updates.with_leader(group, state, successor, reason), successor)


def _hold(group: Group, state: GroupState, obstacle: Obstacle) -> Decision:
    """Keep the members from electing a leader. The last one keeps its label, because it may lead again."""
    record, term, held_since = state.record, state.term, state.held_since or group.now
    if obstacle is Obstacle.PODS_UNCONFIRMED:  # The leader may be well, whatever a stale watch says.
        holds = list(messages.hold_unled_members(group, record))
    else:
        term = term.for_hold(group, record)
        unled = (member for member in group.reporting if rules.members_never_finish_an_election(member, None))
        holds = [message for member in unled for message in messages.hold(member, term.number)]
    lasts = obstacle in (Obstacle.NO_DATA, Obstacle.NO_MAJORITY) and group.now - held_since >= _HELD_SECONDS
    is_starting = any(member.is_starting(group.now) and not member.report for member in group.members)
    waits = (lasts and not is_starting) or (record.phase, record.obstacle) == (Phase.WAITING, obstacle)
    if all(member.pod.terminating_or_finished and not member.pod.node_lost for member in group.members):
        waits, held_since = False, group.now  # The group is being scaled to zero.
    state = replace(state, term=term, held_since=held_since, handover=None)
    leader = group.running(record.leader)
    return Decision(
        state=state.in_phase(Phase.WAITING if waits else Phase.HELD, obstacle),
        reason=obstacle.explanation,
        messages=holds,
        may_keep_label=leader.pod.uid if leader and not leader.follows_another else "",
    )


# -- a leader that runs -----------------------------------------------------------------------------------------------
def _keep_or_hand_over(group: Group, state: GroupState, leader: Member, handover_delay: float) -> Decision:
    """Begin a handover if a rule asks for one that can be completed. Otherwise, the leader stays."""
    plan = succession.plan_handover(RunningLeader(group, state.record, leader, state.replaced_at))
    refusal = plan.choice if plan and isinstance(plan.choice, Refusal) else None
    if plan and isinstance(plan.choice, Member):
        if group.now - state.handover_failed_at < _HANDOVER_RETRY_SECONDS and not leader.pod.terminating_or_finished:
            refusal = Refusal.NOT_DELIVERED
        elif rules.never_take_what_cannot_be_given_back(group, leader, plan.choice):
            handover = Handover(plan.choice.pod.uid, plan.reason, group.now, handover_delay)
            if decision := _hand_over(group, replace(state, term=Term()), handover, leader):
                return decision
    if group.members_elect:
        decision = _let_them_elect(group, state, Phase.LEADING)
    elif leader.pod.terminating_or_finished:  # The members would start an election as soon as it departs.
        decision = _hold(group, state, Obstacle.LEADER_TERMINATING)
    else:
        decision = _lead(group, state, leader)
    if plan is None:
        return decision
    refusals = {plan.requested_on: refusal} if refusal and plan.requested_on else {}
    # A handover needs the reports of all members, and the next round has them if this one is not settled.
    is_pending = bool(plan.requested_on) and not refusal
    settled = decision.settled and not group.is_partly_probed and not is_pending
    recheck_after = decision.recheck_after or (_WATCH_SECONDS if is_pending else None)
    return replace(decision, refusals=refusals, settled=settled, recheck_after=recheck_after)


def _hand_over(group: Group, state: GroupState, handover: Handover, leader: Member) -> Decision | None:
    """Take the next step of a handover, or return None if it has failed."""
    successor, handover = group.by_uid.get(handover.successor_uid), handover.observing(leader, group.now)
    if successor is None or not succession.can_still_succeed(RunningLeader(group, state.record, leader), successor):
        return None
    has_majority = successor is group.forced or rules.never_two_leaders(group, state.record, successor)
    step = handover.next_step(leader, successor, group.now, has_majority=has_majority)
    state = replace(state, handover=handover, held_since=None)
    if step is Step.GIVE_UP:
        return None
    if step is Step.APPOINT:
        return _lead(group, updates.with_leader(group, state, successor, handover.reason), successor)
    sent: list[Repair] = []
    if step is Step.NOTIFY_LEADER:
        state = replace(state, term=state.term.for_leader(group, state.record, successor))
        sent += messages.result(leader, successor, handover.reason.kind, state.term.number)
    if not group.members_elect:
        sent += (m for m in messages.hold_unled_members(group, state.record) if m.recipient is not leader.supervisor)
    return Decision(
        state=state.in_phase(Phase.HANDING_OVER),
        reason=f"{successor.pod.name} takes over from {leader.pod.name}, {handover.reason.clause}",
        messages=sent,
        recheck_after=POLL_SECONDS,
    )


def _without_handover(state: GroupState, now: float) -> GroupState:
    """Return the state after a handover has failed, if one was in progress. The leader needs a new term."""
    return replace(state, handover=None, handover_failed_at=now, term=Term()) if state.handover else state


def _lead(group: Group, state: GroupState, leader: Member) -> Decision:
    """Make the members follow the recorded leader, and hold the elections of those that cannot."""
    if leader.report and not leader.has_quorum:
        return _wait_for_quorum(group, state, leader)
    term = state.term.for_leader(group, state.record, leader) if leader.election else state.term
    has_term = leader.election is None or (leader.claims_to_lead and leader.election.term == term.number)
    can_raise = leader.election is not None and (has_term or messages.all_get_messages(group, leader))
    change, rivals = state.change, rules.leaders_to_step_down(group, leader)
    kind = change.reason.kind if change and not leader.pod.leader_label else RepairKind.RESULT
    recipients = [m for m in (group.reporting if leader.claims_to_lead or not rivals else rivals) if m.sees(leader)]
    sent = [m for member in recipients for m in messages.result(member, leader, kind, term.number if can_raise else 0)]
    if not group.members_elect:
        unled = (member for member in group.reporting if rules.members_never_finish_an_election(member, leader))
        sent += (message for member in unled for message in messages.hold(member))
    is_labeled = bool(leader.pod.leader_label)
    leads = (leader.claims_to_lead or group.votes.leader == leader.pod.uid) and (is_labeled or not rivals)
    is_quiet = not state.lagging_since and state.doubted_since is None
    needs_reports = (
        (not has_term or state.is_changing(group.now)) and group.is_partly_probed
    ) or in_sync.has_unrecorded_followers(group, state.record)
    if change and not change.confirmed and leads and is_labeled and group.followed <= {leader.member_id}:
        state = replace(state, change=replace(change, confirmed=not group.is_partly_probed))
    recheck_after = None if is_quiet or not leader.report else _WATCH_SECONDS
    predecessor = f" after {change.former.pod}, {change.reason.clause}" if change and change.former else ""
    return Decision(
        state=replace(state, term=term, held_since=None).in_phase(Phase.LEADING),
        reason=f"{leader.pod.name} leads{predecessor}",
        messages=sent,
        leader=leader.pod.uid if leads else "",
        may_keep_label="" if leader.follows_another else leader.pod.uid,
        settled=leads and is_quiet and not sent and not needs_reports,
        recheck_after=POLL_SECONDS if state.is_changing(group.now) and not (leads and is_labeled) else recheck_after,
    )


def _wait_for_quorum(group: Group, state: GroupState, leader: Member) -> Decision:
    """Hold the election of a group whose leader would reopen it. Its service keeps running meanwhile."""
    if leader is not group.forced and not rules.never_two_leaders(group, state.record, leader):
        return _hold(group, state, Obstacle.NO_MAJORITY)
    state = replace(state, record=in_sync.without_unreachable(group, state.record, leader))
    decision = _hold(group, state, Obstacle.NO_MAJORITY)
    return replace(decision, messages=[*decision.messages, *messages.restore_quorum(group, leader)])


def _let_them_elect(group: Group, state: GroupState, phase: Phase) -> Decision:
    """Follow the members' own election. Send its result only if it does not finish, or a member has missed it."""
    votes, sent = group.votes, list[Repair]()
    winner = _most_voted(group, [m for m in group.reporting if m.election and m.election.finished])
    grace_period = _MEMBERS_ELECTION_SECONDS if group.members_elect and not winner else SETTLE_SECONDS
    winner = winner or _most_voted(group, group.reporting) or next(iter(group.candidates), None)
    if winner and group.has_key and not group.follows_outsider and rules.never_two_leaders(group, state.record, winner):
        term = 0
        if any(member.census is Census.STALE for member in group.reporting):
            state = replace(state, term=state.term.for_leader(group, state.record, winner))
            term = state.term.number
        for member in (member for member in group.reporting if member.sees(winner) and winner.has_quorum):
            sent += messages.result(member, winner, RepairKind.RESULT, term, grace_period)
        sent += () if winner.has_quorum else messages.restore_quorum(group, winner)
    labeled = (m.pod.uid for m in group.members if m.pod.leader_label and m.pod.uid not in votes.not_leading)
    is_recorded = not state.lagging_since and not in_sync.has_unrecorded_followers(group, state.record)
    return Decision(
        state=state if state.record is NO_RECORD else state.in_phase(phase),
        reason="the members have elected a leader" if votes.leader else "the members elect a leader",
        messages=sent,
        leader=votes.leader,
        may_keep_label=next(labeled, ""),
        settled=votes.settled and not sent and is_recorded,
    )


def _most_voted(group: Group, voters: Sequence[Member]) -> Member | None:
    """Return the candidate that most of these members are for. In a tie, the one with the label wins."""
    ballots = [voter.election.candidate for voter in voters if voter.election]
    candidates = (member for member in group.candidates if member.member_id in ballots)
    return min(
        candidates, key=lambda m: (-ballots.count(m.member_id), not m.pod.leader_label, m.member_id), default=None
    )
