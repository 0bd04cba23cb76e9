"""The Supervisors of a ring that answer, and the messages that they get."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum

from webhook.controller.rings.gossip.message import ElectionRumor, Rumor
from webhook.controller.rings.gossip.reported import ReportedState
from webhook.controller.rings.pods import Member

SETTLE_SECONDS = 2.5
"""How long a message or an election takes to have its effect."""

CHOICE_SECONDS = 10.0
"""How long an election may take where a hook of the package compares the members."""


class Kind(StrEnum):
    """What a message is for."""

    JOIN = "introduction"
    FAILOVER = "succession"
    HANDOVER = "handover"
    REPLACE_UNHEALTHY = "relief"
    DEPARTURE = "departure"
    RESULT = "result"


@dataclass(frozen=True, slots=True)
class LiveSupervisor:
    """A living Supervisor. chooses: a hook of its package decides who leads. reported: None when it was not asked."""

    pod: Member
    identity: str
    chooses: bool = False
    reported: ReportedState | None = None


@dataclass(frozen=True, slots=True)
class Repair:
    """to: who is told. about: who is said to live or to lead; None for a departure.

    grace_period: seconds that it has to be wrong for, since it may come right by itself. replaces: the former leader.
    """

    kind: Kind
    to: LiveSupervisor
    rumor: Rumor
    about: LiveSupervisor | None = None
    grace_period: float = 0.0
    replaces: str = ""

    @property
    def topic(self) -> tuple[str, Kind, str]:
        """Return what is not said again at once."""
        about = self.rumor.group if isinstance(self.rumor, ElectionRumor) else self.rumor.member
        return self.to.identity, self.kind, about


def by_group(supervisors: Iterable[LiveSupervisor]) -> dict[str, list[LiveSupervisor]]:
    """Return the members of each group that elects a leader."""
    found: dict[str, list[LiveSupervisor]] = {}
    for supervisor in supervisors:
        if supervisor.pod.leader:
            found.setdefault(supervisor.pod.service, []).append(supervisor)
    return found


def age(supervisor: LiveSupervisor) -> tuple[float, str]:
    """Sort by it to have the oldest first."""
    return supervisor.pod.running_since or 0.0, supervisor.identity
