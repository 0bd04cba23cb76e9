"""The report that `habitat-webhook status` shows: workloads, and rings with their Service, keys, pods and findings.

The values of the enums appear in the JSON output, so they must not change.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from enum import Enum

from webhook.admission.protection import ReplicationCheck
from webhook.common.findings.model import Finding
from webhook.common.names.rings import Ring, is_shared, may_join
from webhook.common.objects.owners import Workload
from webhook.diagnosis.channels import FollowerStatus
from webhook.diagnosis.status.graph import PeerGraph
from webhook.diagnosis.unchecked import Unchecked, failure_findings
from webhook.rings.core.pods import LEADS, RingPod
from webhook.rings.leaders.effects.follower_label import FOLLOWS
from webhook.rings.leaders.record import Record
from webhook.rings.reporting.health import RingHealth


class PodState(Enum):
    """The state of a pod in its ring."""

    RUNNING = "running"
    RESTARTING = "restarting"
    STARTING = "starting"
    WAITS_FOR_KEY = "waits for key"
    TERMINATING = "going"
    """The pod is terminating or has finished."""

    NOT_INJECTED = "not injected"
    NODE_LOST = "node lost"


class PeerListState(Enum):
    """Whether the peer list of a pod names a live pod."""

    YES = "yes"
    NO = "no"
    FIRST = "first"
    """It does not, but the pod is the oldest of its ring and needs no peers."""

    UNKNOWN = "unknown"
    """The peers may be in namespaces that were not read."""

    NONE = "none"
    """The pod gets no peer list."""


class Presence(Enum):
    """The state of a ring's Service or of its key Secret."""

    PRESENT = "present"
    MISSING = "missing"
    FOREIGN = "foreign"
    """It exists, but the controller did not create it."""

    DRIFTED = "drifted"
    UNNEEDED = "not needed"
    """It does not exist, and no pod needs it."""

    UNCHECKED = "not checked"


@dataclass(frozen=True, slots=True)
class Scope:
    """The part of the cluster that was read."""

    namespace: str = ""
    """The namespace, or "" for all namespaces."""

    shared_rings: frozenset[str] | None = None
    """The shared rings of the installation, or None if they are unknown."""

    rings_with_pods_elsewhere: frozenset[Ring] = frozenset()
    """The rings of this namespace that have, or may have, pods in other namespaces."""

    def includes(self, namespace: str) -> bool:
        """Return whether a namespace was read."""
        return self.namespace in ("", namespace)

    def is_partial(self, ring: Ring) -> bool:
        """Return whether a ring may have pods that were not read."""
        if not self.namespace:
            return False
        has_guests = ring in self.rings_with_pods_elsewhere or is_shared(self.shared_rings or (), ring)
        return ring.namespace != self.namespace or has_guests

    def names_unshared_ring(self, pod: RingPod) -> bool:
        """Return whether a pod names a ring of another namespace that is known not to be shared."""
        shared = self.shared_rings
        return pod.ring is not None and shared is not None and not may_join(shared, pod.ring, pod.namespace)


@dataclass(frozen=True, slots=True)
class Peer:
    """One entry of a peer list. `pod` is the live pod of the ring that has this address, if one is known."""

    address: str
    pod: RingPod | None


@dataclass(frozen=True, slots=True)
class PodStatus:
    """A pod and its peer list."""

    pod: RingPod
    state: PodState
    peer_list_state: PeerListState
    peers: tuple[Peer, ...] = ()
    package: str = ""
    release: str = ""
    restarts: int = 0

    @property
    def serves(self) -> bool:
        """Whether it is Ready, and not only because Kubernetes has not noticed yet that its node is lost."""
        return self.pod.ready and self.state is not PodState.NODE_LOST

    @property
    def role(self) -> str | None:
        """The role that the pod's labels give it in a leader group: "leader", "follower", or None."""
        if self.state in (PodState.TERMINATING, PodState.NODE_LOST):
            return None
        if self.pod.leader_label == LEADS:
            return "leader"
        return "follower" if self.pod.follower_label == FOLLOWS else None


@dataclass(frozen=True, slots=True)
class ServiceStatus:
    """The state of a ring's Service. `drift` describes each field that differs from what the controller sets."""

    presence: Presence
    drift: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class KeyStatus:
    """The Secret that holds a ring's key in one namespace. It is `managed` if the controller creates it."""

    namespace: str
    secret: str
    managed: bool
    presence: Presence


