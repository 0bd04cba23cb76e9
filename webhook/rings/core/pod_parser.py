"""Reduce a pod from the API server to a RingPod.

Tenants can write a megabyte into most fields, so strings that are too long for their purpose are dropped. `ring_pod`
accepts any object, and never raises an exception.
"""

import math
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any, NamedTuple

from webhook.admission.clustered import read_clustering
from webhook.admission.protection import InjectedPod, read_injected
from webhook.common.names.keys import (
    AWAITED_MEMBERS,
    CONFIG_GENERATION,
    PEERS,
    PREFIX,
    RESTORE_LABEL,
    SWITCHOVER,
    SWITCHOVER_REFUSED,
)
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import template_label
from webhook.common.objects.raw import containers_of, controller_of, mapping, objects, sequence
from webhook.common.text import escape_controls, truncate
from webhook.inject import copy_script, known_scripts, record
from webhook.inject.annotations.binds import BINDS_VARIABLE, MAX_SERVICE_BINDS, ServiceBind, service_binds
from webhook.inject.annotations.container import OWN_KEY_FLAGS, OWN_KEY_VARIABLES
from webhook.inject.annotations.flags import UNPROBED_FLAGS
from webhook.inject.annotations.kinds import BIND
from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE
from webhook.inject.env import RING_KEY, RING_SERVICE_VARIABLE
from webhook.inject.files import CONFIG_COPY_VOLUME, CONFIG_VOLUME, COPIER, FILES_VOLUME
from webhook.inject.launch_obstacles import SCRIPT_VOLUME
from webhook.inject.membership import (
    APPOINTMENT_LABEL,
    DISCOVERY_LABEL,
    FENCED_AFTER_LABEL,
    FOLLOWER_LABEL,
    JOINS_LABEL,
    LEADER_LABEL,
    PEERS_VOLUME,
    RING_LABEL,
    UNHEALTHY_AFTER_LABEL,
)
from webhook.inject.ring_wait import MEMBERS_FILE
from webhook.rings.core.data_volume import data_volume
from webhook.rings.core.liveness import hang_seconds
from webhook.rings.core.pods import (
    DELETION_COST,
    LEADER_MANAGER,
    LEADS,
    PEERS_MANAGER,
    SELECTOR,
    UNKNOWN,
    Gateway,
    KeyUse,
    MountedConfig,
    Owner,
    RingPod,
)
from webhook.rings.core.selectable import selectable
from webhook.rings.core.service import GOSSIP_PORT, HTTP_PORT

_MAX_ANNOTATION_LENGTH = 1024
"""deploy/chart/templates/confinement.yaml allows the controller to write no longer annotation."""

_MAX_NAME_LENGTH = 253
"""The API server limits the names of objects, but not all references to them."""

_MAX_FAILURE_LENGTH = 250
_MAX_CHECKED_PORTS = 8
_MAX_PORT_DIGITS = 5
_PORT_FALLBACKS = {
    "gossip_port": ("hab-gossip-udp", "HAB_LISTEN_GOSSIP", GOSSIP_PORT),
    "http_port": ("hab-http", "HAB_LISTEN_HTTP", HTTP_PORT),
}
"""Where to look for a port that is not in the record: the name of the container port, the variable, the default."""
_MAX_HOSTNAME_LENGTH = 63
_FINISHED_PHASES = ("Succeeded", "Failed")
_CONFIG_ERROR = "CreateContainerConfigError"


def ring_pod(pod: Mapping[str, Any]) -> RingPod:
    """Return the fields to keep of a pod that the API server has sent."""
    return reduce_pod(pod, read_injected(pod))


