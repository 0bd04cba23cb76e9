"""Gather the evidence of how advanced each copy is, where the package can compare its copies.

A `health-check` hook may print a position, which the controller only has to read. The result of a `suitability` hook is
visible only in an election. So all members are held, and those that may lead then stand for election in the next term,
in which the others do not vote. A higher term can make a Supervisor panic while that hook runs
(testbed/supervisor.md#restarts), so the position is the safer way.
"""

from collections.abc import Sequence
from dataclasses import replace

from webhook.rings.leaders import timings
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.state import Comparison, GroupState


def advancement(state: GroupState, member: Member) -> int:
    """Return a number that is higher for a more advanced copy, or -1 if the package has not said anything."""
    if member.position:
        return member.position.value
    return state.comparison.results.get(member.member_id, -1) if state.comparison else -1


def has_current_positions(group: Group, writes_ended_at: float) -> bool:
    """Return whether all positions were printed after the last write. A group without positions need not wait."""
    if not any(member.position for member in group.reporting):
        return True
    return group.now - writes_ended_at >= timings.POSITION and not group.is_partly_probed


def with_comparison(group: Group, state: GroupState, candidates: Sequence[Member]) -> GroupState:
    """Return the state with the results that `suitability` hooks have given so far. Only a running service has one."""
    comparison = state.comparison
    if comparison is None:
        running = frozenset(m.member_id for m in candidates if m.has_suitability_hook and m.has_been_ready)
        return replace(state, comparison=Comparison(group.now, running)) if len(running) > 1 else state
    elections = {m.member_id: m.election for m in group.reporting if m.election and m.member_id in comparison.members}
    standing = {member_id: e for member_id, e in elections.items() if 0 < e.term == comparison.term and not e.held}
    results = {election.candidate: election.suitability for election in standing.values()} | dict(comparison.results)
    reported = comparison.reported | standing.keys()
    # A late result or a standby's hold makes a member ignore the candidacy, so the comparison needs another term.
    is_blocked = any(not e.held or e.term >= comparison.term for m, e in elections.items() if m not in reported)
    term = 0 if is_blocked else comparison.term
    return replace(state, comparison=replace(comparison, term=term, results=results, reported=reported))


def is_comparing(group: Group, state: GroupState, writes_ended_at: float) -> bool:
    """Return whether a better copy may show in a moment. The best candidate always reports itself."""
    if comparison := state.comparison:
        is_complete = comparison.members <= comparison.reported
        return not is_complete and group.now - comparison.started_at < timings.CONFIRMATION
    return not has_current_positions(group, writes_ended_at)
