"""Derive the facts about one ring that both the rules and the report need."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from webhook.common.findings.model import Finding
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import Workload
from webhook.common.text import join_names
from webhook.diagnosis.status.causes import missing_reference
from webhook.diagnosis.status.client_services import ClientService, client_services
from webhook.diagnosis.status.graph import build_graph
from webhook.diagnosis.status.leader_services import leaderless_services
from webhook.diagnosis.status.outages import describe_outage, visible_outages
from webhook.diagnosis.status.report import KeyStatus, Presence, Scope, ServiceStatus
from webhook.diagnosis.status.reported import CurrentPods, read_health, read_records, read_service_state
from webhook.diagnosis.status.service_targets import split_data_findings
from webhook.diagnosis.status.services import Evidence
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod, full_name, leader_groups, short_name

Secrets = Mapping[tuple[str, str], bool | None]
"""Whether a Secret exists, by namespace and name. None means that this is unknown."""

START_SECONDS = 30.0
"""A pod gets this long to join its ring and learn who leads, until the controller reports that."""

_REMOVAL_SECONDS = 5.0
"""After its grace period, the kubelet gets this long to kill the containers of a pod and to remove it."""

_PRESENCE = {True: Presence.PRESENT, False: Presence.MISSING, None: Presence.UNCHECKED}


@dataclass(frozen=True)
class ClusterFacts:
    """What is known about all rings in the scope."""

    scope: Scope
    services: Mapping[Ring, Mapping[str, Any]] | None
    """The Service of each ring that has one, or None if Services could not be listed."""

    secrets: Secrets
    live_pods: Mapping[str, RingPod]
    """The live pods of all rings, by address."""

    evidence: Evidence
    pods: Sequence[RingPod]
    other_services: Sequence[Mapping[str, Any]]
    """The Services that do not belong to a ring."""

    @cached_property
    def marked_nodes(self) -> frozenset[str]:
        """The nodes that Kubernetes has given up. It then marks all of their pods that were Ready."""
        with_ready_pod = {pod.node for pod in self.pods if pod.ready}
        return frozenset({pod.node for pod in self.pods if pod.node_lost} - with_ready_pod - {""})

    @cached_property
    def used_nodes(self) -> frozenset[str]:
        """The nodes that run a Ready pod."""
        return frozenset(pod.node for pod in self.pods if pod.ready and pod.node)

    @cached_property
    def moving_workloads(self) -> frozenset[Workload]:
        """The workloads whose pods are in several leader groups, because a rollout changes their ring or group."""
        groups = {(pod.workload, pod.ring, pod.service_group) for pod in self.pods if pod.has_leader_topology}
        counts = Counter(workload for workload, _, _ in groups)
        return frozenset(workload for workload, count in counts.items() if count > 1)

    @cached_property
    def rings_of_groups(self) -> Mapping[tuple[str, str], set[str]]:
        """The rings in which each service group has pods, by namespace and group."""
        rings = defaultdict(set)
        for pod in (pod for pod in self.pods if pod.injected and pod.ring and not pod.terminating_or_finished):
            rings[pod.namespace, pod.service_group].add(pod.ring_label)
        return rings

    @cached_property
    def fragile_pods(self) -> frozenset[str]:
        """The full names of the pods that have served, and whose data is lost with them."""
        known = ((pod, self.evidence.safeguards.get(pod.uid)) for pod in self.pods if pod.has_been_ready)
        return frozenset(full_name(pod) for pod, guards in known if guards and guards.protection.data.is_lost_with_pod)

    @cached_property
    def client_services(self) -> Sequence[ClientService]:
        return list(client_services(self.other_services, self.pods, self.evidence.safeguards))

    @cached_property
    def services_by_pod(self) -> Mapping[str, Sequence[ClientService]]:
        """The users' Services that select each pod, by its uid."""
        by_uid = defaultdict(list)
        for selecting in self.client_services:
            for pod in selecting.pods:
                by_uid[pod.uid].append(selecting)
        return by_uid

    @cached_property
    def outages(self) -> Mapping[Ring | None, Sequence[Finding]]:
        """The findings about groups and Services that cannot serve, by ring. Their pods can be in several rings."""
        by_ring, services = defaultdict(list), self.services or {}
        for outage in visible_outages(
            self.pods, services.values(), self.scope, self.evidence.now, self.evidence.single
        ):
            ring = outage.pods[0].ring
            by_ring[ring].append(describe_outage(outage, ring.namespace if ring else None, self.evidence))
        leaderless = leaderless_services(self.client_services, services, self.evidence.now)
        for pod, finding in (*leaderless, *split_data_findings(self.client_services, self.evidence.safeguards)):
            by_ring[None if self.scope.names_unshared_ring(pod) else pod.ring].append(finding)
        return by_ring

    def is_recent(self, time: float, seconds: float = START_SECONDS) -> bool:
        """Return whether something has just happened. The clock of a node or of the controller may be ahead."""
        return time > 0 and abs(self.evidence.now - time) < seconds

    def is_new(self, pod: RingPod, seconds: float = START_SECONDS) -> bool:
        """Return whether a pod has just been created, or its container has just started."""
        return self.is_recent(pod.created, seconds) or self.is_recent(pod.running_since or 0.0, seconds)

    def is_stuck(self, pod: RingPod) -> bool:
        """Return whether a pod is still terminating after its grace period."""
        return pod.deletion_deadline is not None and self.evidence.now > pod.deletion_deadline + _REMOVAL_SECONDS


