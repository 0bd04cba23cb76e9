"""Ask a deleted leader to keep running until it has handed over, however long its `preStop` hook sleeps.

The kubelet updates no file of a pod that is terminating, so the request travels through the pod's Supervisor. It has
the form of an election in a group without members, which a Supervisor only stores and reports
(testbed/supervisor.md#elections). The hook waits while the candidate of that election names its own member.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from webhook.inject.shutdown import KEEP_RUNNING
from webhook.rings.gossip.rumors import NO_CANDIDATE, ElectionRumor
from webhook.rings.leaders import rules
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.state import GroupState
from webhook.rings.messages import Message, MessageKind


def request(group_name: str, member_id: str, term: int) -> ElectionRumor:
    """Return the rumor that makes a member wait."""
    return ElectionRumor(KEEP_RUNNING + member_id, KEEP_RUNNING + group_name, term)


def requests(group: Group, state: GroupState) -> Iterator[Message]:
    """Yield the messages that make a terminating member wait, or let it stop."""
    for member in group.members:
        if member.pod.terminating_or_finished and member.supervisor and member.report:
            last = member.report.elections.get(KEEP_RUNNING + group.name)
            rumor = request(group.name, member.member_id, last.term + 1 if last else 1)
            is_needed = _is_needed(group, state, member)
            if is_needed != (last is not None and last.candidate == rumor.candidate):
                rumor = rumor if is_needed else replace(rumor, candidate=NO_CANDIDATE)
                yield Message(MessageKind.KEEP_RUNNING, member.supervisor, rumor)


def _is_needed(group: Group, state: GroupState, member: Member) -> bool:
    """Return whether a member is handing over, or can do so as soon as a Ready follower answers again."""
    if member is not group.running(state.record.leader) or member.has_suitability_hook:
        return False
    slow = (other for other in group.staying if other.is_ready and other.may_run and other.report is None)
    return state.handover is not None or any(rules.has_the_data(group, state.record, other) for other in slow)
