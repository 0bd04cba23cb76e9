"""Reduce a pod to the few fields that rings need.

A pod from the API has 5 to 15 KiB, and ten times that as Python objects. A RingPod has about 1 KiB. Tenants can write a
megabyte into most fields, so strings that are too long for their purpose are dropped. `ring_pod` accepts any object,
and never raises an exception.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any

from webhook.annotations.binds import BINDS_VARIABLE, MAX_SERVICE_BINDS, ServiceBind, service_binds
from webhook.annotations.container import OWN_KEY_FLAGS, OWN_KEY_VARIABLES
from webhook.annotations.keys import CONFIG_GENERATION, PEERS, PREFIX, SWITCHOVER, SWITCHOVER_REFUSED
from webhook.annotations.kinds import BIND
from webhook.annotations.rings import Ring
from webhook.inject import record
from webhook.inject.env import RING_KEY, RING_SERVICE_VARIABLE
from webhook.inject.files import CONFIG_COPY_VOLUME, CONFIG_VOLUME, COPIER, FILES_VOLUME
from webhook.inject.membership import (
    APPOINTMENT_LABEL,
    FOLLOWER_LABEL,
    JOINS_LABEL,
    LEADER_LABEL,
    PEERS_VOLUME,
    UNHEALTHY_AFTER_LABEL,
)
from webhook.inject.probes import GATEWAY_TOKEN_VARIABLE
from webhook.inject.startup import checked_ports
from webhook.objects.raw import containers_of, controller_of, mapping, sequence
from webhook.plans.protection import read_protection
from webhook.rings.bound_services import Selectable, selectable
from webhook.rings.data_volume import DataVolume, data_volume
from webhook.rings.gossip.message import GOSSIP_PORT
from webhook.rings.service import HTTP_PORT, RING_LABEL

SELECTOR = PREFIX + "service"
"""The label that every injected pod has."""

LEADS = "true"
DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
_TEMPLATE_LABELS = ("pod-template-hash", "controller-revision-hash")

PEERS_MANAGER = "habitat-webhook-peers"
"""The field manager of the writes to habitat.sh/peers. managedFields has the time of its last write, which survives a
restart of the controller."""

LEADER_MANAGER = "habitat-webhook-leader"
"""The field manager of the label habitat.sh/leader, and of a leader's deletion cost, which users may set, too."""

UNKNOWN = "?"
"""This replaces the value of an annotation that is too long to come from the controller."""

_MAX_ANNOTATION_LENGTH = 1024
"""deploy/chart/templates/fence.yaml allows the controller to write no longer annotation."""

_MAX_NAME_LENGTH = 253
"""The API server limits the names of objects, but not all references to them."""

_MAX_CHECKED_PORTS = 8
_MAX_PORT_DIGITS = 5
_PORT_FALLBACKS = {
    "gossip_port": ("hab-gossip-udp", "HAB_LISTEN_GOSSIP", GOSSIP_PORT),
    "http_port": ("hab-http", "HAB_LISTEN_HTTP", HTTP_PORT),
}
"""Where to look for a port that is not in the record: the name of the container port, the variable, the default."""
_MAX_HOSTNAME_LENGTH = 63
_FINISHED_PHASES = ("Succeeded", "Failed")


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
    """The annotation that config_sources.py describes. It is UNKNOWN if the controller did not write the text."""
    files: str = ""
    by_rollout: bool = False
    """Whether the pod keeps the configuration with which it started."""
    copied_at: float | None = None
    """When the init container has made its copies, by the node's clock."""


