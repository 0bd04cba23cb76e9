"""Notice a Supervisor whose service has missed the result of an election.

Services follow the census, and a census can miss a rumor until the next one arrives
(testbed/supervisor.md#elections). So it is compared with each new result.
"""

from dataclasses import dataclass
from enum import Enum, auto

from webhook.common.runtime.backoff import backoff
from webhook.rings.gossip.reported import Election
from webhook.rings.gossip.timings import MAIN_LOOP_SECONDS

_UPDATE_SECONDS = 1.2 * MAIN_LOOP_SECONDS
_MAX_WAIT_SECONDS = 60.0


class Census(Enum):
    """Whether the census of a Supervisor has the result that the Supervisor reports."""

    UNKNOWN = auto()
    CURRENT = auto()
    STALE = auto()


@dataclass(slots=True)
class CensusCheck:
    """Compares the census of one Supervisor with its election."""

    _election: Election | None = None
    _state: Census = Census.UNKNOWN
    _stale_at: float = 0.0
    _repairs: int = 0
    """How often the census was stale in a row. One that no message repairs is reported less and less often."""

    def is_due(self, election: Election, now: float) -> bool:
        """Return whether the census must be read."""
        return election != self._election or (self._state is not Census.CURRENT and now >= self._stale_at)

    def record(self, election: Election, leader: str, now: float) -> None:
        """Store the leader that the census has while the Supervisor reports this election."""
        if leader == election.leader:
            self._state, self._repairs = Census.CURRENT, 0
        elif election != self._election:
            self._repairs += self._state is Census.STALE
            self._state = Census.UNKNOWN
            self._stale_at = now + backoff(self._repairs, _UPDATE_SECONDS, _MAX_WAIT_SECONDS, jitter=0)
        else:
            self._state = Census.STALE
        self._election = election

    def state(self, election: Election) -> Census:
        return self._state if election == self._election else Census.UNKNOWN
