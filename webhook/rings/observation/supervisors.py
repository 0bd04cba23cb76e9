"""Describe what one round has observed of the Supervisors of a ring."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace

from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import SUITABILITY_HOOK, Election, Position, Process, ReportedState
from webhook.rings.gossip.reported_services import LoadedService
from webhook.rings.observation.census import Census
from webhook.rings.observation.container_state import Stall
from webhook.rings.observation.crash_loops import CrashLoop
from webhook.rings.observation.reconfiguration import Outcome
from webhook.rings.observation.roles import Adoption


@dataclass(eq=False, kw_only=True)
class LastKnown:
    """What is known about the Supervisor in a pod, whether it answers now or not. Do not change it."""

    member_id: str = ""
    """The id with which it answers, or answered last."""
    unreachable_since: float | None = None
    """This is set while its container may still run, but does not answer. It is None after a certain end."""
    crashed_at: float = 0.0
    """The last known crash of its service, by the node's clock."""
    service_started_at: float | None = None
    """When the last known process of its service came up, by the node's clock."""
    is_down: bool = False
    """Whether its Supervisor refuses connections, while its service may still run."""
    adoption: Adoption | None = None
    """This is set if its Supervisor has restarted, and has run no hook for the service since."""
    returned_at: float = 0.0
    """When its pod first answered again after a long silence."""
    min_fenced_after: float = 0.0
    """The time that its last known configuration sets against habitat.sh/leader-fenced-after."""
    stall: Stall | None = None
    """This is set if its Supervisor hangs or is slow, while its service may still run."""
    stalled_since: float | None = None
    """When that began, if its pod has become unreachable since. `unreachable_since` is then the later time."""
    is_service_silent: bool = False
    """Whether its service does not respond to the controller either."""


@dataclass(frozen=True, slots=True)
class LiveSupervisor:
    """A Supervisor that has identified itself."""

    pod: RingPod
    member_id: str
    hooks: frozenset[str] | None = None
    """The optional hooks that its package has, or None while it reports no service."""
    reported: ReportedState | None = None
    """What it knows of its ring, or None if this round has not probed it."""
    crash_loop: CrashLoop | None = None
    census: Census = Census.UNKNOWN
    position: Position | None = None
    """What its `health-check` hook has printed, if this round has read that."""
    has_warning: bool = False
    """Whether that hook passed with a warning when its service was last checked."""
    service: LoadedService | None = None
    process: Process | None = None
    reconfiguration: Outcome | None = None

    @property
    def has_suitability_hook(self) -> bool:
        """Whether a hook of its package decides who leads."""
        return SUITABILITY_HOOK in (self.hooks or ())

    @property
    def election(self) -> Election | None:
        """The election in its own group, as it has reported it."""
        return self.reported.elections.get(self.pod.service_group) if self.reported else None

    @property
    def reported_leader(self) -> str | None:
        """The id of the member that leads according to its report."""
        return election.leader if (election := self.election) else None


@dataclass(frozen=True, slots=True, kw_only=True)
class Observation:
    """Everything that one round has learned about a ring."""

    pods: Sequence[RingPod]
    supervisors: Sequence[LiveSupervisor]
    """The live Supervisors, the oldest first. Truncated reports are omitted, because they lack the member list."""
    voters: Sequence[LiveSupervisor]
    """The same Supervisors with all of their reports. A truncated report still says who leads."""
    terminating: Sequence[LiveSupervisor]
    """The Supervisors that still answer in terminating pods of leader groups."""
    ended: Collection[str]
    """The ids of the members whose container has ended, because their pod is gone or has another Supervisor now."""
    probe_count: int
    membership_changed: bool
    """Whether a container has ended or a new Supervisor has answered since the last round."""
    probes_failed: bool
    """Whether a Supervisor that answered before has stopped answering."""

    def of_members(self) -> Observation:
        """Return it without the pods that have no peers. Repairs and elections must never involve those."""
        pods = [pod for pod in self.pods if pod.gossips]
        return replace(self, pods=pods, supervisors=members_of(self.supervisors), voters=members_of(self.voters))


def members_of(supervisors: Iterable[LiveSupervisor]) -> list[LiveSupervisor]:
    """Return the Supervisors that gossip with each other."""
    return [supervisor for supervisor in supervisors if supervisor.pod.gossips]


def by_group(supervisors: Iterable[LiveSupervisor]) -> dict[str, list[LiveSupervisor]]:
    """Return the members of each service group that elects a leader."""
    groups: dict[str, list[LiveSupervisor]] = {}
    for supervisor in supervisors:
        if supervisor.pod.has_leader_topology:
            groups.setdefault(supervisor.pod.service_group, []).append(supervisor)
    return groups


def oldest_first(supervisor: LiveSupervisor) -> tuple[float, str]:
    """Return a sort key that orders Supervisors by the start of their container."""
    return supervisor.pod.running_since or 0.0, supervisor.member_id
