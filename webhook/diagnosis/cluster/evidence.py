"""Read the objects that pods depend on, such as their configuration, their nodes, or their budgets."""

from collections.abc import Collection, Iterable
from dataclasses import replace
from functools import partial

from webhook.common.objects.raw import mapping, sequence
from webhook.diagnosis.cluster.bound_services import read_bound_services
from webhook.diagnosis.cluster.pod_logs import ObservedPod
from webhook.diagnosis.cluster.reads import Name, Object, Reads
from webhook.diagnosis.explain.resources import (
    BUDGET,
    SECRET,
    SERVICE,
    SOURCES,
)
from webhook.diagnosis.queries import list_objects
from webhook.diagnosis.status.budgets import Budgets
from webhook.diagnosis.status.clustered import MembersServices
from webhook.diagnosis.status.nodes import NodeLabels
from webhook.diagnosis.status.passwords import secrets_to_compare
from webhook.diagnosis.status.placement import quorums
from webhook.diagnosis.status.services import Evidence
from webhook.diagnosis.status.update_strategy import Strategies, successors
from webhook.diagnosis.variables import ABSENT, Values, read_values
from webhook.rings.configuration.sources import Source, SourceVersion, Versions, sources
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.placement import majority_node

_MAX_NODES = 50

# A projection is part of the key under which its results are cached, so each is created only once.
_VERSION_READERS = {kind: partial(SourceVersion.read, kind) for kind in SOURCES}
_VALUE_READERS = {kind: partial(read_values, kind) for kind in SOURCES}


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
        bound_services=read_bound_services(reads, pods),
        members_services=_members_services(reads, observed),
        update_strategies=strategies,
        config_versions=_config_versions(reads, [*configured, *successors(configured, strategies)]),
        missing_secrets=frozenset(name for name, exists in reads.exist(SECRET, required).items() if not exists),
        passwords=reads.find(SECRET, secrets_to_compare(pods, safeguards), _VALUE_READERS["Secret"]),
    )
    evidence = _with_variables(evidence, reads, observed)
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


def _with_variables(evidence: Evidence, reads: Reads, observed: Iterable[ObservedPod]) -> Evidence:
    """Judge the tokens of gateways, and the variables of config-from-env."""
    active = [(pod, guards.variables) for pod, _, guards in observed if guards and not pod.terminating_or_finished]
    used = {Source(kind, pod.namespace, name) for pod, variables in active for kind, name in variables.sources()}
    found = {kind: reads.find(resource, _names(used, kind), _VALUE_READERS[kind]) for kind, resource in SOURCES.items()}

    def find(namespace: str, kind: str, name: str) -> Values | None:
        if (namespace, name) not in found[kind]:
            return None
        values = found[kind][namespace, name]
        return ABSENT if values is None else values

    return replace(
        evidence,
        unusable_variables={pod.uid: list(each.problems(partial(find, pod.namespace))) for pod, each in active},
        false_variables={pod.uid: each.false_texts(partial(find, pod.namespace)) for pod, each in active},
    )


def _names(used: Iterable[Source], kind: str) -> list[Name]:
    return [(source.namespace, source.name) for source in used if source.kind == kind]


def _members_services(reads: Reads, observed: Iterable[ObservedPod]) -> MembersServices:
    named = {(pod.namespace, guards.clustering.members_service) for pod, _, guards in observed if guards}
    found = reads.find(SERVICE, ((namespace, name) for namespace, name in named if name), _spec_only)
    return {name: raw or {} for name, raw in found.items()}


def _spec_only(raw: Object) -> Object:
    return {"spec": mapping(raw, "spec")}


def _usable_nodes(reads: Reads) -> frozenset[str]:
    """Return some of the nodes that accept any pod. One page has enough of them to spread a group."""
    page, _ = next(reads.client.list("/api/v1/nodes", fields="spec.unschedulable=false", limit=_MAX_NODES))
    return frozenset(
        node["metadata"]["name"]
        for node in page
        if all(taint.get("effect") == "PreferNoSchedule" for taint in sequence(mapping(node, "spec"), "taints"))
    )
