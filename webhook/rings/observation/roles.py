"""Notice a service that keeps an old role, because its Supervisor has restarted inside the container.

The launcher restarts a Supervisor that has panicked. The new one adopts the running service when it first sees a
finished election, and runs no hook for that result (testbed/supervisor.md#restarts). It runs one when the result
changes again.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

from webhook.rings.gossip.reported import Process
from webhook.rings.gossip.timings import MAIN_LOOP_SECONDS

_HOOK_SECONDS = 3 * MAIN_LOOP_SECONDS
"""A service has taken a new role if its Supervisor has run for this long after its census showed the result."""


@dataclass(frozen=True, slots=True)
class Adoption:
    """A service for which its restarted Supervisor has not run a hook yet."""

    follows: str = ""
    """The id of the leader that the service follows, or "" if that is unknown."""
    skipped: str = ""
    """The id of the leader for which the hook was skipped, or "" while the Supervisor has seen no result."""

    def misses(self, leader_id: str) -> bool:
        """Return whether the service would not follow this leader, even if its Supervisor did."""
        return self.follows != leader_id and self.skipped in ("", leader_id)


@dataclass(slots=True)
class RoleCheck:
    """Follows the role of the service in one container."""

    adoption: Adoption | None = None
    _process: Process | None = None
    _leader: str = ""
    _changed_at: float = 0.0

    def record_process(self, process: Process, ran_until: float, *, has_served: bool) -> bool:
        """Store what a Supervisor reports about its service, and return whether that shows a restart.

        The Supervisor that made the last report ran at least until `ran_until`. `has_served` says that the service has
        been Ready, which is the only evidence before the first report.
        """
        before, self._process = self._process, process
        if process.has_ended_before:  # This Supervisor has started the service itself, or will.
            self.adoption = None
            return False
        if before is None:
            has_restarted = has_served and process.pid is None
        elif before.pid is None and not before.has_ended_before:  # The service may have started since.
            has_restarted = process != before and process.pid is None
        else:
            has_restarted = process != before
        if has_restarted:
            follows = self._leader if ran_until - self._changed_at >= _HOOK_SECONDS else ""
            self.adoption = Adoption(self.adoption.follows if self.adoption else follows)
        return has_restarted

    def record_result(self, leader_id: str) -> None:
        """Store that the Supervisor was sent a result. It may run the hook and end before its census is read."""
        if self.adoption and self.adoption.skipped not in ("", leader_id):
            self.adoption = replace(self.adoption, follows="")
        elif self._leader not in ("", leader_id):
            self._changed_at = math.inf  # The role is unknown until the census is read.

    def doubt(self, until: float) -> None:
        """Store that the Supervisor may have got results that this controller has missed.

        If `until` is in the future, the doubt lasts until the next census is recorded.
        """
        self.adoption = self.adoption and replace(self.adoption, follows="")
        self._changed_at = max(self._changed_at, until)

    def record_census(self, leader_id: str, now: float) -> None:
        """Store the leader of a finished election in the Supervisor's census."""
        adoption = self.adoption
        if adoption and adoption.misses(leader_id):
            self.adoption = replace(adoption, skipped=leader_id)
            return
        if self._leader not in ("", leader_id) or (adoption and adoption.skipped) or self._changed_at > now:
            self._changed_at = now
        self.adoption, self._leader = None, leader_id