def reduce_pod(pod: Mapping[str, Any], injected: InjectedPod | None) -> RingPod:
    """Do the same as `ring_pod`, for a caller that has already read the injection."""
    metadata, spec, status = mapping(pod, "metadata"), mapping(pod, "spec"), mapping(pod, "status")
    labels, annotations = mapping(metadata, "labels"), mapping(metadata, "annotations")
    injection, protection = (injected.record, injected.protection) if injected else (None, None)
    target = injected.container if injected else {}
    volumes = {v.get("name"): v for v in sequence(spec, "volumes")}
    container_status = _container_status(status, injection.container if injection else "")
    running, started = _container_start(container_status)
    namespace = sys.intern(_text(metadata, "namespace"))
    label = _text(labels, RING_LABEL) or _text(labels, JOINS_LABEL)
    ring = _parse_ring(label, namespace)
    readiness = _readiness(status)
    finished = status.get("phase") in _FINISHED_PHASES
    has_leader_topology = labels.get(PREFIX + "topology") == "leader"
    binds = _service_binds(target, namespace)
    owner = pod_owner(metadata)
    hash_label, template_hash = template_label(labels, owner.name)
    gateway = _gateway(metadata, spec, injection, target, ring)
    declared_ports = _ports_to_check(spec, _service_ports(injection, target))
    startup = known_scripts.of_startup_probe(mapping(target, "startupProbe"), injection)
    return RingPod(
        namespace=namespace,
        name=_text(metadata, "name"),
        uid=_text(metadata, "uid"),
        ring=ring,
        ring_label=sys.intern(label),
        has_implicit_ring=injection is not None and injection.has_implicit_ring(label),
        has_peers_file=PEERS_VOLUME in volumes,
        gossips=labels.get(DISCOVERY_LABEL) != "services" or PEERS_VOLUME in volumes or has_leader_topology,
        injected=injection is not None,
        is_restored=RESTORE_LABEL in labels,
        service_group=sys.intern(f"{labels.get(SELECTOR, '')}.{labels.get(PREFIX + 'group', '')}"),
        has_leader_topology=has_leader_topology,
        address=_address(status, _port("gossip_port", injection, target)),
        created=_parse_time(metadata.get("creationTimestamp")) or 0.0,
        terminating_or_finished=metadata.get("deletionTimestamp") is not None or finished,
        deletion_deadline=_parse_time(metadata.get("deletionTimestamp")),
        finished=finished,
        finished_at=_finished_at(metadata, status, container_status) if finished else 0.0,
        failure=_failure(status) if finished else "",
        optional_ports=_ports_to_check(spec, startup.ports),
        declared_ports=() if annotations.get(PREFIX + "ready-port") == "none" else declared_ports,
        service_ports=declared_ports if has_leader_topology else (),
        running_since=running,
        has_started=started,
        lacks_reference=mapping(mapping(container_status, "state"), "waiting").get("reason") == _CONFIG_ERROR,
        ready=readiness.ready,
        has_readiness_probe=bool(target.get("readinessProbe")),
        node_lost=readiness.node_lost,
        node=sys.intern(_bounded_name(spec.get("nodeName"))),
        peers=_peers(annotations),
        peers_written_at=_parse_time(next(_managed_fields(metadata, PEERS_MANAGER), {}).get("time")) or 0.0,
        waits_for_ring=_waits_for_ring(volumes),
        awaited_members=_bounded_annotation(annotations.get(AWAITED_MEMBERS)),
        config=_mounted_config(volumes, annotations, status),
        key=_key_use(target, annotations),
        service_binds=binds,
        cluster_domain=_cluster_domain(target) if binds else "",
        selectable=selectable(labels, containers_of(pod)),
        owner=owner,
        gateway=gateway,
        leader_label=LEADS if labels.get(LEADER_LABEL) == LEADS else "",
        has_stray_label=_text(labels, LEADER_LABEL) not in ("", LEADS),
        has_deletion_cost=DELETION_COST in annotations,
        owns_deletion_cost=_owns_deletion_cost(metadata),
        template_hash=sys.intern(template_hash),
        template_label=hash_label,
        image=sys.intern(_bounded_name(target.get("image"))),
        unready_since=readiness.unready_since,
        accepted_at=_parse_time(status.get("startTime")),
        ready_since=readiness.ready_since,
        follower_label=sys.intern(_text(labels, FOLLOWER_LABEL)),
        switchover=_bounded_annotation(annotations.get(SWITCHOVER)),
        switchover_refused=_bounded_name(annotations.get(SWITCHOVER_REFUSED)),
        controller_picks_leader=labels.get(APPOINTMENT_LABEL) != "none",
        stateless=annotations.get(PREFIX + "stateless") == "true",
        keeps_data=protection is not None and protection.data.is_evident,
        replicates=has_leader_topology and protection is not None and protection.is_known_to_replicate,
        ignores_elections=protection is not None and protection.has_known_hooks,
        reads_replication_field=protection is not None and protection.reads_replication_field,
        cluster_defect=_cluster_defect(pod, injected) if injected else "",
        data_volume=data_volume(spec, target, labels.get(SELECTOR, "")),
        unhealthy_after=_parse_int_label(labels.get(UNHEALTHY_AFTER_LABEL)),
        fenced_after=_parse_int_label(labels.get(FENCED_AFTER_LABEL)),
        hang_seconds=hang_seconds(pod, target, gateway.port) if has_leader_topology else math.inf,
        resource_version=int(metadata.get("resourceVersion") or 0),
    )


