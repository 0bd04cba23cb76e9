"""Choose the term of the controller's messages.

Members raise the term by one, and the controller by ten. So neither a late rumor nor an election in a part of the group
that was cut off can undo an appointment: a Supervisor ignores a result in a lower term.

A message in a higher term can make a Supervisor panic (testbed/supervisor.md#restarts). So the term rises only when
it has to: an appointment uses the term of the hold before it.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Record

_STEP = 10


def is_raised_by_members(term: int) -> bool:
    return term % _STEP != 0


def held_term(member: Member) -> int:
    """Return the lowest term in which the election of a member can be open."""
    return member.election.term + member.election.finished if member.election else 0


@dataclass(frozen=True, slots=True)
class Term:
    """The term of the controller's last messages to a group. The default makes the next ones use a higher term."""

    number: int = 0
    leader: str = ""
    """The id of the member that leads in it, or "" if it has had no result. A term never has two results."""
    absent: frozenset[str] = frozenset()
    """The uids of the pods that were unreachable when it was chosen."""

    @classmethod
    def of(cls, record: Record) -> Term:
        """Return the term that an earlier controller has chosen, if any has."""
        leader = None if is_raised_by_members(record.term) else record.leader
        return cls(record.term, leader.member_id) if leader else cls()

    def following(self) -> Term:
        return Term(self.number + _STEP, absent=self.absent)

    def for_hold(self, group: Group, record: Record, members: Iterable[Member]) -> Term:
        """Return the term in which the elections of these members are held."""
        number = self._at_least(record, [*map(held_term, members), self.number + bool(self.leader)])
        return self if number == self.number else Term(number, absent=frozenset(m.pod.uid for m in group.silent))

    def for_leader(self, group: Group, record: Record, leader: Member) -> Term:
        """Return the term in which a member leads. It is above that of every result for another one."""
        minimums = []
        for member in group.reporting:
            if member.sees(leader):
                minimums.append(held_term(member) - member.follows(leader))
            else:  # Its election is held, and it must not hear of the result in that term.
                minimums.append(held_term(member) + 1)
        # An unreachable member starts the next term by itself, and spreads that when it is back.
        absent = frozenset(member.pod.uid for member in group.silent if not leader.reaches(member))
        if self.leader not in ("", leader.member_id) or not absent <= self.absent:
            minimums.append(self.number + 1)
        return replace(self, number=self._at_least(record, minimums), leader=leader.member_id, absent=absent)

    def _at_least(self, record: Record, minimums: Iterable[int]) -> int:
        needed = max(1, record.term, *minimums)
        return self.number if self.number >= needed else (needed // _STEP + 1) * _STEP
