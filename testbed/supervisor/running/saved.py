"""Model what a Supervisor saves below /hab/sup, and loads when it starts (testbed/supervisor.md#saved-state)."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from testbed.supervisor.running.election import Election
from testbed.supervisor.running.gossip import AppliedEntry, Known, ServiceEntry


@dataclass(slots=True)
class SavedState:
    """The files of one Supervisor. The next container gets them only if /hab/sup is a volume."""

    identity: str = ""
    """This is "" until a Supervisor has started."""
    incarnation: int = 0
    members: Mapping[str, Known] = field(default_factory=dict)
    rumors: Mapping[str, Mapping[str, ServiceEntry]] = field(default_factory=dict)
    elections: Mapping[str, Election] = field(default_factory=dict)
    applied: Mapping[str, AppliedEntry] = field(default_factory=dict)
    departures: frozenset[str] = frozenset()
    """The ids about which it has received a Departure message."""

    def inherit(self, last: SavedState) -> None:
        """Take the rumors of the last container, as launch-rejoin.sh does."""
        self.members, self.applied = last.members, last.applied
        self.incarnation, self.departures = last.incarnation, last.departures
        self.rumors, self.elections = last.rumors, last.elections
