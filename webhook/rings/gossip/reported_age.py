"""Count what former members have left in the report of a Supervisor (testbed/supervisor.md#age)."""

from collections.abc import Collection, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from heapq import nlargest

MAX_CAUSES = 3
_MAX_GROUP_LENGTH = 255
_MIN_SHARE = 0.1
"""A group is a cause of the ring's age if it has at least this share of the former members of the largest one."""


@dataclass(frozen=True, slots=True)
class Age:
    """What one Supervisor remembers of former members. It knows the services only of those that it has met."""

    members: int = 0
    """The number of listed members that are not alive."""
    groups: int = 0
    """The number of groups without a live member. A former consumer leaves one for each bind to a Service."""
    causes: tuple[tuple[str, int], ...] = ()
    """The service groups with the most former members, and their numbers, the largest first."""

    @property
    def entries(self) -> int:
        """The measure of the cost. A group takes about as much memory as a member."""
        return self.members + self.groups


def count_age(listed: int, alive: AbstractSet[str], services: Mapping[str, Collection[str]]) -> Age:
    """Return the age of a report that lists this many members. `services` has the member ids of each group."""
    members = listed - len(alive)
    if not members:
        return Age()
    former = {group: len(ids) - len(alive & set(ids)) for group, ids in services.items()}
    groups = sum(0 < count == len(services[group]) for group, count in former.items())
    least = max(2, _MIN_SHARE * max(former.values(), default=0))
    large = ((count, group) for group, count in former.items() if count >= least and len(group) <= _MAX_GROUP_LENGTH)
    return Age(members, groups, tuple((group, count) for count, group in nlargest(MAX_CAUSES, large)))
