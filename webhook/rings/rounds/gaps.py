"""Recognize the times in which a Supervisor stores a change, but never acts on it.

It restarts a service, or runs a hook, only in the pass of its main loop that brings the change. It does neither between
the start of the `init` hook and that of the process, nor during an election (testbed/supervisor.md#missed-changes).
"""

from __future__ import annotations

from dataclasses import dataclass, field

from webhook.rings.gossip.reported import SupervisorIdentity
from webhook.rings.gossip.rumors import AppliedRumor
from webhook.rings.messages import Message

MAX_DELAY_SECONDS = 30.0
"""A message is sent after this time in any case, because an `init` hook may be waiting for it."""


def would_be_missed(message: Message, identity: SupervisorIdentity) -> bool:
    """Return whether a service would miss a change. The service must be waiting neither for its ring nor for a bind."""
    member, service = message.recipient, identity.service
    if service is None:
        return False  # The Supervisor reads everything when it loads the service.
    is_file = isinstance(message.rumor, AppliedRumor) and message.rumor.name.file is not None
    election = member.election if member.pod.has_leader_topology else None
    is_running = identity.process.pid is not None if identity.process else member.pod.has_been_ready
    if is_running:
        return election is not None and not election.finished and not is_file
    waits_for_leader = member.pod.has_leader_topology and not (election and election.finished)
    if waits_for_leader or identity.crashes:
        return False  # The next `init` hook reads the change. A service may crash until it has that change.
    # Without these hooks, the process reads the change when it starts.
    return service.has_file_hook if is_file else service.has_init_hook


@dataclass(slots=True)
class Delays:
    """Limits how long the messages to a pod wait. A restart of its container does not extend that time."""

    _began_at: dict[str, float] = field(default_factory=dict)

    def may_continue(self, uid: str, now: float) -> bool:
        return now - self._began_at.setdefault(uid, now) < MAX_DELAY_SECONDS

    def end(self, uid: str) -> None:
        self._began_at.pop(uid, None)

    def expire(self, now: float) -> None:
        self._began_at = {uid: time for uid, time in self._began_at.items() if now - time < 2 * MAX_DELAY_SECONDS}