@dataclass(frozen=True, slots=True)
class Gateway:
    """The HTTP gateway of a pod's Supervisor."""

    hostname: str = ""
    """The host name that the Supervisor reports. It is "" on the node's network, where pods share one name."""
    port: int = HTTP_PORT
    tls: bool = False
    has_token: bool = False
    """Whether the container's variables give it a token, either the managed one or the user's own."""
    managed_token: bool = False
    """Whether that token comes from the Secret that the controller creates for the pod's ring and namespace."""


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
    image: str = ""
    """The image of the Supervisor's container."""
    injected: bool
    """Whether the pod has the webhook's record of an injection."""
    resource_version: int = field(default=0, compare=False)
    """Comparisons ignore it, because most updates of a pod change no other field here."""

    # State
    node: str
    address: str
    """The first IPv4 address, or "" until there is one. It ends in ":port" if the gossip port is not the default."""
    has_started: bool
    running_since: float | None
    """When the Supervisor's container started, by the node's clock. It is None while the container does not run."""
    ready: bool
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
    optional_ports: tuple[int, ...] = ()
    """The ports for which its startup probe waits only for a while, if the controller may connect to them."""
    service_ports: tuple[int, ...] = ()
    """The TCP ports that the service of a leader group declares, if the controller may connect to them."""

    # Ring
    ring: Ring | None
    """The ring is None if discovery is external or none, or if `ring_label` is not the name of a ring."""
    ring_label: str
    has_peers_file: bool
    """Whether the pod receives peers from the controller, and may be a peer of others."""
    peers: tuple[str, ...] | None
    """The lines of the annotation, None if it is absent, or UNKNOWN alone if the controller did not write it."""
    peers_written_at: float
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
    """Whether there is evidence of data (`Protection.keeps_data`). A leader group without it may still have data."""
    data_volume: DataVolume | None = None
    unhealthy_after: float | None = None
    """The seconds after which an unhealthy leader is replaced, or None if it never is."""
    leader_label: str = ""
    """This is LEADS if Services select it as the leader, and otherwise empty."""
    has_stray_label: bool = False
    """Whether the label habitat.sh/leader has another value. The controller sets one while it labels another pod."""
    follower_label: str = ""
    has_deletion_cost: bool = False
    owns_deletion_cost: bool = False
    """Whether the controller wrote the deletion cost, and not a user."""
    switchover: str | None = None
    """The target of a requested switchover (see leadership/switchover.py), or None without a request."""
    switchover_refused: str = ""
    """The code with which the last request was refused."""

    @property
    def live(self) -> bool:
        """Whether it has an address that others can use as a peer."""
        return bool(self.address) and not self.terminating_or_finished

    @property
    def has_been_ready(self) -> bool:
        """Whether it has been Ready at any time since its container started."""
        started, unready = self.running_since, self.unready_since
        return self.ready or (started is not None and unready is not None and unready > started)

    @property
    def workload(self) -> tuple[str, str, str]:
        """The namespace, kind, and name of its workload. All ReplicaSets of a Deployment give the same result."""
        return self.namespace, self.owner.kind, self.owner.name.removesuffix(f"-{self.template_hash}")

    @property
    def rollout_kind(self) -> str:
        """The kind of its workload if that has rollouts, and otherwise an empty string."""
        kind = "Deployment" if self.owner.kind == "ReplicaSet" and self.template_hash else self.owner.kind
        return (
            kind if kind in ("Deployment", "StatefulSet", "DaemonSet") and self.owner.api_version == "apps/v1" else ""
        )

    @property
    def identity(self) -> tuple[Ring | None, str, bool]:
        """Its ring, its service group, and whether it elects. Pods share their data only if these are the same."""
        return self.ring, self.service_group, self.has_leader_topology

    def belongs_to(self, kind: str, name: str) -> bool:
        """Return whether it belongs to a workload of its namespace, directly or through a Deployment's ReplicaSet."""
        owner = ("ReplicaSet", f"{name}-{self.template_hash}") if kind == "Deployment" else (kind, name)
        return (self.owner.kind, self.owner.name) == owner

    def elects_separately_from(self, other: RingPod) -> bool:
        """Return whether two pods of one workload elect different leaders.

        That happens while a rollout changes their ring, service, or group.
        """
        same = self.has_leader_topology and other.has_leader_topology and self.workload == other.workload
        return same and (self.ring, self.service_group) != (other.ring, other.service_group)

    @property
    def path(self) -> str:
        return f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"


