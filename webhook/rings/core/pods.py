"""Define the few fields of a pod that rings need. `pod_parser` reads them.

A pod from the API has 5 to 15 KiB, and ten times that as Python objects. A RingPod has about 1 KiB.
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass, field

from webhook.common.names.keys import PREFIX
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import DEPLOYMENT_HASH, Workload
from webhook.inject.annotations.binds import ServiceBind
from webhook.inject.env import RING_KEY
from webhook.rings.core.data_volume import DataVolume
from webhook.rings.core.selectable import Selectable
from webhook.rings.core.service import HTTP_PORT

SELECTOR = PREFIX + "service"
"""The label that every injected pod has."""

LEADS = "true"
DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"

PEERS_MANAGER = "habitat-webhook-peers"
"""The field manager of the writes to habitat.sh/peers. managedFields has the time of its last write, which survives a
restart of the controller."""

LEADER_MANAGER = "habitat-webhook-leader"
"""The field manager of the label habitat.sh/leader, and of a leader's deletion cost, which users may set, too."""

UNKNOWN = "?"
"""This replaces the value of an annotation that is too long to come from the controller."""


@dataclass(frozen=True, slots=True)
class Owner:
    """The controller of a pod, from its ownerReference. A pod without one is its own owner."""

    api_version: str
    kind: str
    name: str
    uid: str

    def reference(self, namespace: str) -> dict[str, str]:
        """Return the reference to the owner for an Event."""
        return {
            "apiVersion": self.api_version,
            "kind": self.kind,
            "namespace": namespace,
            "name": self.name,
            "uid": self.uid,
        }


@dataclass(frozen=True, slots=True)
class KeyUse:
    """How a pod's Supervisor gets its ring key."""

    secret: str = ""
    """The name of the Secret with the key, or "" if there is none."""
    present: bool = False
    """Whether the Supervisor has a key, from that Secret or from the user's own settings."""
    declined: bool = False
    """Whether the pod's own annotation opts out of a key."""
    entry: str = RING_KEY[1]
    """The entry of that Secret which has the key."""


@dataclass(frozen=True, slots=True)
class MountedConfig:
    """The ConfigMap or the Secret that holds the configuration of a pod's service, and the Secret with its files."""

    map: str = ""
    secret: str = ""
    generation: str | None = None
    """The annotation that configuration/sources.py describes. It is UNKNOWN if the controller did not write it."""
    files: str = ""
    by_rollout: bool = False
    """Whether the pod keeps the configuration with which it started."""
    copied_at: float | None = None
    """When the init container has made its copies, by the node's clock."""
    filled_at: float | None = None
    """When the kubelet wrote the user.toml that was copied, if the init container has reported that."""
    files_filled_at: float | None = None


