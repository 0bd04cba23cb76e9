"""Build the messages that hold an election open, or finish it (testbed/supervisor.md#elections).

A Supervisor accepts a result in its own term. It accepts a higher term only for the candidate that it already has, so
raising the term takes two rumors.
"""

from collections.abc import Iterable, Iterator

from webhook.rings.gossip.rumors import NO_CANDIDATE, ElectionRumor, Health, MemberRumor
from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Record
from webhook.rings.leaders.terms import held_term
from webhook.rings.messages import SETTLE_SECONDS, Message, MessageKind
from webhook.rings.observation.census import Census

_MAX_DEPARTURES = 16


def hold(member: Member, term: int = 0) -> Iterator[Message]:
    """Yield the message that holds the election of a member open, unless it is held in this term or a higher one."""
    election, supervisor = member.election, member.supervisor
    if election is None or supervisor is None or (election.held and election.term >= term):
        return
    rumor = ElectionRumor(NO_CANDIDATE, election.group, max(term, held_term(member)), finished=False)
    if election.finished:
        first = ElectionRumor(election.candidate, election.group, rumor.term, finished=False)
    else:
        first = ElectionRumor(NO_CANDIDATE, election.group, election.term, finished=False)
    yield Message(MessageKind.HOLD, supervisor, rumor, preceded_by=(first,) if first != rumor else ())


def hold_all(members: Iterable[Member], term: int = 0, *, unless_led_by: Member | None = None) -> list[Message]:
    """Return the holds for these members, except for those that can follow a leader."""
    unled = (member for member in members if rules.needs_hold(member, unless_led_by))
    return [message for member in unled for message in hold(member, term)]


def hold_through_old_pods(group: Group, term: int) -> Iterator[Message]:
    """Yield the holds for the old pods in the ring of a moved group, until its members pass their own on.

    Supervisors spread the elections of all groups (testbed/supervisor.md#elections). So a new pod is held as soon as it
    joins, even if Kubernetes has not reported its container. It would otherwise win with its own vote, or with that of
    a standalone pod, whose service follows the winner.
    """
    relays = (group.ring.get(pod.uid) for pod in group.old_pods)
    for supervisor in () if group.reporting else filter(None, relays):
        yield Message(MessageKind.HOLD, supervisor, ElectionRumor(NO_CANDIDATE, group.name, term, finished=False))


def hold_unled_members(group: Group, record: Record) -> Iterator[Message]:
    """Yield the holds for members that have no leader, or may be about to lose it. They decide nothing."""
    for member in group.reporting:
        if not _keeps_its_leader(group, record, member):
            yield from hold(member)


def _keeps_its_leader(group: Group, record: Record, member: Member) -> bool:
    leader_id = member.leader_id
    leader = group.by_id.get(leader_id)
    if leader and leader.has_just_crashed(record.leader, group.now):
        leader = None  # A Supervisor does not restart its service while the election is open.
    elif (leader and leader.claims_to_lead and leader.has_quorum) or member.voters.get(leader_id) is Health.ALIVE:
        return True
    return not rules.needs_hold(member, leader)


def candidacy(member: Member, term: int) -> Iterator[Message]:
    """Yield the message that makes a held member run its `suitability` hook, and stand for election in a term."""
    election, supervisor = member.election, member.supervisor
    if election and supervisor and election.term < term:
        opening = ElectionRumor(NO_CANDIDATE, election.group, term, finished=False, suitability=0)
        # If the hook returns 0, the member must still win against the candidate of the hold.
        own = ElectionRumor(member.member_id, election.group, term, finished=False, suitability=1)
        yield Message(MessageKind.RESULT, supervisor, own, preceded_by=(opening,))


def result(
    member: Member, leader: Member, kind: MessageKind, term: int = 0, grace_period: float = 0
) -> Iterator[Message]:
    """Yield the message that makes a member follow a leader, unless it does so in this term or a higher one."""
    election, supervisor = member.election, member.supervisor
    if election is None or supervisor is None or (member.follows(leader) and election.term >= term):
        return
    rumor = ElectionRumor(leader.member_id, election.group, max(term, election.term))
    in_own_term = ElectionRumor(leader.member_id, election.group, election.term)
    preceded_by = () if in_own_term == rumor or member.follows(leader) else (in_own_term,)
    yield Message(kind, supervisor, rumor, leader.supervisor, grace_period, preceded_by)


def refresh_census(member: Member, leader: Member, term: int = 0) -> Iterator[Message]:
    """Yield the result that a member has, with another vote. Any changed rumor makes a stale census catch up."""
    election, supervisor = member.election, member.supervisor
    if election and supervisor and member.census is Census.STALE and member.follows(leader) and election.term >= term:
        rumor = ElectionRumor(leader.member_id, election.group, election.term, extra_vote=NO_CANDIDATE)
        plain = ElectionRumor(leader.member_id, election.group, election.term)
        yield Message(MessageKind.RESULT, supervisor, rumor, leader.supervisor, preceded_by=(plain,))


def all_get_messages(group: Group, leader: Member) -> bool:
    """Return whether no live member depends on gossip, in which it would ignore another leader in a higher term.

    A pod that has stopped answering gets its message when it is back. Until then it spreads its last result, which must
    be lower: within one term, the result that arrives last wins, also against the new leader's own.
    """
    direct = {member.member_id for member in group.members if member.election or member.is_silent}
    alive = (member_id for member_id, health in leader.voters.items() if health is Health.ALIVE)
    return all(member_id in direct or member_id in group.ended for member_id in alive)


def restore_quorum(group: Group, leader: Member) -> Iterator[Message]:
    """Yield the messages that give a member a quorum, although most members that it knows are dead.

    Only call this if no majority can run elsewhere. A Supervisor counts dead members until they have departed.
    """
    if leader.supervisor is None or leader.report is None:
        return
    dead = {m for m, health in leader.voters.items() if health is Health.CONFIRMED or m in group.ended}
    for member_id in sorted(dead - {m.member_id for m in group.members if m.supervisor})[:_MAX_DEPARTURES]:
        entry = leader.report.members[member_id]
        rumor = MemberRumor(member_id, entry.address, entry.incarnation, Health.DEPARTED)
        yield Message(MessageKind.DEPARTURE, leader.supervisor, rumor)
    # A Supervisor learns of itself only from others.
    alone = group.ring_size == 1 or group.now - leader.started_at > timings.ALONE
    if alone and leader.voters.get(leader.member_id) is not Health.ALIVE:
        known = leader.report.members.get(leader.member_id)
        rumor = MemberRumor(leader.member_id, leader.pod.address, known.incarnation + 1 if known else 0, Health.ALIVE)
        yield Message(MessageKind.JOIN, leader.supervisor, rumor, leader.supervisor, SETTLE_SECONDS)
