"""Recognize the times in which a Supervisor stores a change, but never acts on it.

It restarts a service, or runs a hook, only in the pass of its main loop that brings the change. It does neither between
the start of the `init` hook and that of the process, nor during an election (testbed/supervisor.md#missed-changes).

A new pod without habitat.sh/wait-for-ring can get an applied value early, while `init` runs, or late, after its process
has started. This table says whether the service then runs with the value:

| `init`                        | `reconfigure` | early | late                               | best  | we send |
|-------------------------------|---------------|-------|------------------------------------|-------|---------|
| ignores the configuration     | none          | yes   | yes, after a restart               | early | late    |
| copies it                     | none          | no    | yes, after a restart               | late  | late    |
| ignores it                    | a hook        | yes   | if the hook reloads that setting   | early | early   |
| copies it                     | a hook        | no    | if the hook copies it, and reloads | late  | early   |
| has the value in its template | a hook        | no    | yes, after a restart               | late  | late    |

A Supervisor reports which hooks exist, but not what they do. So the first two rows share one timing, and late serves
both. The next two share one, too, and none serves both: early is certain for the third row, while late is certain for
neither. The last row shows in the members that have had the value before (`LateGroups`). Without such a member, it
looks like the third. `may_run_without_values` selects the pods that `status` names for these reasons.

A changed bind always waits for the start. A `reconfigure` hook has to reload it in any case, because providers move.
"""

from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass, field

from webhook.rings.gossip.reported import SupervisorIdentity
from webhook.rings.gossip.rumors import AppliedRumor
from webhook.rings.messages import Message
from webhook.rings.newcomers.applied import AppliedSummary
from webhook.rings.observation.supervisors import LiveSupervisor

MAX_DELAY_SECONDS = 30.0
"""A message is sent after this time in any case, because an `init` hook may be waiting for it."""


def would_be_missed(message: Message, identity: SupervisorIdentity, late_groups: Container[str] = ()) -> bool:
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
    is_value = isinstance(message.rumor, AppliedRumor) and not is_file
    if is_value and service.has_reconfigure_hook and member.pod.service_group not in late_groups:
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
class LateGroups:
    """The service groups whose new pods get the values late, although their package has a `reconfigure` hook.

    A change has restarted one of their services in spite of that hook, as a changed `init` or `run` hook does. Or their
    files wait for the `file-updated` hook, and a value may name one of those files.
    """

    _restarting: set[str] = field(default_factory=set)
    """A group stays here while it has values, because its only pod may end before the next one starts."""
    _with_late_files: set[str] = field(default_factory=set)

    def __contains__(self, group: object) -> bool:
        return group in self._restarting or group in self._with_late_files

    def update(self, members: Iterable[LiveSupervisor], applied: Sequence[AppliedSummary]) -> None:
        services = [(member.pod.service_group, member.service) for member in members if applied and member.service]
        self._restarting |= {group for group, s in services if s.has_reconfigure_hook and s.has_restarted_for_change}
        self._restarting &= {summary.group for summary in applied if summary.has_values}
        with_files = {summary.group for summary in applied if summary.files}
        self._with_late_files = {group for group, service in services if service.has_file_hook} & with_files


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
