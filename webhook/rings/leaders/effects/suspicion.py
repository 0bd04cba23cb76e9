"""Let followers suspect a leader whose node they have lost, instead of waiting until a member happens to probe it.

A Supervisor probes one member at a time, in a random order. In a large ring, it can take half a minute until the
followers suspect their leader, but they hear much sooner of some other pod on its node. A suspicion decides nothing: a
leader that still reaches its ring refutes it.

Only a group that fences itself gains from this. The others wait much longer for the leader to step down.
"""

from collections.abc import Iterator

from webhook.rings.gossip.rumors import Health, MemberRumor
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.record import Record
from webhook.rings.messages import Message, MessageKind


def about_lost_leader(group: Group, record: Record) -> Iterator[Message]:
    """Yield a message to each member that suspects another pod on the node of an unreachable leader."""
    leader = group.running(record.leader)
    if leader is None or leader.pod.fenced_after is None or leader.unreachable_since is None or leader.is_down:
        return
    # A pod that is not Ready may have failed alone.
    neighbors = {pod.address for pod in group.ring_pods if pod.node == leader.pod.node and status.seems_healthy(pod)}
    for member in group.reporting:
        if member.supervisor and member.report and member.reaches(leader):
            known = member.report.members
            if any(entry.health is Health.SUSPECT and entry.address in neighbors for entry in known.values()):
                entry = known[leader.member_id]
                rumor = MemberRumor(leader.member_id, entry.address, entry.incarnation, Health.SUSPECT)
                yield Message(MessageKind.SUSPICION, member.supervisor, rumor)
