"""Recognize the times in which a Supervisor stores a change, but never acts on it.

It restarts a service, or runs a hook, only in the pass of its main loop that brings the change. It does neither between
the start of the `init` hook and that of the process, nor during an election (testbed/supervisor.md#missed-changes).

A new pod without habitat.sh/wait-for-ring can get an applied value early, while `init` runs, or late, after its process
has started. This table says whether the service then runs with the value:

| `init` copies the configuration | `reconfigure` hook | early | late                               | best  | we send |
|---------------------------------|--------------------|-------|------------------------------------|-------|---------|
| no                              | none               | yes   | yes, after a restart               | early | late    |
| yes                             | none               | no    | yes, after a restart               | late  | late    |
| no                              | yes                | yes   | if the hook reloads that setting   | early | early   |
| yes                             | yes                | no    | if the hook copies it, and reloads | late  | early   |

A Supervisor reports which hooks exist, but not what they do. So the first two rows share one timing, and so do the last
two. Late serves both of the first two. No timing serves both of the last two. Early is certain for the third row, while
late is certain for neither. `may_run_without_values` selects the pods that `status` names for that reason.

A changed bind always waits for the start. A `reconfigure` hook has to reload it in any case, because providers move.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from webhook.rings.gossip.reported import SupervisorIdentity
from webhook.rings.gossip.rumors import AppliedRumor
from webhook.rings.messages import Message
from webhook.rings.observation.supervisors import LiveSupervisor

MAX_DELAY_SECONDS = 30.0
"""A message is sent after this time in any case, because an `init` hook may be waiting for it."""


def would_be_missed(message: Message, identity: SupervisorIdentity) -> bool:
    """Return whether a change is better sent later. The service must be waiting neither for its ring nor for a bind."""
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
    if isinstance(message.rumor, AppliedRumor) and not is_file and service.has_reconfigure_hook:
        return False
    # Without these hooks, the process reads the change when it starts.
    return service.has_file_hook if is_file else service.has_init_hook


def may_run_without_values(member: LiveSupervisor) -> bool:
    """Return whether a service may lack the applied values of its group, even if its Supervisor has them.

    Gossip can bring them early or late, whatever the controller does. Only a restart shows that they have come late.
    """
    service = member.service
    if service is None or member.pod.waits_for_ring or member.pod.has_leader_topology:
        return False
    return service.has_reconfigure_hook or (service.has_init_hook and not service.has_restarted_for_change)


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
