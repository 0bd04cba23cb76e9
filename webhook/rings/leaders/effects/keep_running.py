"""Ask a deleted leader to keep running until it has handed over, however long its `preStop` hook sleeps.

The kubelet updates no file of a pod that is terminating, so the request travels through the pod's Supervisor. It has
the form of an election in a group without members, which a Supervisor only stores and reports
(testbed/supervisor.md#elections). The hook waits while the candidate of that election names its own member, and
keeps changing.
"""

from collections.abc import Iterator
from dataclasses import replace

from webhook.inject.lifecycle import LEADER_SLEEP_SECONDS
from webhook.inject.shutdown import KEEP_RUNNING
from webhook.rings.gossip.rumors import NO_CANDIDATE, ElectionRumor
from webhook.rings.leaders import timings
from webhook.rings.leaders.data.in_sync import copy_of
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.state import GroupState
from webhook.rings.messages import Message, MessageKind

_RENEWAL_SECONDS = 2
_STOP_SECONDS = 3
"""After a request has expired, a service usually stops within this time."""


def request(group_name: str, member_id: str, term: int, step_down_seconds: float) -> ElectionRumor:
    """Return the rumor that makes a member wait.

    A leader that is cut off gets no withdrawal, so the request expires before the controller would replace it. It does
    not expire sooner, because a leader without CPU time gets no renewal either.
    """
    seconds = int(max(step_down_seconds, timings.MIN_FAILOVER) - LEADER_SLEEP_SECONDS - _STOP_SECONDS)
    return ElectionRumor(f"{KEEP_RUNNING}{member_id}-{term}-{seconds}", KEEP_RUNNING + group_name, term)


def requests(group: Group, state: GroupState, *, may_release: bool = True) -> Iterator[Message]:
    """Yield the messages that make a terminating member wait, or let it stop."""
    for member in group.members:
        if member.pod.terminating_or_finished and ((is_needed := _is_needed(group, state, member)) or may_release):
            yield from _update(group, member, is_needed=is_needed)


def waiting(group: Group) -> list[Member]:
    """Return the members whose request a standby renews. It renews none if it may be cut off together with them."""
    is_connected = any(member.report for member in group.staying)
    return [member for member in group.members if is_connected and _is_asked(group, member)]


def renewals(group: Group) -> Iterator[Message]:
    """Yield the messages of a standby, which keep a request from expiring while the Lease moves."""
    for member in waiting(group):
        yield from _update(group, member, is_needed=True)


def _update(group: Group, member: Member, *, is_needed: bool) -> Iterator[Message]:
    if member.supervisor is None or member.report is None:
        return
    last, is_asked = member.report.elections.get(KEEP_RUNNING + group.name), _is_asked(group, member)
    last_term = last.term if last else 0
    # The term is the time of the request, unless the clocks of the controllers differ.
    rumor = request(group.name, member.member_id, max(last_term + 1, int(group.now)), group.step_down_seconds)
    # A slow member delays this round and the next one by its timeout, which together would outlast the request.
    is_recent = abs(group.now - last_term) < _RENEWAL_SECONDS and not any(other.stall for other in group.members)
    if is_needed and not (is_asked and is_recent):
        yield Message(MessageKind.KEEP_RUNNING, member.supervisor, rumor)
    elif is_asked and not is_needed:
        # The term is above that of a renewal that the standby sends at the same time.
        withdrawal = replace(rumor, candidate=NO_CANDIDATE, term=rumor.term + 1)
        yield Message(MessageKind.KEEP_RUNNING, member.supervisor, withdrawal)


def _is_asked(group: Group, member: Member) -> bool:
    last = member.report.elections.get(KEEP_RUNNING + group.name) if member.report else None
    return last is not None and last.candidate.startswith(f"{KEEP_RUNNING}{member.member_id}-")


def _is_needed(group: Group, state: GroupState, member: Member) -> bool:
    """Return whether a member is handing over, or can do so as soon as a slow follower answers or is Ready again."""
    if member is not group.running(state.record.leader) or member.has_suitability_hook:
        return False
    if state.handover or state.handover_failed_at == group.now:  # The next round tries a failed one again.
        return True
    running = (other for other in group.staying if other.may_run and not other.is_lost(group.now))
    slow = (other for other in running if other.report is None or not other.is_ready)
    return any(copy_of(group, state.record.in_sync, other) and _may_catch_up(state, other) for other in slow)


def _may_catch_up(state: GroupState, follower: Member) -> bool:
    """Return whether a follower's service may run. None starts while the election is held.

    A leader that waited for such a follower would only accept more writes that no other member gets.
    """
    return follower.has_been_ready or state.held_since is None or follower.started_at < state.held_since
