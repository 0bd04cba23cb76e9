"""Derive from a decision when the next round runs, and whether it probes the whole group.

No rule depends on this. A slower pace only makes the controller notice things later.
"""

from dataclasses import dataclass

from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.changes import succession
from webhook.rings.leaders.changes.succession import RunningLeader
from webhook.rings.leaders.data import in_sync
from webhook.rings.leaders.effects.phases import HOLDS
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Obstacle, Phase
from webhook.rings.leaders.state import Decision, GroupState


@dataclass(frozen=True, slots=True)
class Pace:
    """The fields of the same names in `Leadership`."""

    settled: bool = False
    recheck_after: float | None = None
    is_changing: bool = False


def _hurried(*awaited: Member | None) -> Pace:
    """Return the pace of a change. Its rounds skip members that keep timing out, unless it waits for one of them."""
    return Pace(recheck_after=timings.POLL, is_changing=all(member.supervisor for member in awaited if member))


def pace_after(group: Group, decision: Decision) -> Pace:
    """Return the pace of a group after a decision of the active controller."""
    state, record = decision.state, decision.state.record
    leader = group.running(record.leader)
    if group.members_elect or record.phase is Phase.STARTING:
        is_recorded = not _is_falling_behind(state, leader) and not in_sync.has_unrecorded_followers(group, record)
        return Pace(settled=group.votes.settled and not decision.messages and is_recorded)
    if state.handover:
        return _hurried(leader, group.by_uid.get(state.handover.successor_uid))
    if record.obstacle and HOLDS[record.obstacle].is_brief:
        return _hurried()
    if leader and record.obstacle in (Obstacle.LEADER_UNREACHABLE, Obstacle.LEADER_HANGS):
        seconds = rules.time_to_step_down(group, state, leader)
        return Pace(recheck_after=min(seconds, timings.WATCH), is_changing=seconds < timings.FAILOVER_NEAR)
    if leader and record.phase is Phase.LEADING:
        return _while_leading(group, decision, leader)
    return Pace(recheck_after=timings.WATCH if decision.prerequisite else None)


def _while_leading(group: Group, decision: Decision, leader: Member) -> Pace:
    state = decision.state
    if state.is_changing(group.now) and not (decision.leader and leader.pod.leader_label):
        return _hurried(leader)
    plan = succession.plan_handover(RunningLeader(group, state, leader))
    has_request = plan is not None and bool(plan.requested_on) and plan.requested_on not in decision.refusals
    if has_request or _is_falling_behind(state, leader) or state.suspected_since is not None:
        return Pace(recheck_after=timings.WATCH if has_request or leader.report else None)
    needs_all_reports = group.is_partly_probed and (plan is not None or _is_unconfirmed(group, state, leader))
    is_recorded = not in_sync.has_unrecorded_followers(group, state.record)
    return Pace(settled=bool(decision.leader) and not decision.messages and not needs_all_reports and is_recorded)


def _is_falling_behind(state: GroupState, leader: Member | None) -> bool:
    """Return whether time alone can take a follower out of the record."""
    return bool(state.lagging_since) and (leader is None or leader.serves)


def _is_unconfirmed(group: Group, state: GroupState, leader: Member) -> bool:
    """Return whether the next decision needs the reports of all members."""
    lacks_term = leader.election is not None and leader.election.term != state.term.number
    return lacks_term or state.is_changing(group.now) or any(member.adoption for member in group.members)