def ring_pod(pod: Mapping[str, Any]) -> RingPod:
    """Return the fields to keep of a pod that the API server has sent."""
    metadata, spec, status = mapping(pod, "metadata"), mapping(pod, "spec"), mapping(pod, "status")
    labels, annotations = mapping(metadata, "labels"), mapping(metadata, "annotations")
    injection = record.read(annotations)
    container = injection.container if injection else ""
    volumes = {v.get("name"): v for v in sequence(spec, "volumes")}
    target = _find_by_name(containers_of(pod), container)
    running, started = _container_start(status, container)
    namespace = sys.intern(str(metadata.get("namespace") or ""))
    label = labels.get(RING_LABEL) or labels.get(JOINS_LABEL) or ""
    peers = _bounded_annotation(annotations.get(PEERS))
    conditions = {str(condition.get("type")): condition for condition in sequence(status, "conditions")}
    condition, containers_ready = mapping(conditions, "Ready"), mapping(conditions, "ContainersReady").get("status")
    has_leader_topology = labels.get(PREFIX + "topology") == "leader"
    ready, transition = condition.get("status") == "True", _parse_time(condition.get("lastTransitionTime"))
    key = mapping(mapping(_find_by_name(sequence(target, "env"), RING_KEY[0]), "valueFrom"), "secretKeyRef")
    ring, token = (
        _parse_ring(label, namespace),
        _find_by_name(reversed(sequence(target, "env")), GATEWAY_TOKEN_VARIABLE),
    )
    token_secret = mapping(mapping(token, "valueFrom"), "secretKeyRef").get("name")
    binds = _service_binds(target, namespace)
    return RingPod(
        namespace=namespace,
        name=str(metadata.get("name") or ""),
        uid=str(metadata.get("uid") or ""),
        ring=ring,
        ring_label=sys.intern(label),
        has_peers_file=PEERS_VOLUME in volumes,
        injected=injection is not None,
        service_group=sys.intern(f"{labels.get(SELECTOR, '')}.{labels.get(PREFIX + 'group', '')}"),
        has_leader_topology=has_leader_topology,
        address=_address(status, _port("gossip_port", injection, target)),
        created=_parse_time(metadata.get("creationTimestamp")) or 0.0,
        terminating_or_finished=metadata.get("deletionTimestamp") is not None
        or status.get("phase") in _FINISHED_PHASES,
        deletion_deadline=_parse_time(metadata.get("deletionTimestamp")),
        finished=status.get("phase") in _FINISHED_PHASES,
        optional_ports=_ports_to_check(spec, checked_ports(mapping(target, "startupProbe")) or ()),
        service_ports=_ports_to_check(spec, _service_ports(injection, target)) if has_leader_topology else (),
        running_since=running,
        has_started=started,
        ready=ready,
        # The node controller changes only Ready (MarkPodsNotReady in Kubernetes' pkg/controller/util/node).
        node_lost=condition.get("status") == "False" and containers_ready == "True" and not spec.get("readinessGates"),
        node=sys.intern(_bounded_name(spec.get("nodeName"))),
        # Blank lines are kept, because a write tests for the exact old value and must repair them.
        peers=None if peers is None else tuple(peers.split("\n")) if peers else (),
        peers_written_at=_parse_time(next(_managed_fields(metadata, PEERS_MANAGER), {}).get("time")) or 0.0,
        config=_mounted_config(volumes, annotations, status),
        key=KeyUse(
            secret=_bounded_name(key.get("name")),
            present=_has_ring_key(target),
            declined=annotations.get(PREFIX + "ring-key") == "none",
            entry=sys.intern(_bounded_name(key.get("key")) or RING_KEY[1]),
        ),
        service_binds=binds,
        cluster_domain=_cluster_domain(target) if binds else "",
        selectable=selectable(labels, containers_of(pod)),
        owner=pod_owner(metadata),
        gateway=Gateway(
            hostname=_hostname(metadata, spec),
            port=_port("http_port", injection, target),
            tls=any(str(word).startswith("--certs") for word in sequence(target, "args")),
            has_token=bool(token.get("value") or token.get("valueFrom")),
            managed_token=ring is not None and token_secret == ring.token_secret_in(namespace),
        ),
        leader_label=LEADS if labels.get(LEADER_LABEL) == LEADS else "",
        has_stray_label=(labels.get(LEADER_LABEL) or LEADS) != LEADS,
        has_deletion_cost=DELETION_COST in annotations,
        owns_deletion_cost=DELETION_COST in annotations
        and any(map(_owns_cost, _managed_fields(metadata, LEADER_MANAGER))),
        template_hash=sys.intern(next((labels[name] for name in _TEMPLATE_LABELS if name in labels), "")),
        image=sys.intern(_bounded_name(target.get("image"))),
        unready_since=None if ready else transition,
        accepted_at=_parse_time(status.get("startTime")),
        ready_since=transition if ready else None,
        follower_label=sys.intern(labels.get(FOLLOWER_LABEL) or ""),
        switchover=_bounded_annotation(annotations.get(SWITCHOVER)),
        switchover_refused=_bounded_name(annotations.get(SWITCHOVER_REFUSED)),
        controller_picks_leader=labels.get(APPOINTMENT_LABEL) != "none",
        stateless=annotations.get(PREFIX + "stateless") == "true",
        keeps_data=injection is not None and read_protection(pod, injection).keeps_data,
        data_volume=data_volume(spec, target, labels.get(SELECTOR, "")),
        unhealthy_after=_parse_int_label(labels.get(UNHEALTHY_AFTER_LABEL)),
        resource_version=int(metadata.get("resourceVersion") or 0),
    )


