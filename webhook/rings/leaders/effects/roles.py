"""Repair a service that has missed its role, because its Supervisor restarted while the leader changed.

A Supervisor runs a hook only when the rendered templates change. So the member gets another leader for a moment,
and then the real one again. All other elections are held meanwhile, so that no other member hears of it. The leader
keeps its label, no container ends, and no permission is needed. Without a third member, the member itself leads for
about two seconds.

A restarted Supervisor may know no other member for up to 20 s, so its repair can begin only then. If it is the
leader, the election is held meanwhile. If it is cut off just then, the group waits for a majority.
"""

from dataclasses import replace

from webhook.rings.leaders import timings
from webhook.rings.leaders.effects import messages
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.state import GroupState
from webhook.rings.messages import Message, MessageKind


def with_repair(group: Group, state: GroupState, leader: Member) -> GroupState:
    """Return the state with the time at which the current attempt to repair roles began."""
    since = state.role_repair_since
    if not _detours(group, leader):
        since = None
    elif since is None or group.now - since >= timings.RETRY:
        since = group.now
    return replace(state, role_repair_since=since)


def is_repairing(group: Group, state: GroupState) -> bool:
    return state.role_repair_since is not None and group.now - state.role_repair_since < timings.CONFIRMATION


def repair(group: Group, state: GroupState) -> tuple[GroupState, list[Message]]:
    """Hold the other members. Once they report that, give one member with a wrong role its interim leader."""
    member, interim = _detours(group, group.running_leader(state.record))[0]
    others = [other for other in group.reporting if other is not member]
    term = state.term.for_hold(group, state.record, others)
    sent = messages.hold_all(others, term.number)
    if not sent and member.election and messages.all_get_messages(group, member):
        # Its own term is free of risk, but it must differ from that of the hold. A candidate would accept the hold.
        is_lower = member.election.term < term.number and interim is not member
        number = member.election.term if is_lower else max(member.election.term, term.number + 1)
        sent += messages.result(member, interim, MessageKind.RESULT, number)
        sent += messages.refresh_census(member, interim, number)
        state = replace(state, readiness=replace(state.readiness, role_repaired_at=group.now))
    return replace(state, term=term), sent


def _detours(group: Group, leader: Member) -> list[tuple[Member, Member]]:
    """Return the followers whose role can be repaired now, each with its interim leader.

    The leader may have the only copy, so it is never made to follow. It hands over instead (`succession.RULES`).
    """
    followers = (member for member in group.reporting if member is not leader and leader.report)
    pairs = ((m, _interim_leader(group, m, leader)) for m in followers if m.misses(leader) and m.sees(leader))
    return [(member, interim) for member, interim in pairs if interim]


def _interim_leader(group: Group, member: Member, leader: Member) -> Member | None:
    """Return another follower, or else the member itself, which has no label and no follower meanwhile."""
    others = (other for other in group.candidates if other not in (member, leader) and member.sees(other))
    return next(others, member if member.has_quorum else None)
