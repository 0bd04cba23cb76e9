"""Format a report on rings as JSON. docs/reference/json.md describes the fields."""

from typing import Any

from webhook.diagnosis import formatting as findings
from webhook.diagnosis.cluster import refusals
from webhook.diagnosis.explain.resources import WITH_ROLLOUTS
from webhook.diagnosis.status.report import Peer, PeerListState, PodStatus, RingReport, RingStatus, WorkloadStatus
from webhook.diagnosis.unchecked import CONTROLLER, PERMISSIONS
from webhook.rings.core.pods import full_name
from webhook.rings.leaders.record import Copy, Record
from webhook.rings.reporting.health import NameSample, RingHealth

_JSON_VERSION = 1


def as_json(report: RingReport, now: float) -> dict[str, Any]:
    """Return the report as JSON values. `now` is in seconds since the epoch."""
    unchecked = {each.subject for each in report.unchecked}
    return {
        "version": _JSON_VERSION,
        "time": findings.format_epoch(now),
        "namespace": report.scope.namespace or None,
        "ok": not findings.has_errors(report.all_findings),
        "workloads": list(map(_workload_json, report.workloads)),
        "rings": [_ring_json(ring) for ring in report.rings],
        "outside": [_pod_json(pod, partial=False) for pod in report.outside],
        "findings": list(map(findings.finding_json, (*report.findings, *report.general_findings))),
        "followers": [follower.as_json() for follower in report.followers],
        "unchecked": [{"subject": each.subject, "reason": each.reason} for each in report.unchecked],
        "controllerUnchecked": CONTROLLER in unchecked,
        "permissionsUnchecked": PERMISSIONS in unchecked,
        "refusalsUnchecked": [resource.plural for resource in refusals.RESOURCES if resource.plural in unchecked],
        "unlistedKinds": [resource.kind for resource in WITH_ROLLOUTS if resource.plural in unchecked],
    }


def _workload_json(status: WorkloadStatus) -> dict[str, Any]:
    return {
        "namespace": status.workload.namespace,
        "kind": status.workload.kind,
        "name": status.workload.name,
        "package": status.package or None,
        "releases": list(status.releases),
        "ready": status.ready,
        "desired": status.desired,
        "restarts": status.restarts,
        "leader": status.leader or None,
        "rollout": status.rollout.value if status.rollout else None,
    }


def _ring_json(status: RingStatus) -> dict[str, Any]:
    return {
        "namespace": status.ring.namespace,
        "name": status.ring.name,
        "inPart": status.partial,
        "service": {
            "name": status.ring.service,
            "state": status.service.presence.value,
            "drift": list(status.service.drift),
        },
        "keys": [
            {"namespace": key.namespace, "secret": key.secret, "managed": key.managed, "state": key.presence.value}
            for key in status.keys
        ],
        "gossip": _gossip_json(status.health) if status.health else None,
        "groups": [_group_json(status, name, record) for name, record in sorted(status.groups.items())],
        "pods": [_pod_json(pod, partial=status.partial) for pod in status.pods],
        "findings": list(map(findings.finding_json, status.findings)),
    }


def _gossip_json(health: RingHealth) -> dict[str, Any]:
    """Return what the Supervisors know. Long lists have only their first few names."""
    return {
        "members": health.members or None,
        "formerMembers": health.former_members,
        "withoutPeers": health.without_peers,
        "leaders": [{"group": group, "pod": leader or None} for group, leader in health.leaders.items()],
        "lost": _names_json(health.lost),
        "unmet": _names_json(health.never_joined),
        "merged": _names_json(health.merged),
        "outside": _names_json(health.external),
        "silent": [{"reason": error.value} | _names_json(names) for error, names in health.unreachable.items()],
        "refusedToken": _names_json(health.refused_token),
        "stopped": _names_json(health.stopped),
        "lostNodes": _names_json(health.lost_nodes),
        "hangingNodes": _names_json(health.hanging_nodes),
    }


def _group_json(status: RingStatus, name: str, record: Record) -> dict[str, Any]:
    return {
        "group": name,
        "phase": record.phase.value,
        "obstacle": record.obstacle.value or None,
        "replication": status.replication[name].value,
        "failoverSeconds": status.failover[name].seconds if name in status.failover else None,
        "inSync": list(map(_copy_json, record.in_sync)),
        "behind": list(map(_copy_json, record.behind)),
        "dataLostAt": findings.format_epoch(record.data_lost_at) if record.data_lost_at else None,
    }


def _copy_json(copy: Copy) -> dict[str, Any]:
    return {"pod": f"{copy.namespace}/{copy.pod}", "node": copy.node or None, "claim": copy.claim or None}


def _names_json(names: NameSample) -> dict[str, Any]:
    return {"count": names.count, "first": list(names.first)}


def _pod_json(status: PodStatus, *, partial: bool) -> dict[str, Any]:
    pod = status.pod
    has_owner = pod.owner.uid != pod.uid
    return {
        "namespace": pod.namespace,
        "name": pod.name,
        "uid": pod.uid,
        "state": status.state.value,
        "ready": pod.ready,
        "release": status.release or None,
        "restarts": status.restarts,
        "seeded": None if status.peer_list_state is PeerListState.NONE else status.peer_list_state.value,
        "created": findings.format_epoch(pod.created),
        "address": pod.address or None,
        "peers": [_peer_json(peer, partial=partial) for peer in status.peers],
        "generation": pod.config.generation,
        "group": pod.service_group if pod.injected else None,
        "serviceBinds": [{"name": b.name, "service": f"{b.namespace}/{b.service}"} for b in pod.service_binds],
        "role": status.role,
        "owner": {"apiVersion": pod.owner.api_version, "kind": pod.owner.kind, "name": pod.owner.name}
        if has_owner
        else None,
        "node": pod.node or None,
    }


def _peer_json(peer: Peer, *, partial: bool) -> dict[str, Any]:
    """Return one entry of a peer list. `alive` is null if the address may belong to a pod in another namespace."""
    if peer.pod is None:
        return {"address": peer.address, "pod": None, "alive": None if partial else False}
    return {"address": peer.address, "pod": full_name(peer.pod), "alive": True}
