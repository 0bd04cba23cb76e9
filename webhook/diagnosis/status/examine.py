"""Build the report on all rings from their pods, their Services, and the Secrets that exist."""

from collections import defaultdict
from collections.abc import Container, Iterable, Mapping, Sequence
from typing import Any

from webhook.admission.protection import ReplicationCheck
from webhook.common.names.rings import Ring
from webhook.diagnosis.status.data_safety import with_data_warning
from webhook.diagnosis.status.facts import ClusterFacts, RingFacts, Secrets, has_managed_key, has_managed_peers
from webhook.diagnosis.status.failover import failover_times
from webhook.diagnosis.status.freshness import controller_failure, without_promises
from webhook.diagnosis.status.graph import build_graph
from webhook.diagnosis.status.health import decide_health
from webhook.diagnosis.status.replication import group_replication, has_health_hook
from webhook.diagnosis.status.report import Peer, PeerListState, PodState, PodStatus, RingReport, RingStatus, Scope
from webhook.diagnosis.status.rules import findings_outside_rings, ring_findings
from webhook.diagnosis.status.services import Evidence
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod


def build_report(
    pods: Iterable[RingPod],
    services: Sequence[Mapping[str, Any]] | None,
    secrets: Secrets,
    scope: Scope,
    evidence: Evidence | None = None,
) -> RingReport:
    """Examine all rings in a scope.

    `pods` has every pod that is injected or has the ring label. `services` is None if Services could not be listed.
    `secrets` says which of the Secrets from `managed_keys` exist.
    """
    rings: dict[Ring, list[RingPod]] = defaultdict(list)
    outside = []
    pods = sorted(pods, key=lambda pod: (pod.namespace, pod.name, pod.uid))
    for pod in pods:
        if pod.ring is None or scope.names_unshared_ring(pod):
            outside.append(pod)
        else:
            rings[pod.ring].append(pod)
    ring_services = {ring: raw for raw in services or () if (ring := service.ring_of(raw)) is not None}
    for ring, raw in ring_services.items():
        if service.is_ours(raw):
            rings.setdefault(ring, [])
    cluster = ClusterFacts(
        scope,
        services=None if services is None else ring_services,
        secrets=secrets,
        live_pods={
            pod.address: pod for members in rings.values() for pod in members if pod.live and has_managed_peers(pod)
        },
        evidence=evidence or Evidence(),
        pods=pods,
        other_services=[raw for raw in services or () if service.ring_of(raw) is None],
    )
    examined = [RingFacts(ring, rings[ring], cluster) for ring in sorted(rings)]
    failures = {facts.ring: failure for facts in examined if (failure := controller_failure(facts))}
    statuses = map(_ring_status, examined)
    return RingReport(
        scope,
        rings=tuple(without_promises(status) if status.ring in failures else status for status in statuses),
        outside=tuple(_pod_status(pod, _pod_state(pod, cluster.marked_nodes), cluster) for pod in outside),
        findings=tuple(
            with_data_warning(each, cluster.fragile_pods) for each in findings_outside_rings(outside, cluster)
        ),
        workload_findings=tuple(dict.fromkeys(failures.values())),
    )


def managed_keys(pods: Iterable[RingPod]) -> frozenset[tuple[str, str]]:
    """Return the namespace and name of each Secret that holds a managed key of these pods."""
    return frozenset(
        (pod.namespace, pod.key.secret) for pod in pods if not pod.terminating_or_finished and has_managed_key(pod)
    )


def rings_with_unknown_peers(pods: Iterable[RingPod], scope: Scope) -> frozenset[Ring]:
    """Return the rings whose peer lists have addresses that may be either dead or in another namespace."""
    if not scope.namespace or scope.shared_rings is not None:
        return frozenset()
    rings: dict[Ring, list[RingPod]] = defaultdict(list)
    for pod in pods:
        if has_managed_peers(pod) and pod.ring is not None and pod.ring.namespace == scope.namespace:
            rings[pod.ring].append(pod)
    return frozenset(ring for ring, members in rings.items() if build_graph(members).unknown_addresses)


def _ring_status(facts: RingFacts) -> RingStatus:
    health = decide_health(facts).shown
    return RingStatus(
        ring=facts.ring,
        partial=facts.partial,
        service=facts.service_status,
        keys=facts.keys,
        pods=_pod_statuses(facts),
        graph=facts.graph,
        health=health,
        findings=tuple(ring_findings(facts)),
        groups=facts.records,
        replication=_replication(facts),
        failover=failover_times(facts, health),
    )


def _replication(facts: RingFacts) -> dict[str, ReplicationCheck]:
    safeguards, state = facts.cluster.evidence.safeguards, facts.service_state
    return {
        group: group_replication(
            (safeguards[pod.uid].protection for pod in facts.groups[group] if pod.uid in safeguards),
            has_health_hook=has_health_hook(state, group),
        )
        for group in facts.records
    }


def _pod_statuses(facts: RingFacts) -> tuple[PodStatus, ...]:
    by_address = {pod.address: pod for pod in facts.graph.nodes}
    first = _first_pod(facts.graph.nodes, facts.graph.peers)
    return tuple(
        _pod_status(
            pod,
            _pod_state(pod, facts.lost_nodes, waits_for_key=facts.waits_for_key(pod)),
            facts.cluster,
            _peer_list_state(pod, facts, is_first=pod is first),
            tuple(
                Peer(address, pod if address == pod.address else by_address.get(address)) for address in pod.peers or ()
            ),
        )
        for pod in facts.pods
    )


def _pod_status(
    pod: RingPod,
    state: PodState,
    cluster: ClusterFacts,
    peer_list_state: PeerListState = PeerListState.NONE,
    peers: tuple[Peer, ...] = (),
) -> PodStatus:
    guards = cluster.evidence.safeguards.get(pod.uid)
    running = (guards.protection.package, guards.release, guards.restarts) if guards else ("", "", 0)
    return PodStatus(pod, state, peer_list_state, peers, *running)


def _first_pod(nodes: Sequence[RingPod], peers: Mapping[str, Sequence[RingPod]]) -> RingPod | None:
    """Return the oldest live pod, which needs no peers, unless there are other pods and none of them lists it."""
    oldest = min(nodes, key=lambda pod: (pod.created, pod.uid), default=None)
    is_listed = any(peer is oldest for listed in peers.values() for peer in listed)
    return oldest if is_listed or len(nodes) == 1 else None


def _peer_list_state(pod: RingPod, facts: RingFacts, *, is_first: bool) -> PeerListState:
    graph = facts.graph
    if pod.uid not in graph.peers:
        return PeerListState.NONE
    if graph.peers[pod.uid]:
        return PeerListState.YES
    if facts.partial and (pod.uid in graph.unknown_addresses or len(graph.nodes) == 1):
        return PeerListState.UNKNOWN
    return PeerListState.FIRST if is_first and not facts.partial else PeerListState.NO


def _pod_state(pod: RingPod, lost_nodes: Container[str], *, waits_for_key: bool = False) -> PodState:
    if pod.terminating_or_finished:
        return PodState.TERMINATING
    if not pod.injected:
        return PodState.NOT_INJECTED
    if pod.node in lost_nodes:
        return PodState.NODE_LOST
    if pod.running_since is not None:
        return PodState.RUNNING
    if waits_for_key:
        return PodState.WAITS_FOR_KEY
    return PodState.RESTARTING if pod.has_started else PodState.STARTING
