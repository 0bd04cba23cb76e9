"""Decide who leads one group. `decide` is a pure function from an observation and a state to a decision.

| phase       | the group is in it while                                       | what the controller does           |
|-------------|----------------------------------------------------------------|------------------------------------|
| Starting    | no member has data yet, or a member outside the cluster leads  | follows the members' election      |
| Leading     | one member leads, or has just been appointed                   | makes all members follow that one  |
| HandingOver | a rule of `succession.py` moves a leader that still runs       | makes the leader step down         |
| Held        | an obstacle keeps every member from leading                    | keeps the election open            |
| Waiting     | that lasts, so that a person may have to act                   | the same, and says why             |

Each round derives the phase anew from the record, so a controller that takes over needs nothing else.
"""

from dataclasses import replace

from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.changes import failover, handover, updates
from webhook.rings.leaders.data import restores
from webhook.rings.leaders.effects import keep_running, outage_start, phases, roles, suspicion, waiting
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.record import NO_RECORD, Obstacle, Phase
from webhook.rings.leaders.self_election import decide_by_election, follow_election
from webhook.rings.leaders.state import Decision, GroupState, Prerequisite
from webhook.rings.messages import MessageKind


def decide(group: Group, before: GroupState, handover_delay: float = timings.HANDOVER_DELAY) -> Decision:
    """Return the next state of a group, the messages to send, who may have the label, and the reason."""
    if obstacle := restores.obstacle(group, before.record):
        decision = phases.hold(group, phases.with_obstacle(group, before, obstacle))
    elif before.record.awaits_backup and group.forced is None:
        return decide(group, GroupState(), handover_delay)
    elif group.members_elect:
        decision = decide_by_election(group, before)
    else:
        decision = _control(group, failover.with_failure(group, updates.updated(group, before)), handover_delay)
        if not rules.dead_members_may_depart(group, decision.state.record):
            decision = _without_departures(decision)
        # A handover may begin as soon as its prerequisite is met, so the leader must not be released before that.
        requests = keep_running.requests(group, decision.state, may_release=decision.prerequisite is None)
        hints = *requests, *suspicion.about_lost_leader(group, before.record)
        decision = replace(decision, messages=[*hints, *decision.messages])
    record = decision.state.record
    if (since := outage_start.changing_since(group, before.record, record)) != record.changing_since:
        decision = replace(decision, state=replace(decision.state, record=replace(record, changing_since=since)))
    notices = (
        rules.data_loss_notice(group, before.record, record),
        waiting.notice(group, before.record, record),
    )
    return replace(decision, notices=tuple(filter(None, notices)))


def _control(group: Group, state: GroupState, handover_delay: float) -> Decision:
    """Enter the next phase and act on it. A change of the leader waits until its prerequisites are met."""
    proposed = _next_phase(group, state, handover_delay)
    decision = _act(group, proposed)
    if prerequisite := _missing_prerequisite(group, state, proposed):
        safe = _act(group, _without_change(group, state))
        return replace(safe, prerequisite=prerequisite, proposal=decision.state.record)
    return decision


def _next_phase(group: Group, state: GroupState, handover_delay: float) -> GroupState:
    """Return the state in its next phase, with the leader that the group has in it."""
    if group.forced is None and rules.has_data_in_old_pods(group):
        return phases.with_obstacle(group, state, Obstacle.DATA_ELSEWHERE)
    if state.record is NO_RECORD:
        return state
    if state.failure is None:
        state = handover.advance(group, state, handover_delay)
        return state.in_phase(Phase.HANDING_OVER) if state.handover else _leading(group, state)
    if group.follows_outsider(state.record.leader) and group.forced is None:
        return state.in_phase(Phase.STARTING)
    state, obstacle = failover.replace_leader(group, state, state.failure)
    return phases.with_obstacle(group, state, obstacle) if obstacle else _leading(group, state)


def _leading(group: Group, state: GroupState) -> GroupState:
    """Return the state in the phase Leading, unless its leader cannot finish the election now."""
    leader = group.running_leader(state.record)
    if leader.pod.terminating_or_finished:  # The members would start an election as soon as it departs.
        return phases.with_obstacle(group, state, Obstacle.LEADER_TERMINATING)
    # Without a quorum, it would reopen the election. A leader that resumes after a hold needs a majority, too.
    may_lead = leader.has_quorum and (leader.claims_to_lead or rules.has_majority(group, state.record, leader))
    if leader.report and not may_lead:
        return phases.with_obstacle(group, state, Obstacle.NO_MAJORITY)
    state = roles.with_repair(group, state, leader)
    if roles.is_repairing(group, state):
        return phases.with_obstacle(group, state, Obstacle.WRONG_ROLE)
    return replace(state, held_since=None, comparison=None).in_phase(Phase.LEADING)


def _missing_prerequisite(group: Group, state: GroupState, proposed: GroupState) -> Prerequisite | None:
    """Return what must happen before a handover begins, another member is appointed, or a failover gives data up.

    A quiet round probes only some members, and a watch can be stale, so both are confirmed. The record is stored before
    the members hear of it, so that the next controller knows every leader that may have accepted writes.
    """
    if proposed.record.leader != state.record.leader and group.is_partly_probed:
        return Prerequisite.PROBE_MEMBERS
    is_final = proposed.change is not state.change or proposed.record.given_up_at != state.record.given_up_at
    begins_handover = proposed.handover is not None and state.handover is None
    if (is_final or begins_handover) and (not group.pods_confirmed or group.ended_leader_answers):
        return Prerequisite.CONFIRM_PODS
    return Prerequisite.STORE_RECORD if is_final and not group.record_stored else None


def _without_change(group: Group, state: GroupState) -> GroupState:
    """Return the state in which the group stays while it may not change its leader."""
    if state.failure:
        return phases.with_obstacle(group, state, Obstacle.PODS_UNCONFIRMED)
    return state if state.handover else _leading(group, state)


def _without_departures(decision: Decision) -> Decision:
    """Return a decision whose departures wait until its record is stored. Its other messages must not wait for that."""
    messages = [message for message in decision.messages if message.kind is not MessageKind.DEPARTURE]
    decision = replace(decision, messages=messages, delays_departures=True)
    if decision.prerequisite or any(not message.grace_period for message in messages):
        return decision
    return replace(decision, prerequisite=Prerequisite.STORE_RECORD, proposal=decision.state.record)


def _act(group: Group, state: GroupState) -> Decision:
    actions = {
        Phase.STARTING: follow_election,
        Phase.LEADING: phases.lead,
        Phase.HANDING_OVER: phases.hand_over,
        Phase.HELD: phases.hold,
        Phase.WAITING: phases.hold,
    }
    decision = actions[state.record.phase](group, state)
    return replace(decision, refusals=handover.refusals(group, state))
