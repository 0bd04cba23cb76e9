"""Choose the term of the controller's messages.

Members raise the term by one, and the controller by ten. So neither a late rumor nor an election in a part of the group
that was cut off can undo an appointment: a Supervisor ignores a result in a lower term.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from webhook.rings.leadership.group import Group, Member
from webhook.rings.leadership.record import Record
from webhook.rings.observation.census import Census

_STEP = 10


def held_term(member: Member) -> int:
    """Return the lowest term in which the election of a member can be open."""
    return member.election.term + member.election.finished if member.election else 0


@dataclass(frozen=True, slots=True)
class Term:
    """The term of the controller's last messages to a group. The default makes the next ones use a higher term."""

    number: int = 0
    absent: frozenset[str] = frozenset()
    """The uids of the pods that were unreachable when it was chosen."""

    @classmethod
    def of(cls, record: Record) -> Term:
        """Return the term that an earlier controller has chosen, if any has."""
        return cls(record.term if record.term % _STEP == 0 else 0)

    def for_hold(self, group: Group, record: Record) -> Term:
        """Return the term in which the elections of all members are held."""
        return Term(_at_least(self.number, record, map(held_term, group.reporting)), self.absent)

    def for_leader(self, group: Group, record: Record, leader: Member) -> Term:
        """Return the term in which a member leads. It is above that of every member that does not follow it."""
        minimums = []
        for member in group.reporting:
            term = member.election.term if member.election else 0
            if not member.sees(leader):
                minimums.append(held_term(member) + 1)
            else:  # A new rumor makes a stale census catch up.
                minimums.append(term + (not member.follows(leader) or member.census is Census.STALE))
        # An unreachable member starts the next term by itself, and spreads that when it is back.
        unreachable = (member for member in group.members if member.member_id and member.unreachable_since is not None)
        absent = frozenset(member.pod.uid for member in unreachable if not leader.reaches(member))
        if not absent <= self.absent:
            minimums.append(self.number + 1)
        return Term(_at_least(self.number, record, minimums), absent)


def _at_least(number: int, record: Record, minimums: Iterable[int]) -> int:
    needed = max(1, record.term, *minimums)
    return number if number >= needed else (needed // _STEP + 1) * _STEP
