"""Decide which messages repair a ring, from its live pods and from what their Supervisors report.

Kubernetes knows which pods are alive. Supervisors that have lost each other do not find out by themselves
(testbed/supervisor.md#gossip). There are two kinds of messages, apart from those of `leaders` and `binds`:

1. **Joins** say that a member is alive. They add new pods to the ring, and repair a split.
2. **Departures** say that a member's container has ended, because its pod is gone or has another Supervisor now.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from webhook.rings.gossip.reported import MembershipEntry, ReportedState
from webhook.rings.gossip.rumors import Health, MemberRumor
from webhook.rings.messages import Message, MessageKind
from webhook.rings.observation.supervisors import LiveSupervisor, oldest_first

_MAX_DEPARTURES_PER_RECIPIENT = 16
"""Any program can invent members, and each message is checked and sent on its own."""

_MAX_CORRECTIONS_PER_RECIPIENT = 4
"""Half of a large ring may consider the other half dead, and the members pass corrections on anyway."""


def plan_repairs(
    supervisors: Sequence[LiveSupervisor],
    ended: Collection[str],
    recently_departed: Iterable[str] = (),
    *,
    single_pod: bool = False,
) -> list[Message]:
    """Return the messages that repair the ring.

    `ended` has the members that are to depart, and `recently_departed` the departures that were sent recently.
    """
    listed = {member_id: entry for s in supervisors if s.reported for member_id, entry in s.reported.members.items()}
    addresses, departing = {s.pod.address for s in supervisors}, listed.keys() & set(ended)
    superseded = {member_id for member_id in departing if listed[member_id].address in addresses}
    exempt = departing if single_pod else superseded
    departures = _plan_departures(supervisors, listed, departing, exempt, set(recently_departed) - superseded)
    return [*_plan_joins(supervisors), *departures]


def _plan_joins(supervisors: Sequence[LiveSupervisor]) -> Iterator[Message]:
    """Introduce each live Supervisor to the *hub*, the member that knows the most others, unless the hub knows it.

    The hub then contacts that member, and both learn what the other knows. A member of a leader group is introduced to
    its leader instead, so that it does not start an election of its own.
    """
    best_connected = _find_hub(supervisors)
    if best_connected is None:
        return
    hub, hub_state = best_connected
    by_id = {supervisor.member_id: supervisor for supervisor in supervisors}
    reached = {hub.member_id} | {member_id for member_id in by_id if hub_state.is_alive(member_id)}
    for supervisor in supervisors:
        if supervisor is hub:
            continue
        pod, members = supervisor.pod, supervisor.reported.members if supervisor.reported else {}
        if not hub_state.is_alive(supervisor.member_id):
            election = hub_state.elections.get(pod.service_group) if pod.has_leader_topology else None
            leader = by_id.get(election.leader or "") if election else None
            # It must know the leader before it hears who leads. It would otherwise consider the leader dead, and make
            # the whole group elect again.
            if leader and not (supervisor.reported and supervisor.reported.is_alive(leader.member_id)):
                yield _join(supervisor, leader, members.get(leader.member_id))
            yield _join(leader or hub, supervisor, hub_state.members.get(supervisor.member_id))
        # Two members that consider each other dead never make contact, and the hub does not repeat old news to them.
        wrongly_dead = [
            member_id
            for member_id, entry in members.items()
            if not entry.is_alive and member_id != supervisor.member_id and member_id in reached
        ]
        for member_id in wrongly_dead[:_MAX_CORRECTIONS_PER_RECIPIENT]:
            yield _join(supervisor, by_id[member_id], members[member_id])


def _find_hub(supervisors: Sequence[LiveSupervisor]) -> tuple[LiveSupervisor, ReportedState] | None:
    """Return the probed Supervisor that knows the most others, and its report. In a tie, the oldest wins."""

    def rank(candidate: tuple[LiveSupervisor, ReportedState]) -> tuple[int, tuple[float, str]]:
        supervisor, state = candidate
        return -sum(state.is_alive(other.member_id) for other in supervisors), oldest_first(supervisor)

    return min(((s, s.reported) for s in supervisors if s.reported), key=rank, default=None)


def _join(recipient: LiveSupervisor, subject: LiveSupervisor, entry: MembershipEntry | None) -> Message:
    """Return the message that a member is alive. If the recipient has an entry for it, the incarnation must rise."""
    incarnation = 0 if entry is None else entry.incarnation + 1
    rumor = MemberRumor(subject.member_id, subject.pod.address, incarnation, Health.ALIVE)
    return Message(MessageKind.JOIN, recipient, rumor, subject)


def _plan_departures(
    supervisors: Sequence[LiveSupervisor],
    listed: Mapping[str, MembershipEntry],
    departing: set[str],
    exempt: set[str],
    reported: set[str],
) -> Iterator[Message]:
    """Notify every probed Supervisor of the departing members, because elections wait for that and gossip is slow.

    At most half of a ring is reported in a short time, because a ring that loses too many members at once falls apart
    for good. `reported` has the members that were reported in this time so far. The limit does not apply to the
    `exempt` members: either a new Supervisor has their address, or the ring is a single pod that cannot fall apart.
    """
    for supervisor in supervisors:
        members = supervisor.reported.members if supervisor.reported else {}
        remaining = {member_id: entry for member_id, entry in members.items() if entry.health != Health.DEPARTED}
        limit = len(remaining.keys() | reported | {supervisor.member_id}) // 2
        # If this Supervisor knows a member at another address, no container is known to have ended there.
        unreported = {m for m in remaining.keys() & departing if remaining[m].address == listed[m].address}
        for member_id in sorted(unreported)[:_MAX_DEPARTURES_PER_RECIPIENT]:
            if member_id in exempt or member_id in reported or len(reported) < limit:
                reported |= {member_id} - exempt
                entry = remaining[member_id]
                rumor = MemberRumor(member_id, entry.address, entry.incarnation, Health.DEPARTED)
                yield Message(MessageKind.DEPARTURE, supervisor, rumor)
