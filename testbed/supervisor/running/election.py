"""Model the elections of a service group, by the rules of real Supervisors (testbed/supervisor.md)."""

from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from enum import IntEnum


class Status(IntEnum):
    RUNNING = 1
    NO_QUORUM = 2
    FINISHED = 3


LAST_LEADER = 2**64 - 1
"""The suitability that a leader gives itself in the election after its own."""


@dataclass(frozen=True, slots=True)
class Election:
    """One Supervisor's view of a group's election. `leader` is the winner, or the candidate while it is running."""

    leader: str
    group: str
    term: int
    suitability: int
    status: Status
    votes: tuple[str, ...]

    @property
    def finished(self) -> bool:
        return self.status == Status.FINISHED

    def with_votes_of(self, other: Election) -> Election:
        new_votes = tuple(vote for vote in other.votes if vote not in self.votes)
        return replace(self, votes=self.votes + new_votes) if new_votes else self


def merge(known: Election, received: Election) -> tuple[Election, bool]:
    """Return the election that a Supervisor keeps, and whether it gossips that election again.

    This follows `merge` in components/butterfly/src/rumor/election.rs.
    """
    if known == received:
        return known, False
    if received.finished and received.term >= known.term:
        return received, True
    if known.finished and known.term == received.term:
        return known.with_votes_of(received), True
    if known.term > received.term:
        return known, True
    if (known.suitability, known.leader) >= (received.suitability, received.leader):
        return known.with_votes_of(received), True
    return received.with_votes_of(known), True


@dataclass(frozen=True, slots=True)
class Electorate:
    """The live members of a group, and the number of all members that have not departed.

    Suspected and confirmed members count, so a group with many dead ones has no quorum.
    """

    alive: AbstractSet[str]
    total: int

    @property
    def has_quorum(self) -> bool:
        return len(self.alive) > self.total // 2

    def judge(self, election: Election, member: str) -> Election:
        """Return a received election with the status that it has for this member.

        Only the candidate can finish it, as soon as the received rumor has as many votes of live members as there are
        live members. A candidate without a quorum reopens even a finished election.
        """
        status = election.status
        if election.leader == member:
            if not self.has_quorum:
                status = Status.NO_QUORUM
            elif sum(vote in self.alive for vote in election.votes) == len(self.alive):
                status = Status.FINISHED
        if status != Status.FINISHED:
            status = Status.RUNNING if self.has_quorum else Status.NO_QUORUM
        return election if election.status == status else replace(election, status=status)