def _text(fields: Mapping[str, Any], key: str) -> str:
    return str(fields.get(key) or "")


class _Readiness(NamedTuple):
    ready: bool
    ready_since: float | None = None
    unready_since: float | None = None
    node_lost: bool = False


def _readiness(status: Mapping[str, Any]) -> _Readiness:
    conditions = {str(condition.get("type")): condition for condition in sequence(status, "conditions")}
    condition, containers_ready = mapping(conditions, "Ready"), mapping(conditions, "ContainersReady").get("status")
    since = _parse_time(condition.get("lastTransitionTime"))
    if condition.get("status") == "True":
        return _Readiness(ready=True, ready_since=since)
    # The node controller changes only the status of Ready (MarkPodsNotReady in Kubernetes' pkg/controller/util/node).
    # For a readiness gate, the kubelet also gives a reason (GeneratePodReadyCondition in pkg/kubelet/status).
    is_gated = condition.get("reason") == "ReadinessGatesNotReady"
    node_lost = condition.get("status") == "False" and containers_ready == "True" and not is_gated
    return _Readiness(ready=False, unready_since=since, node_lost=node_lost)


def _finished_at(metadata: Mapping[str, Any], status: Mapping[str, Any], container_status: Mapping[str, Any]) -> float:
    """Return the last time in the status of a finished pod. One that the kubelet has rejected has no conditions."""
    times = [metadata.get("creationTimestamp"), status.get("startTime")]
    times.append(mapping(mapping(container_status, "state"), "terminated").get("finishedAt"))
    times += [condition.get("lastTransitionTime") for condition in objects(status, "conditions")]
    return max(_parse_time(text) or 0.0 for text in times)


def _failure(status: Mapping[str, Any]) -> str:
    text = ": ".join(filter(None, (_text(status, "reason"), _text(status, "message"))))
    return truncate(escape_controls(text[: 2 * _MAX_FAILURE_LENGTH]), _MAX_FAILURE_LENGTH).rstrip(". ")


def _cluster_defect(pod: Mapping[str, Any], injected: InjectedPod) -> str:
    injection, container, protection = injected
    if protection.plan.cluster is None:
        return ""
    return sys.intern(read_clustering(pod, container, injection, protection).describe_defect(protection.package))


def _peers(annotations: Mapping[str, Any]) -> tuple[str, ...] | None:
    """Keep blank lines, because a write tests for the exact old value and must repair them."""
    text = _bounded_annotation(annotations.get(PEERS))
    if text is None:
        return None
    return tuple(text.split("\n")) if text else ()


def _waits_for_ring(volumes: Mapping[str, Any]) -> bool:
    files = objects(mapping(mapping(volumes, SCRIPT_VOLUME), "downwardAPI"), "items")
    return any(file.get("path") == MEMBERS_FILE for file in files)


def _key_use(container: Mapping[str, Any], annotations: Mapping[str, Any]) -> KeyUse:
    variable = _find_by_name(sequence(container, "env"), RING_KEY[0])
    reference = mapping(mapping(variable, "valueFrom"), "secretKeyRef")
    return KeyUse(
        secret=_bounded_name(reference.get("name")),
        present=bool(variable) or _has_ring_key(container),
        declined=annotations.get(PREFIX + "ring-key") == "none",
        entry=sys.intern(_bounded_name(reference.get("key")) or RING_KEY[1]),
    )


def _gateway(
    metadata: Mapping[str, Any],
    spec: Mapping[str, Any],
    injection: record.InjectionRecord | None,
    container: Mapping[str, Any],
    ring: Ring | None,
) -> Gateway:
    token = _find_by_name(reversed(sequence(container, "env")), GATEWAY_TOKEN_VARIABLE)
    token_secret = mapping(mapping(token, "valueFrom"), "secretKeyRef").get("name")
    is_managed = ring is not None and token_secret == ring.token_secret_in(_text(metadata, "namespace"))
    flags = _flags(container)
    return Gateway(
        hostname=_hostname(metadata, spec),
        hostname_override=_bounded_name(spec.get("hostnameOverride")),
        port=_port("http_port", injection, container),
        tls="--certs" in flags,
        is_restricted=not flags.isdisjoint(UNPROBED_FLAGS),
        has_token=bool(token.get("value") or token.get("valueFrom")),
        managed_token=is_managed,
        own_secret="" if is_managed else _bounded_name(token_secret),
    )