class RingFacts:
    """What is known about one ring."""

    def __init__(self, ring: Ring, pods: Sequence[RingPod], cluster: ClusterFacts) -> None:
        self.ring = ring
        self.cluster = cluster
        self.pods = pods
        """All pods with the ring's label, sorted by namespace and name."""

        self.active_pods = [pod for pod in pods if pod.injected and not pod.terminating_or_finished]
        """The pods that are injected, and are neither terminating nor finished."""

        terminating = (pod for pod in pods if pod.terminating_or_finished and not pod.finished and pod.address)
        self.terminating_addresses = {pod.address: self.name(pod) for pod in terminating if not cluster.is_stuck(pod)}
        """The names of the terminating pods by address. Peer lists name them for a moment longer."""

        self.partial = cluster.scope.is_partial(ring)
        """Whether the ring may have pods in namespaces that were not read."""

        self.graph = build_graph(filter(has_managed_peers, pods))
        self.service = (cluster.services or {}).get(ring)
        self.service_status = self._service_status()
        current = CurrentPods(pods, ring)
        self.service_state = current.in_services(read_service_state(self.service))
        stored = read_health(self.service) if self.active_pods else None
        reported = stored and current.in_health(stored)
        nodes = {pod.node for pod in pods if not pod.finished}
        self.hanging_nodes = nodes & cluster.marked_nodes & set(reported.hanging_nodes.first if reported else ())
        self.lost_nodes = (nodes & cluster.marked_nodes) - self.hanging_nodes
        self.lost_nodes |= nodes & set(reported.lost_nodes.first if reported else ())
        self.failed_nodes = self.lost_nodes | self.hanging_nodes

        self.surviving_pods = [pod for pod in self.active_pods if pod.node not in self.lost_nodes]
        """The active pods that are not on a lost node."""

        self.reported_health = reported
        """What the Supervisors last reported to the controller, or None if there is no report.

        Its leaders and its errors about tokens may be outdated. For those, use `health.decide_health`.
        """

        self.groups = leader_groups(pod for pod in pods if pod.injected and not pod.finished)
        """The pods of each leader group, including those that are terminating."""

        self.records = {name: record for name, record in read_records(self.service).items() if name in self.groups}

        self.keys = self._key_statuses()
        self._missing_keys = {(key.namespace, key.secret) for key in self.keys if key.presence is Presence.MISSING}

    @property
    def gossip_is_whole(self) -> bool:
        """Whether all Supervisors know each other, regardless of what their peer lists say."""
        health = self.reported_health
        return health is not None and health.whole and health.members >= len(self.graph.nodes)

    def is_changing(self, pods: Iterable[RingPod], start_seconds: float = START_SECONDS) -> bool:
        """Return whether one of these pods is starting or terminating, as in a rollout, and has not used up its time.

        A running container counts as starting for `start_seconds`.
        """
        cluster = self.cluster

        def has_time_left(pod: RingPod) -> bool:
            if pod.terminating_or_finished:
                return not cluster.is_stuck(pod)
            return cluster.is_new(pod, START_SECONDS if pod.running_since is None else start_seconds)

        working = (pod for pod in pods if pod.injected and not pod.finished and pod.node not in self.failed_nodes)
        return any(map(has_time_left, working))

    def waits_for_key(self, pod: RingPod) -> bool:
        """Return whether a pod cannot start because the Secret of its managed key is missing."""
        return (pod.namespace, pod.key.secret) in self._missing_keys and pod.running_since is None

    def name(self, pod: RingPod) -> str:
        """Return the name of a pod for a message, with its namespace if that differs from the ring's."""
        return short_name(pod, self.ring.namespace)

    def names(self, pods: Iterable[RingPod]) -> str:
        """Return the names of pods for a message, such as "a, b and c"."""
        return join_names([self.name(pod) for pod in pods])

    def _service_status(self) -> ServiceStatus:
        if self.cluster.services is None or not self.cluster.scope.includes(self.ring.namespace):
            return ServiceStatus(Presence.UNCHECKED)
        if self.service is None:
            return ServiceStatus(Presence.MISSING if self.active_pods else Presence.UNNEEDED)
        drift = tuple(service.drift(self.service))
        if not service.is_ours(self.service):
            return ServiceStatus(Presence.FOREIGN, drift)
        return ServiceStatus(Presence.DRIFTED if drift else Presence.PRESENT, drift)

    def _key_statuses(self) -> tuple[KeyStatus, ...]:
        # A user who cannot read Secrets still learns from the kubelet's container status that one is missing.
        reasons = self.cluster.evidence.reasons
        missed_by_kubelet = {
            (pod.namespace, pod.key.secret)
            for pod in self.active_pods
            if reasons.get(pod.uid) == missing_reference("Secret", pod.key.secret)
        }
        statuses = {}
        for pod in self.active_pods:
            if pod.key.secret:
                secret, managed = (pod.namespace, pod.key.secret), has_managed_key(pod)
                exists = self.cluster.secrets.get(secret) if managed else None
                if managed and exists is None and secret in missed_by_kubelet:
                    exists = False
                statuses[secret] = KeyStatus(*secret, managed, _PRESENCE[exists])
        return tuple(statuses[secret] for secret in sorted(statuses))


def has_managed_peers(pod: RingPod) -> bool:
    """Return whether the controller maintains the peer list of a pod."""
    return pod.injected and pod.has_peers_file and pod.ring is not None and has_service_label(pod)


def has_service_label(pod: RingPod) -> bool:
    """Return whether a pod has the label by which the controller selects it. Its value begins `service_group`."""
    return not pod.service_group.startswith(".")


def has_managed_key(pod: RingPod) -> bool:
    """Return whether a pod uses the ring key that the controller creates."""
    return pod.ring is not None and pod.key.secret == pod.ring.key_secret_in(pod.namespace)