def _mounted_config(
    volumes: Mapping[str, Any], annotations: Mapping[str, Any], status: Mapping[str, Any]
) -> MountedConfig:
    config, by_rollout = mapping(volumes, CONFIG_VOLUME), CONFIG_COPY_VOLUME in volumes
    copier = _find_by_name(sequence(status, "initContainerStatuses"), COPIER)
    run = mapping(mapping(copier, "state"), "terminated")
    # With `by_rollout`, a later run keeps the copies of the first one, whose time is no longer known.
    copied_at = status.get("startTime") if by_rollout and copier.get("restartCount") else run.get("startedAt")
    return MountedConfig(
        map=_bounded_name(mapping(config, "configMap").get("name")),
        secret=_bounded_name(mapping(config, "secret").get("secretName")),
        generation=_bounded_annotation(annotations.get(CONFIG_GENERATION)),
        files=_bounded_name(mapping(mapping(volumes, FILES_VOLUME), "secret").get("secretName")),
        by_rollout=by_rollout,
        copied_at=_parse_time(copied_at) if run.get("exitCode") == 0 else None,
    )


def full_name(pod: RingPod) -> str:
    """Return a pod's "namespace/name"."""
    return f"{pod.namespace}/{pod.name}"


def short_name(pod: RingPod, namespace: str | None) -> str:
    """Return the name of a pod, with its namespace only if that differs from the given one."""
    return pod.name if pod.namespace == namespace else full_name(pod)


def _bounded_annotation(text: Any) -> str | None:
    return None if text is None else str(text) if len(str(text)) <= _MAX_ANNOTATION_LENGTH else UNKNOWN


def _bounded_name(name: Any) -> str:
    """Return the name of another object, or "" if the value is too long to be a name."""
    text = str(name or "")
    return text if len(text) <= _MAX_NAME_LENGTH else ""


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
    present = [pod for pod in pods if pod.injected and not pod.terminating_or_finished]
    if any(pod.has_peers_file and pod.ready and pod.namespace == ring.namespace for pod in present):
        return []
    return [pod for pod in present if not pod.has_peers_file and pod.has_started and pod.running_since is None]


def _parse_ring(label: str, namespace: str) -> Ring | None:
    try:
        return Ring.from_label(label, namespace)
    except ValueError:  # A user wrote the label. The webhook writes only valid names.
        return None


def _find_by_name(containers: Any, name: str) -> Mapping[str, Any]:
    return next((c for c in containers if c.get("name") == name), {}) if name else {}


def _variable(container: Mapping[str, Any], name: str) -> str:
    return str(_find_by_name(reversed(sequence(container, "env")), name).get("value") or "")


def _service_binds(container: Mapping[str, Any], namespace: str) -> tuple[ServiceBind, ...]:
    texts = _variable(container, BINDS_VARIABLE).split(",", MAX_SERVICE_BINDS)[:MAX_SERVICE_BINDS]
    binds = service_binds(text for text in texts if text and not BIND.describe_problem(text))
    return tuple(replace(bind, namespace=bind.namespace or namespace) for bind in binds)


def _cluster_domain(container: Mapping[str, Any]) -> str:
    """Return the end of the name of the ring's Service, which is SERVICE.NAMESPACE.svc.DOMAIN."""
    return sys.intern(_bounded_name(_variable(container, RING_SERVICE_VARIABLE).split(".", 3)[-1]))


