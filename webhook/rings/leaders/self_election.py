"""Follow an election that the members hold by themselves.

That is the first election of every group. It is also every election of a group whose key the controller does not have,
or that has habitat.sh/leader-appointment: none. The rules cannot constrain such an election. Rule 3 in
`rules.py` only limits when the controller helps to finish it.
"""

from collections.abc import Sequence
from dataclasses import replace

from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.changes import appointment, succession, updates
from webhook.rings.leaders.data import first_record, losses
from webhook.rings.leaders.effects import messages
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import NO_RECORD, Phase
from webhook.rings.leaders.state import Decision, GroupState
from webhook.rings.messages import SETTLE_SECONDS, Message, MessageKind


def decide_by_election(group: Group, state: GroupState) -> Decision:
    """Record the leader that the members have elected and the members that have copied it, and refuse all requests."""
    elected = group.by_uid.get(group.votes.leader)
    if state.record is NO_RECORD:
        state = replace(state, record=first_record.find(group))
    elif elected and elected is not group.running(state.record.leader):
        state = appointment.with_elected_leader(group, state, elected)
    if state.record is not NO_RECORD:
        state = _with_copies(group, state)
    refusals = succession.refuse_all_requests(group, group.running(state.record.leader))
    return replace(follow_election(group, state), refusals=refusals)


def _with_copies(group: Group, state: GroupState) -> GroupState:
    record, leader = losses.without_crashed(group, state.record), group.running(state.record.leader)
    if leader and leader.has_crashed_since(record.leader):
        record = losses.after_unnoticed_crash(group, record, leader)
    state = updates.with_followers(group, replace(state, record=record, handover=None), leader)
    leads = leader is not None and (leader.election is None or leader.claims_to_lead)
    return state.in_phase(Phase.LEADING if leads else Phase.STARTING)


def follow_election(group: Group, state: GroupState) -> Decision:
    """Give the label to the winner. Send the result only if the election does not finish, or a member has missed it."""
    votes, sent = group.votes, list[Message]()
    finished = _most_voted(group, [m for m in group.reporting if m.leader_id])
    winner = finished or _most_voted(group, group.reporting) or next(iter(group.candidates), None)
    may_send = group.has_key and not group.follows_outsider(None)
    if winner and may_send and rules.rules_out_another_majority(group, state.record, winner):
        is_slow = not finished and (group.members_elect or winner.has_suitability_hook)
        sent = _finish(group, winner, timings.JOIN if is_slow else SETTLE_SECONDS)
    labeled = (m.pod.uid for m in group.members if m.pod.leader_label and m.pod.uid not in votes.not_leading)
    return Decision(
        state=state,
        reason="the members have elected a leader" if votes.leader else "the members elect a leader",
        messages=sent,
        leader=votes.leader,
        may_keep_label=next(labeled, ""),
    )


def _finish(group: Group, winner: Member, grace_period: float) -> list[Message]:
    if not winner.has_quorum:
        return list(messages.restore_quorum(group, winner))
    sent: list[Message] = []
    for member in (member for member in group.reporting if member.sees(winner)):
        sent += messages.result(member, winner, MessageKind.RESULT, grace_period=grace_period)
        sent += messages.refresh_census(member, winner)
    return sent


def _most_voted(group: Group, voters: Sequence[Member]) -> Member | None:
    """Return the candidate that most of these members are for. In a tie, the one with the label wins."""
    ballots = [voter.election.candidate for voter in voters if voter.election]
    candidates = (member for member in group.candidates if member.member_id in ballots)
    return min(
        candidates, key=lambda m: (-ballots.count(m.member_id), not m.pod.leader_label, m.member_id), default=None
    )