@dataclass(frozen=True, slots=True)
class Gateway:
    """The HTTP gateway of a pod's Supervisor."""

    hostname: str = ""
    """The host name that the Supervisor reports. It is "" on the node's network, where pods share one name."""
    hostname_override: str = ""
    """The name that it reports instead, if its kubelet has the feature gate HostnameOverride."""
    port: int = HTTP_PORT
    tls: bool = False
    is_restricted: bool = False
    """Whether the container's args turn it off, or make it require a client certificate."""
    has_token: bool = False
    """Whether the container's variables give it a token, either the managed one or the user's own."""
    managed_token: bool = False
    """Whether that token comes from the Secret that the controller creates for the pod's ring and namespace."""
    own_secret: str = ""
    """The Secret with the token, if it is another one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RingPod:
    """A pod that belongs to a ring, or claims to. Times are seconds since the epoch."""

    # Identity
    namespace: str
    name: str
    uid: str
    owner: Owner
    created: float
    template_hash: str = ""
    template_label: str = DEPLOYMENT_HASH
    """The name of the label that has this hash."""
    image: str = ""
    """The image of the Supervisor's container."""
    injected: bool
    """Whether the pod has the webhook's record of an injection."""
    is_restored: bool = False
    """Whether it was created from a backup, and not by its workload."""
    resource_version: int = field(default=0, compare=False)
    """Comparisons ignore it, because most updates of a pod change no other field here."""

    # State
    node: str
    address: str
    """The first IPv4 address, or "" until there is one. It ends in ":port" if the gossip port is not the default."""
    has_started: bool
    lacks_reference: bool = False
    """Whether the kubelet cannot configure the Supervisor's container, as when a Secret of its variables is missing."""
    running_since: float | None
    """When the Supervisor's container started, by the node's clock. It is None while the container does not run."""
    ready: bool
    has_readiness_probe: bool = True
    ready_since: float | None = None
    unready_since: float | None = None
    accepted_at: float | None = None
    """When the kubelet first reported on the pod."""
    node_lost: bool = False
    """Whether Kubernetes has marked it as not Ready because its kubelet no longer reports. It may still run."""
    terminating_or_finished: bool
    deletion_deadline: float | None = None
    """When the grace period of a pod that is being deleted ends."""
    finished: bool = False
    finished_at: float = 0.0
    failure: str = ""
    """The kubelet's reason and message, if it has evicted or rejected the pod."""
    optional_ports: tuple[int, ...] = ()
    """The ports for which its startup probe waits only for a while, if the controller may connect to them."""
    declared_ports: tuple[int, ...] = ()
    """The TCP ports that its service declares, if the controller may connect to them, and ready-port is not none."""
    service_ports: tuple[int, ...] = ()
    """The TCP ports that the service of a leader group declares, if the controller may connect to them."""

    # Ring
    ring: Ring | None
    """The ring is None if discovery is external or none, or if `ring_label` is not the name of a ring."""
    ring_label: str
    has_implicit_ring: bool = False
    """Whether the webhook has chosen its ring, because nothing names one."""

    has_peers_file: bool
    """Whether the pod receives peers from the controller, and may be a peer of others."""
    gossips: bool = True
    """Whether its Supervisor is a member of the ring. With discovery services, only the controller talks to it."""
    peers: tuple[str, ...] | None
    """The lines of the annotation, None if it is absent, or UNKNOWN alone if the controller did not write it."""
    peers_written_at: float
    waits_for_ring: bool = False
    """Whether each of its containers waits for `awaited_members` before it starts the service."""
    awaited_members: str | None = None
    """The text of that annotation, or None if it is absent."""
    key: KeyUse = KeyUse()
    gateway: Gateway = Gateway()
    config: MountedConfig = MountedConfig()

    # Binds
    service_binds: tuple[ServiceBind, ...] = ()
    """Its binds to Services. Each has a namespace."""
    cluster_domain: str = ""
    """This is "" unless it binds to a Service."""
    selectable: Selectable = field(default_factory=Selectable)

    # Leadership
    service_group: str
    has_leader_topology: bool
    controller_picks_leader: bool = True
    stateless: bool = False
    keeps_data: bool = False
    """Whether there is evidence of data (`PodData.is_evident`). A leader group without it may still have data."""
    replicates: bool = False
    """Whether its manifest shows that followers copy the leader (`Protection.is_known_to_replicate`)."""
    ignores_elections: bool = False
    """Whether its hooks are known to keep a leader's service in its role when the Supervisor steps down."""
    reads_replication_field: bool = False
    """Whether it has the readiness command of Redis, which also fails while the service loads, or cannot save."""
    cluster_defect: str = ""
    """Why its package does not work in several pods like this one, or "" if nothing is known."""
    data_volume: DataVolume | None = None
    unhealthy_after: float | None = None
    """The seconds after which an unhealthy leader is replaced, or None if it never is."""
    fenced_after: float | None = None
    """The seconds after which its service refuses writes as an isolated leader, or None if it declares none."""
    hang_seconds: float = math.inf
    """The kubelet has ended the container this long after its Supervisor has stopped responding, if it ever does."""
    leader_label: str = ""
    """This is LEADS if Services select it as the leader, and otherwise empty."""
    has_stray_label: bool = False
    """Whether the label habitat.sh/leader has another value. The controller sets one while it labels another pod."""
    follower_label: str = ""
    has_deletion_cost: bool = False
    owns_deletion_cost: bool = False
    """Whether the controller wrote the deletion cost, and not a user."""
    switchover: str | None = None
    """The target of a requested switchover (see leaders/switchover.py), or None without a request."""
    switchover_refused: str = ""
    """The code with which the last request was refused."""

    @property
    def live(self) -> bool:
        """Whether it has an address that others can use as a peer."""
        return bool(self.address) and not self.terminating_or_finished

    @property
    def is_deleted(self) -> bool:
        """Whether it is terminating. A pod that the kubelet has evicted is finished, and stays listed."""
        return self.deletion_deadline is not None if self.finished else self.terminating_or_finished

    @property
    def lifecycle_state(self) -> tuple[str, float | None, bool]:
        """Where it runs, since when, and whether it is terminating."""
        return self.address, self.running_since, self.terminating_or_finished

    @property
    def has_been_ready(self) -> bool:
        """Whether it has been Ready at any time since its container started."""
        started, unready = self.running_since, self.unready_since
        return self.ready or (started is not None and unready is not None and unready > started)

    @property
    def workload(self) -> Workload:
        """Its workload. All ReplicaSets of a Deployment or an Argo Rollout give the same result."""
        owner, template = self.owner, (self.template_label, self.template_hash)
        return Workload.of_owner(self.namespace, owner.api_version, owner.kind, owner.name, template)

    @property
    def version(self) -> Workload:
        """The object that a blue/green release has for each version: a workload, or the ReplicaSet of a Rollout."""
        workload, owner = self.workload, self.owner
        return Workload(self.namespace, "apps", owner.kind, owner.name) if workload.is_argo_rollout else workload

    @property
    def identity(self) -> tuple[Ring | None, str, bool]:
        """Its ring, its service group, and whether it elects. Pods share their data only if these are the same."""
        return self.ring, self.service_group, self.has_leader_topology

    def belongs_to(self, kind: str, name: str) -> bool:
        """Return whether this is its workload or its direct owner. As in kubectl, the kind's case does not matter."""
        return any((owner.kind.lower(), owner.name) == (kind.lower(), name) for owner in (self.workload, self.owner))

    def elects_separately_from(self, other: RingPod) -> bool:
        """Return whether two pods of one workload elect different leaders.

        That happens while a rollout changes their ring, service, or group.
        """
        same = self.has_leader_topology and other.has_leader_topology and self.workload == other.workload
        return same and (self.ring, self.service_group) != (other.ring, other.service_group)

    @property
    def path(self) -> str:
        return f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"


def full_name(pod: RingPod) -> str:
    """Return a pod's "namespace/name"."""
    return f"{pod.namespace}/{pod.name}"


def short_name(pod: RingPod, namespace: str | None) -> str:
    """Return the name of a pod, with its namespace only if that differs from the given one."""
    return pod.name if pod.namespace == namespace else full_name(pod)


def leader_groups(pods: Iterable[RingPod]) -> dict[str, list[RingPod]]:
    """Return the pods of each group that elects a leader, by service group."""
    groups: dict[str, list[RingPod]] = {}
    for pod in pods:
        if pod.has_leader_topology:
            groups.setdefault(pod.service_group, []).append(pod)
    return groups


def stranded_pods(ring: Ring, pods: Iterable[RingPod]) -> list[RingPod]:
    """Return the pods of a ring that have discovery dns and cannot start, because its DNS name has no address.

    The name resolves to the Ready pods with discovery managed in the ring's own namespace.
    """
    present = [pod for pod in pods if pod.injected and pod.gossips and not pod.terminating_or_finished]
    if any(pod.has_peers_file and pod.ready and pod.namespace == ring.namespace for pod in present):
        return []
    return [pod for pod in present if not pod.has_peers_file and pod.has_started and pod.running_since is None]
