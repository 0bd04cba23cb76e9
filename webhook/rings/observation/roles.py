"""Notice a service that keeps an old role, because its Supervisor has restarted inside the container.

The launcher restarts a Supervisor that has panicked. The new one adopts the running service when it first sees a
finished election, and runs no hook for that result (testbed/supervisor.md#restarts). It runs one when the result
changes again.

For example, a service follows A when its Supervisor restarts, and B is elected meanwhile. The new Supervisor skips the
hook for B, so the service still follows A. That is `Adoption(follows=A, skipped=B)`. Electing B again changes nothing,
but any other leader makes the Supervisor run the hook.
"""

import math
from dataclasses import dataclass, field, replace

from webhook.rings.gossip.reported import Process
from webhook.rings.gossip.timings import MAIN_LOOP_SECONDS

_HOOK_SECONDS = 3 * MAIN_LOOP_SECONDS
"""A service has taken a new role if its Supervisor has run for this long after its census showed the result."""

_UNKNOWN_LEADER = ""
_NO_RESULT = ""
"""These two stand in for the id of a leader."""
_NEXT_CENSUS = math.inf
"""Stands in for the time of a census that has not been read yet. It is later than every real time."""


@dataclass(frozen=True, slots=True)
class Adoption:
    """A service for which its restarted Supervisor has not run a hook yet."""

    follows: str = _UNKNOWN_LEADER
    """The id of the leader that the service follows."""
    skipped: str = _NO_RESULT
    """The id of the leader for which the hook was skipped."""
    may_have_run_hook: bool = field(default=False, compare=False)
    """Whether the Supervisor may have run one unseen. That matters only if it restarts again."""

    def runs_hook_for(self, leader_id: str) -> bool:
        """Return whether this result would run the hook: it is neither the first one, nor a repetition of that."""
        return self.skipped not in (_NO_RESULT, leader_id)

    def misses(self, leader_id: str) -> bool:
        """Return whether the service would not follow this leader, even if its Supervisor did."""
        return self.follows != leader_id and not self.runs_hook_for(leader_id)


@dataclass(frozen=True, slots=True)
class _ConfirmedResult:
    """The last result of an election that a Supervisor's census has shown."""

    leader: str = _NO_RESULT
    term: int = 0
    since: float = 0.0
    """Since when the Supervisor is known to have had no other result. 0 means since its start."""
    was_applied_before_cut: bool = False
    """Whether the service had this role when the controller lost contact, until the next result or census."""

    def is_replaced_by(self, leader_id: str) -> bool:
        return self.leader not in (_NO_RESULT, leader_id)

    def is_applied_at(self, time: float) -> bool:
        return time - self.since >= _HOOK_SECONDS


@dataclass(slots=True)
class RoleCheck:
    """Follows the role of the service in one container."""

    adoption: Adoption | None = None
    _process: Process | None = None
    _result: _ConfirmedResult = field(default_factory=_ConfirmedResult)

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
            self.adoption = Adoption(self._followed_leader(ran_until))
        return has_restarted

    def _followed_leader(self, time: float) -> str:
        """Return the id of the leader that the service followed at a time."""
        if self.adoption:
            return _UNKNOWN_LEADER if self.adoption.may_have_run_hook else self.adoption.follows
        return self._result.leader if self._result.is_applied_at(time) else _UNKNOWN_LEADER

    def record_result(self, leader_id: str) -> None:
        """Store that the Supervisor was sent a result. It may run the hook and end before its census is read."""
        if self.adoption and self.adoption.runs_hook_for(leader_id):
            self.adoption = replace(self.adoption, follows=_UNKNOWN_LEADER)
        elif self._result.is_replaced_by(leader_id):
            self._result = replace(self._result, since=_NEXT_CENSUS)
        self._result = replace(self._result, was_applied_before_cut=False)

    def record_gap(self, until: float) -> None:
        """Store that the Supervisor may have got results that this controller has missed.

        The gap matters only for the next restart: a Supervisor that has already restarted skips one result, and
        runs the hook for each later change.
        """
        self._result = replace(self._result, since=max(self._result.since, until))
        if self.adoption:
            self.adoption = replace(self.adoption, may_have_run_hook=True)

    def lose_contact(self, since: float) -> None:
        """Store that the Supervisor is cut off from the controller. The members on its side may elect another leader.

        They would raise the term. So if it is back with the same result, its service has had no other role.
        """
        if self.adoption is None and self._result.is_applied_at(since):
            self._result = replace(self._result, was_applied_before_cut=True)
        self.record_gap(until=_NEXT_CENSUS)

    def record_census(self, leader_id: str, term: int, now: float) -> None:
        """Store the leader of a finished election in the Supervisor's census."""
        last = self._result
        has_kept_role = last.was_applied_before_cut and (leader_id, term) == (last.leader, last.term)
        adoption = None if has_kept_role else self.adoption
        if adoption and adoption.misses(leader_id):
            self.adoption = replace(adoption, skipped=leader_id)
            self._result = replace(last, was_applied_before_cut=False)
            return
        runs_hook = last.is_replaced_by(leader_id) or (adoption and adoption.skipped != _NO_RESULT)
        self.adoption = None
        self._result = _ConfirmedResult(leader_id, term, since=now if runs_hook else min(last.since, now))
