"""Read why pods are not ready, and what they depend on: their configuration, bound Services, nodes, and budgets."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice

from webhook.common.objects.raw import mapping, objects, sequence, string
from webhook.controller.detection.missing_shell import shows_missing_shell
from webhook.diagnosis.cluster.pod_events import PodEvents, last_steps, read_events
from webhook.diagnosis.cluster.pod_logs import ObservedPod, PodLogs
from webhook.diagnosis.cluster.reads import Name, Object, Reads
from webhook.diagnosis.explain.resources import (
    AUTOSCALER,
    BUDGET,
    BY_KIND,
    ENDPOINT_SLICE,
    SECRET,
    SERVICE,
    SOURCES,
    Resource,
)
from webhook.diagnosis.queries import list_objects
from webhook.diagnosis.status.budgets import Budgets
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.clustered import MembersServices
from webhook.diagnosis.status.mounts import Mount, reason_from_mounts
from webhook.diagnosis.status.nodes import NodeLabels
from webhook.diagnosis.status.placement import quorums
from webhook.diagnosis.status.reported import FlaggedPods
from webhook.diagnosis.status.services import BindTarget, Evidence
from webhook.diagnosis.status.startup import BLOCKED_GRACE_SECONDS, NO_SHELL, Stage, may_lack_shell
from webhook.diagnosis.status.update_strategy import Strategies, successors
from webhook.diagnosis.variables import ABSENT, Values, read_values
from webhook.rings.binds.bound_services import BoundService, bound_service
from webhook.rings.configuration.sources import Source, SourceVersion, Versions, sources
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.placement import majority_node

_MAX_NODES = 50
_SERVICE_NAME = "kubernetes.io/service-name"

# A projection is part of the key under which its results are cached, so each is created only once.
_VERSION_READERS = {kind: partial(SourceVersion.read, kind) for kind in SOURCES}
_VALUE_READERS = {kind: partial(read_values, kind) for kind in SOURCES}


_MAX_SILENT_OWNERS = 5


def with_dependencies(
    evidence: Evidence, reads: Reads, observed: Collection[ObservedPod], namespace: str, strategies: Strategies
) -> Evidence:
    """Add what the user may read about the pods of a namespace, or of all namespaces."""
    pods = [pod.member for pod in observed]
    safeguards = {pod.uid: guards for pod, _, guards in observed if guards}
    configured = [pod for pod in pods if sources(pod) and not pod.terminating_or_finished]
    required = ((pod.namespace, name) for pod, _, guards in observed if guards for name in guards.required_secrets)
    evidence = replace(
        evidence,
        safeguards=safeguards,
        bound_services=_bound_services(reads, pods),
        members_services=_members_services(reads, observed),
        update_strategies=strategies,
        config_versions=_config_versions(reads, [*configured, *successors(configured, strategies)]),
        missing_secrets=frozenset(name for name, exists in reads.exist(SECRET, required).items() if not exists),
        unusable_variables=_unusable_variables(reads, observed),
    )
    groups, client = quorums(pods, evidence), reads.client
    if any(map(majority_node, groups)):
        evidence = replace(evidence, nodes=reads.get("nodes", "usable", partial(_usable_nodes, reads)))
    if groups or any(guards.is_exposed_to_karpenter for guards in safeguards.values()):
        nodes = list_objects(client, "/api/v1/nodes", metadata_only=True)
        evidence = replace(
            evidence, node_labels=reads.get("nodes", "labels", lambda: NodeLabels.read(nodes)) or NodeLabels()
        )
    if safeguards:
        budgets = list_objects(client, BUDGET.collection(namespace))
        evidence = replace(evidence, budgets=reads.get(BUDGET.plural, namespace, lambda: Budgets(budgets)))
    return evidence


def _config_versions(reads: Reads, pods: Iterable[RingPod]) -> Versions:
    used = {source for pod in pods for source in sources(pod)}
    return {
        Source(kind, *name): version
        for kind, resource in SOURCES.items()
        for name, version in reads.find(resource, _names(used, kind), _VERSION_READERS[kind]).items()
    }


def _unusable_variables(reads: Reads, observed: Iterable[ObservedPod]) -> dict[str, list[UnreadyReason]]:
    """Judge the tokens of gateways, and the variables of config-from-env."""
    active = [(pod, guards.variables) for pod, _, guards in observed if guards and not pod.terminating_or_finished]
    used = {Source(kind, pod.namespace, name) for pod, variables in active for kind, name in variables.sources()}
    found = {kind: reads.find(resource, _names(used, kind), _VALUE_READERS[kind]) for kind, resource in SOURCES.items()}

    def find(namespace: str, kind: str, name: str) -> Values | None:
        if (namespace, name) not in found[kind]:
            return None
        values = found[kind][namespace, name]
        return ABSENT if values is None else values

    return {pod.uid: list(variables.problems(partial(find, pod.namespace))) for pod, variables in active}


def _names(used: Iterable[Source], kind: str) -> list[Name]:
    return [(source.namespace, source.name) for source in used if source.kind == kind]


def _members_services(reads: Reads, observed: Iterable[ObservedPod]) -> MembersServices:
    named = {(pod.namespace, guards.clustering.members_service) for pod, _, guards in observed if guards}
    found = reads.find(SERVICE, ((namespace, name) for namespace, name in named if name), _spec_only)
    return {name: raw or {} for name, raw in found.items()}


def _spec_only(raw: Object) -> Object:
    return {"spec": mapping(raw, "spec")}


def _bound_services(reads: Reads, pods: Iterable[RingPod]) -> dict[Name, BindTarget | None]:
    targets = {(bind.namespace, bind.service) for pod in pods for bind in pod.service_binds}
    found = reads.find(SERVICE, targets, _with_selector)
    selectors = {name: each[1] for name, each in found.items() if each and each[0].cluster_ip}
    slices = reads.by_namespace(ENDPOINT_SLICE, {name[0] for name in selectors}, _endpoints, labels=_SERVICE_NAME)
    states = {
        ((namespace, name), is_ready)
        for namespace, each in slices.items()
        for name, ready in each
        for is_ready in ready
    }
    empty = {name for name in selectors if name[0] in slices and (name, True) not in states}
    idle = _idle_pod_labels(reads, {namespace for namespace, _ in empty})

    def is_idle(name: Name, templates: Sequence[Mapping[str, str]]) -> bool:
        return bool(selectors[name]) and any(selectors[name].items() <= labels.items() for labels in templates)

    def target(name: Name, service: BoundService | None) -> BindTarget:
        if name not in empty:
            return BindTarget(service)
        return BindTarget(service, True, is_idle(name, idle.get(name[0], ())), (name, False) in states)

    return {name: target(name, each and each[0]) for name, each in found.items()}


def _with_selector(raw: Object) -> tuple[BoundService, Mapping[str, str]]:
    return bound_service(raw), mapping(mapping(raw, "spec"), "selector")


def _endpoints(endpoint_slice: Object) -> tuple[str, set[bool]]:
    """Return the name of a slice's Service, and whether each of its endpoints gets traffic."""
    # Pods that lack the named target ports are listed in a slice without ports, and get no traffic.
    # An endpoint without the condition counts as ready (Kubernetes API reference, EndpointConditions).
    conditions = (mapping(endpoint, "conditions") for endpoint in sequence(endpoint_slice, "endpoints"))
    ready = {bool(endpoint_slice.get("ports")) and each.get("ready") is not False for each in conditions}
    return string(mapping(endpoint_slice["metadata"], "labels"), _SERVICE_NAME), ready