def _mounted_config(
    volumes: Mapping[str, Any], annotations: Mapping[str, Any], status: Mapping[str, Any]
) -> MountedConfig:
    if CONFIG_VOLUME not in volumes and FILES_VOLUME not in volumes and CONFIG_GENERATION not in annotations:
        return MountedConfig()
    config, by_rollout = mapping(volumes, CONFIG_VOLUME), CONFIG_COPY_VOLUME in volumes
    copier = _find_by_name(sequence(status, "initContainerStatuses"), COPIER)
    run = mapping(mapping(copier, "state"), "terminated")
    # With `by_rollout`, a later run keeps the copies of the first one, whose time is no longer known.
    copied_at = status.get("startTime") if by_rollout and copier.get("restartCount") else run.get("startedAt")
    report = str(run.get("message") or "")[:_MAX_ANNOTATION_LENGTH]
    return MountedConfig(
        map=_bounded_name(mapping(config, "configMap").get("name")),
        secret=_bounded_name(mapping(config, "secret").get("secretName")),
        generation=_bounded_annotation(annotations.get(CONFIG_GENERATION)),
        files=_bounded_name(mapping(mapping(volumes, FILES_VOLUME), "secret").get("secretName")),
        by_rollout=by_rollout,
        copied_at=_parse_time(copied_at) if run.get("exitCode") == 0 else None,
        filled_at=_parse_time(copy_script.filled_at(report, CONFIG_VOLUME)),
        files_filled_at=_parse_time(copy_script.filled_at(report, FILES_VOLUME)),
    )


def _bounded_annotation(text: Any) -> str | None:
    return None if text is None else str(text) if len(str(text)) <= _MAX_ANNOTATION_LENGTH else UNKNOWN


def _bounded_name(name: Any) -> str:
    """Return the name of another object, or "" if the value is too long to be a name."""
    text = str(name or "")
    return text if len(text) <= _MAX_NAME_LENGTH else ""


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


def _port(field: str, injection: record.InjectionRecord | None, container: Mapping[str, Any]) -> int:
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


def _service_ports(injection: record.InjectionRecord | None, container: Mapping[str, Any]) -> list[Any]:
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


def _container_status(status: Mapping[str, Any], container: str) -> Mapping[str, Any]:
    found = _find_by_name(sequence(status, "containerStatuses"), container)
    return found or _find_by_name(sequence(status, "initContainerStatuses"), container)


def _container_start(container_status: Mapping[str, Any]) -> tuple[float | None, bool]:
    """Return when the Supervisor's running container started, and whether it has ever started."""
    state = mapping(container_status, "state")
    since = _parse_time(mapping(state, "running").get("startedAt"))
    started = (
        since is not None or bool(container_status.get("restartCount")) or bool(mapping(container_status, "lastState"))
    )
    return since, started or "terminated" in state


def _managed_fields(metadata: Mapping[str, Any], manager: str) -> Iterator[dict[str, Any]]:
    return (entry for entry in sequence(metadata, "managedFields") if entry.get("manager") == manager)


def _owns_deletion_cost(metadata: Mapping[str, Any]) -> bool:
    has_cost = DELETION_COST in mapping(metadata, "annotations")
    return has_cost and any(map(_owns_cost, _managed_fields(metadata, LEADER_MANAGER)))


def _owns_cost(entry: Mapping[str, Any]) -> bool:
    return f"f:{DELETION_COST}" in mapping(mapping(mapping(entry, "fieldsV1"), "f:metadata"), "f:annotations")


def _parse_int_label(text: str | None) -> int | None:
    """Return the number that the webhook has written into a label, or None for any other value."""
    return int(text) if text and text.isascii() and text.isdigit() else None


def _has_ring_key(container: Mapping[str, Any]) -> bool:
    """Return whether the Supervisor gets a ring key, either a managed one or the user's own."""
    variables = {variable.get("name") for variable in sequence(container, "env")}
    return not variables.isdisjoint(OWN_KEY_VARIABLES) or not _flags(container).isdisjoint(OWN_KEY_FLAGS)


def _flags(container: Mapping[str, Any]) -> set[str]:
    return {str(word).partition("=")[0] for word in sequence(container, "args")}


def pod_owner(metadata: Mapping[str, Any]) -> Owner:
    """Return the owner of a pod with this metadata."""
    if reference := controller_of({"metadata": metadata}):
        return Owner(*(sys.intern(_bounded_name(reference.get(key))) for key in ("apiVersion", "kind", "name", "uid")))
    return Owner("v1", "Pod", str(metadata.get("name") or ""), str(metadata.get("uid") or ""))


def _parse_time(text: Any) -> float | None:
    try:
        return datetime.fromisoformat(text).timestamp()
    except TypeError, ValueError:
        return None