def _address(status: Mapping[str, Any], port: int) -> str:
    """Return the IPv4 address, because the Supervisor panics on an IPv6 peer (testbed/supervisor.md#peers)."""
    addresses = [entry.get("ip") or "" for entry in sequence(status, "podIPs")] or [status.get("podIP") or ""]
    address = next((a for a in addresses if a and ":" not in a), "")
    return f"{address}:{port}" if address and port != GOSSIP_PORT else address


def _port(field: str, injection: record.Record | None, container: Mapping[str, Any]) -> int:
    """Return a port of the Supervisor.

    The result is always valid, because other Supervisors exit if a peer's port is not (testbed/supervisor.md#peers).
    Pods from the first release have no ports in their record.
    """
    if injection and field in injection.ports:
        return injection.ports[field]
    name, variable, default = _PORT_FALLBACKS[field]
    declared = _find_by_name(sequence(container, "ports"), name).get("containerPort")
    configured = _variable(container, variable).rpartition(":")[2]
    listen_port = (
        int(configured) if configured.isascii() and configured.isdigit() and len(configured) <= _MAX_PORT_DIGITS else 0
    )
    return next(filter(record.is_port, (declared, listen_port)), default)


def _service_ports(injection: record.Record | None, container: Mapping[str, Any]) -> list[Any]:
    own = [_port(name, injection, container) for name in _PORT_FALLBACKS]
    declared = (port for port in sequence(container, "ports") if port.get("protocol") in (None, "TCP"))
    return [port.get("containerPort") for port in declared if port.get("containerPort") not in own]


def _ports_to_check(spec: Mapping[str, Any], ports: Sequence[Any]) -> tuple[int, ...]:
    """Return none on the node's network, where a tenant could make the controller scan the ports of the node."""
    is_allowed = not spec.get("hostNetwork") and len(ports) <= _MAX_CHECKED_PORTS and all(map(record.is_port, ports))
    return tuple(ports) if is_allowed else ()


def _hostname(metadata: Mapping[str, Any], spec: Mapping[str, Any]) -> str:
    if spec.get("hostNetwork"):
        return ""
    return str(spec.get("hostname") or metadata.get("name") or "")[:_MAX_HOSTNAME_LENGTH].rstrip("-.")


def _container_start(status: Mapping[str, Any], container: str) -> tuple[float | None, bool]:
    """Return when the Supervisor's running container started, and whether it has ever started."""
    container_status = _find_by_name(sequence(status, "containerStatuses"), container)
    container_status = container_status or _find_by_name(sequence(status, "initContainerStatuses"), container)
    state = mapping(container_status, "state")
    since = _parse_time(mapping(state, "running").get("startedAt"))
    started = (
        since is not None or bool(container_status.get("restartCount")) or bool(mapping(container_status, "lastState"))
    )
    return since, started or "terminated" in state


def _managed_fields(metadata: Mapping[str, Any], manager: str) -> Iterator[dict[str, Any]]:
    return (entry for entry in sequence(metadata, "managedFields") if entry.get("manager") == manager)


def _owns_cost(entry: Mapping[str, Any]) -> bool:
    return f"f:{DELETION_COST}" in mapping(mapping(mapping(entry, "fieldsV1"), "f:metadata"), "f:annotations")


def _parse_int_label(text: str | None) -> int | None:
    """Return the number that the webhook has written into a label, or None for any other value."""
    return int(text) if text and text.isascii() and text.isdigit() else None


def _has_ring_key(container: Mapping[str, Any]) -> bool:
    """Return whether the Supervisor gets a ring key, either a managed one or the user's own."""
    return any(variable.get("name") in OWN_KEY_VARIABLES for variable in sequence(container, "env")) or any(
        str(word).partition("=")[0] in OWN_KEY_FLAGS for word in sequence(container, "args")
    )


def pod_owner(metadata: Mapping[str, Any]) -> Owner:
    """Return the owner of a pod with this metadata."""
    if reference := controller_of({"metadata": metadata}):
        return Owner(*(sys.intern(_bounded_name(reference.get(key))) for key in ("apiVersion", "kind", "name", "uid")))
    return Owner("v1", "Pod", str(metadata.get("name") or ""), str(metadata.get("uid") or ""))


def _parse_time(text: Any) -> float | None:
    try:
        return datetime.fromisoformat(text).timestamp()
    except (TypeError, ValueError):
        return None