@dataclass(frozen=True, slots=True)
class FailoverTime:
    """The seconds for which clients typically cannot write after the leader's node has died."""

    seconds: int | None
    """This is None if writes would not resume without that node or its pods."""
    seconds_in_own_ring: int | None
    remark: str = ""
    """Why there is no time, or how another placement would shorten it."""


@dataclass(frozen=True, slots=True)
class RingStatus:
    """The state of one ring."""

    ring: Ring
    partial: bool
    """Whether the ring may have pods that were not read."""

    service: ServiceStatus
    keys: tuple[KeyStatus, ...]
    pods: tuple[PodStatus, ...]
    graph: PeerGraph
    health: RingHealth | None
    """What the Supervisors last reported, as `health.decide_health` has corrected it, or None without a report."""

    findings: tuple[Finding, ...]
    groups: Mapping[str, Record] = field(default_factory=dict)
    """The controller's record of each leader group that has pods."""

    replication: Mapping[str, ReplicationCheck] = field(default_factory=dict)
    """How far the record of each of these groups can be trusted to name the pods that have the data."""

    failover: Mapping[str, FailoverTime] = field(default_factory=dict)

    @property
    def is_whole(self) -> bool:
        """Whether the ring has several members, and all of them know each other."""
        is_lost = any(pod.state is PodState.NODE_LOST for pod in self.pods)
        return self.health is not None and self.health.whole and self.health.members > 1 and not is_lost


class RolloutState(Enum):
    """How far the last rollout of a workload has come."""

    COMPLETE = "complete"
    IN_PROGRESS = "in progress"
    STUCK = "stuck"
    """It has exceeded its deadline, or it waits for pods that fail or are refused."""
    PAUSED = "paused"
    ON_DELETE = "waits for deletions"


@dataclass(frozen=True, slots=True)
class WorkloadStatus:
    """The summary of one workload."""

    workload: Workload
    package: str
    releases: tuple[str, ...]
    """The releases of its pods, beginning with that of the oldest pod."""
    ready: int
    desired: int
    restarts: int
    is_crashing: bool
    """Whether a service keeps restarting inside its container, which `restarts` does not count."""
    has_leader_topology: bool
    leader: str
    """The name of its pod that leads, or "" if none does."""
    rollout: RolloutState | None
    """This is None if the workload has no rollouts, or was not read."""

    @property
    def lacks_ready_pod(self) -> bool:
        return self.desired > 0 and not self.ready


@dataclass(frozen=True, slots=True)
class RingReport:
    """The state of all rings in a scope."""

    scope: Scope
    rings: tuple[RingStatus, ...]
    outside: tuple[PodStatus, ...]
    """The pods that are in no ring."""

    findings: tuple[Finding, ...]
    """The findings about the pods that are in no ring."""

    followers: tuple[FollowerStatus, ...] = ()
    """The workloads that follow a Builder channel."""

    workloads: tuple[WorkloadStatus, ...] = ()
    workload_findings: tuple[Finding, ...] = ()
    """The findings about the installation, and about workloads, which may have no pod at all."""

    unchecked: tuple[Unchecked, ...] = ()

    @property
    def pods(self) -> list[PodStatus]:
        return [*(pod for ring in self.rings for pod in ring.pods), *self.outside]

    @property
    def general_findings(self) -> list[Finding]:
        """The findings about failed requests, the installation, and workloads."""
        return [*failure_findings(self.unchecked), *self.workload_findings]

    @property
    def all_findings(self) -> list[Finding]:
        """The findings about all rings, followed by those about pods in no ring, and by the general ones."""
        return [*(finding for ring in self.rings for finding in ring.findings), *self.findings, *self.general_findings]

    def with_findings(self, change: Callable[[Finding], Finding]) -> RingReport:
        """Return the report with each finding changed."""

        def changed(findings: Iterable[Finding]) -> tuple[Finding, ...]:
            return tuple(map(change, findings))

        return replace(
            self,
            rings=tuple(replace(ring, findings=changed(ring.findings)) for ring in self.rings),
            findings=changed(self.findings),
            workload_findings=changed(self.workload_findings),
        )
