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
    _term: int = 0
    _changed_at: float = 0.0
    _is_doubted: bool = False
    """Whether the Supervisor may have run a hook unseen since it has restarted."""
    _before_cut: tuple[str, int] | None = None
    """The leader and the term that the service had when the controller lost contact, until the next census."""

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
            if self.adoption:
                follows = "" if self._is_doubted else self.adoption.follows
            self.adoption, self._is_doubted = Adoption(follows), False
        return has_restarted

    def record_result(self, leader_id: str) -> None:
        """Store that the Supervisor was sent a result. It may run the hook and end before its census is read."""
        if self.adoption and self.adoption.skipped not in ("", leader_id):
            self.adoption = replace(self.adoption, follows="")
        elif self._leader not in ("", leader_id):
            self._changed_at = math.inf  # The role is unknown until the census is read.
        self._before_cut = None

    def doubt(self, until: float) -> None:
        """Store that the Supervisor may have got results that this controller has missed.

        If `until` is in the future, the doubt lasts until the next census is recorded. It matters only for the next
        restart: a Supervisor that has already restarted skips one result, and runs the hook for each later change.
        """
        self._changed_at, self._is_doubted = max(self._changed_at, until), True

    def lose_contact(self, since: float) -> None:
        """Store that the Supervisor is cut off from the controller. The members on its side may elect another leader.

        They would raise the term. So if it is back with the same result, its service has had no other role.
        """
        if self.adoption is None and since - self._changed_at >= _HOOK_SECONDS:
            self._before_cut = self._leader, self._term
        self.doubt(math.inf)

    def record_census(self, leader_id: str, term: int, now: float) -> None:
        """Store the leader of a finished election in the Supervisor's census."""
        adoption = None if (leader_id, term) == self._before_cut else self.adoption
        self._before_cut = None
        if adoption and adoption.misses(leader_id):
            self.adoption = replace(adoption, skipped=leader_id)
            return
        if self._leader not in ("", leader_id) or (adoption and adoption.skipped) or self._changed_at > now:
            self._changed_at = now
        self.adoption, self._leader, self._term = None, leader_id, term