def _usable_nodes(reads: Reads) -> frozenset[str]:
    """Return some of the nodes that accept any pod. One page has enough of them to spread a group."""
    page, _ = next(reads.client.list("/api/v1/nodes", fields="spec.unschedulable=false", limit=_MAX_NODES))
    return frozenset(
        node["metadata"]["name"]
        for node in page
        if all(taint.get("effect") == "PreferNoSchedule" for taint in sequence(mapping(node, "spec"), "taints"))
    )


def _idle_pod_labels(reads: Reads, namespaces: Collection[str]) -> dict[str, list[Mapping[str, str]]]:
    """Return the labels of the pod template of each idle workload, by namespace."""
    targets: dict[Resource, list[Name]] = defaultdict(list)
    for namespace, found in reads.by_namespace(AUTOSCALER, namespaces, _target_at_zero).items():
        for resource, name in filter(None, found):
            targets[resource].append((namespace, name))
    idle = defaultdict(list)
    for resource, names in targets.items():
        for (namespace, _), labels in reads.find(resource, names, _labels_if_idle).items():
            if labels:
                idle[namespace].append(labels)
    return idle


def _target_at_zero(autoscaler: Object) -> tuple[Resource, str] | None:
    """Return the workload of an autoscaler that can scale it from zero."""
    # KEDA gives its autoscaler a minimum of 1, and starts the first pod itself (kedacore/keda, `scaleFromZeroOrIdle`).
    owners, spec = objects(mapping(autoscaler, "metadata"), "ownerReferences"), mapping(autoscaler, "spec")
    can_start = any(owner.get("kind") == "ScaledObject" for owner in owners) or spec.get("minReplicas") == 0
    target = mapping(spec, "scaleTargetRef")
    resource = BY_KIND.get((string(target, "apiVersion").partition("/")[0], string(target, "kind")))
    return (resource, string(target, "name")) if resource and can_start else None


def _labels_if_idle(workload: Object) -> Mapping[str, str]:
    spec = mapping(workload, "spec")
    return mapping(mapping(mapping(spec, "template"), "metadata"), "labels") if spec.get("replicas") == 0 else {}


class UnreadyPods:
    """Examines pods with a limited number of requests."""

    def __init__(self, reads: Reads) -> None:
        self._reads, self._logs = reads, PodLogs(reads)

    def examine(
        self, pods: Collection[ObservedPod], now: float, flagged: FlaggedPods, quoted: Sequence[RingPod]
    ) -> Evidence:
        """Return the evidence. `now` is the API server's time. `quoted` has one pod of each outage."""
        reasons, logs, outputs = self._logs.examine(pods, now, flagged, {pod.uid for pod in quoted})
        unready = [
            (pod, container, guards)
            for pod, container, guards in pods
            if container and (pod.uid in reasons or (container.mounts and now - pod.created > BLOCKED_GRACE_SECONDS))
        ]
        running = [pod for pod in quoted if pod.running_since and not pod.node_lost]
        with_claims = [pod for pod, container, _ in unready if container.statements.claims]
        events = read_events(self._reads, [*running, *(pod for pod, _, _ in unready)], with_claims)
        reasons |= self._missing_mounts(((pod, container.mounts) for pod, container, _ in unready), events)
        for pod, container, guards in unready:
            may_lack = guards and pod.uid in reasons and may_lack_shell(reasons[pod.uid], container, guards)
            if may_lack and any(map(shows_missing_shell, events.messages(pod, "Unhealthy"))):
                reasons[pod.uid] = NO_SHELL
        quotes = {pod.uid: events.quotes(pod, container.statements) for pod, container, _ in unready}
        # The kubelet warns of nothing while a step hangs.
        silent = {
            pod.owner: (pod, container.statements)
            for pod, container, _ in sorted(unready, key=lambda entry: entry[0].name, reverse=True)
            if pod.node and not quotes[pod.uid] and container.stage(now) is Stage.NOT_STARTED
        }
        steps = {owner: last_steps(self._reads, *first) for owner, first in islice(silent.items(), _MAX_SILENT_OWNERS)}
        quotes |= {pod.uid: steps[pod.owner] for pod, _, _ in unready if pod.owner in steps and not quotes[pod.uid]}
        return Evidence(
            reasons,
            logs,
            now=now,
            quotes=quotes,
            outputs=outputs,
            probe_failures={pod.uid: texts[-1] for pod in running if (texts := events.messages(pod, "Unhealthy"))},
        )

    def _missing_mounts(
        self, pods: Iterable[tuple[RingPod, tuple[Mount, ...]]], events: PodEvents
    ) -> dict[str, UnreadyReason]:
        """Return which Secret or ConfigMap keeps each pod from starting. Pods with the same mounts share the result."""
        waiting: dict[tuple[str, tuple[Mount, ...]], list[RingPod]] = defaultdict(list)
        for pod, mounts in pods:
            if mounts:
                waiting[pod.namespace, mounts].append(pod)
        needed = {(namespace, mount) for namespace, mounts in waiting for mount in mounts}
        exists: dict[str, dict[Mount, bool]] = defaultdict(dict)
        for kind, resource in SOURCES.items():
            names = ((namespace, mount.name) for namespace, mount in needed if mount.kind == kind)
            for (namespace, name), is_present in self._reads.exist(resource, names).items():
                exists[namespace][Mount(kind, name)] = is_present
        reasons: dict[str, UnreadyReason] = {}
        for (namespace, mounts), alike in waiting.items():
            messages = (message for pod in alike for message in events.messages(pod, "FailedMount"))
            if reason := reason_from_mounts(mounts, exists[namespace].get, messages):
                reasons |= {pod.uid: reason for pod in alike}
        return reasons
