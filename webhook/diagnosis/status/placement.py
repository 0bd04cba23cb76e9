"""Find leader groups and clusters that would not survive the failure of one node, or of one zone."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice

from webhook.common.commands import command
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_clauses
from webhook.diagnosis.status.facts import RingFacts
from webhook.diagnosis.status.services import Evidence
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.leaders.placement import majority_node, majority_place


def quorums(pods: Iterable[RingPod], evidence: Evidence) -> list[list[RingPod]]:
    """Return the pods of each leader group and of each cluster, including those that are terminating."""
    groups: dict[tuple[str, ...], list[RingPod]] = defaultdict(list)
    for pod in pods:
        if pod.has_leader_topology and pod.injected and not pod.finished:
            groups[str(pod.ring), pod.service_group].append(pod)
        elif evidence.is_clustered(pod) and not pod.finished:
            groups[str(pod.ring), pod.service_group, pod.namespace, pod.workload.name].append(pod)
    return [groups[key] for key in sorted(groups)]


def check_placement(facts: RingFacts) -> Iterator[Finding]:
    """Report the groups that have too many members in one place, if the cluster has other places."""
    if facts.partial or facts.failed_nodes:
        return
    for pods in quorums(facts.pods, facts.cluster.evidence):
        active = [pod for pod in pods if not pod.terminating_or_finished]
        if not facts.is_changing(pods):
            findings = (check(active, facts) for check in (_on_one_node, _in_one_zone, _synchronous_together))
            yield from islice(filter(None, findings), 1)


def _places_needed(pods: Sequence[RingPod]) -> int:
    return 2 + len(pods) % 2


def _on_one_node(pods: Sequence[RingPod], facts: RingFacts) -> Finding | None:
    node, needed, listed = majority_node(pods), _places_needed(pods), facts.cluster.evidence.nodes
    if node is None or not (facts.cluster.used_nodes - {node} if listed is None else len(listed | {node}) >= needed):
        return None
    crowded = sorted((pod for pod in pods if pod.node == node), key=lambda pod: bool(pod.leader_label))
    message = f"{len(crowded)} of the {len(pods)} pods of {pods[0].service_group} are on node {node}"
    delete = command("kubectl delete pod {} -n {}", crowded[0].name, crowded[0].namespace)
    advice = (
        f"The group needs {needed} nodes to survive the failure of one. While all of its pods are Ready, move "
        f"{'a follower' if crowded[0].has_leader_topology else 'one'}: {delete}. {RingCode.MAJORITY_ON_ONE_NODE.advice}"
    )
    return Finding(RingCode.MAJORITY_ON_ONE_NODE, message, tuple(map(full_name, crowded)), advice=advice)


def _in_one_zone(pods: Sequence[RingPod], facts: RingFacts) -> Finding | None:
    zones = facts.cluster.evidence.node_labels.zones
    zone, available = majority_place([zones.get(pod.node, "") for pod in pods]), len(set(zones.values()))
    if zone is None or available < _places_needed(pods):
        return None
    crowded = [pod for pod in pods if zones.get(pod.node) == zone]
    message = (
        f"{len(crowded)} of the {len(pods)} pods of {pods[0].service_group} are in zone {zone}, although the cluster "
        f"has {available} zones"
    )
    return Finding(RingCode.MAJORITY_IN_ONE_ZONE, message, tuple(map(full_name, crowded)))


def _synchronous_together(pods: Sequence[RingPod], facts: RingFacts) -> Finding | None:
    """Return the note about members that could take the last write with them. Any of them may be the next leader."""
    record = facts.records.get(pods[0].service_group) if pods else None
    if record is None or not record.synchronous:
        return None
    nodes = {pod.node: pod.node for pod in pods}
    for kind, place_of in (("on node", nodes), ("in zone", facts.cluster.evidence.node_labels.zones)):
        places: dict[str, list[RingPod]] = defaultdict(list)
        for pod in pods:
            if place := place_of.get(pod.node):
                places[place].append(pod)
        shared = {place: members for place, members in sorted(places.items()) if len(members) > 1}
        if shared and len(places) > 1:
            clauses = join_clauses([f"{facts.names(members)} are {kind} {place}" for place, members in shared.items()])
            message = f"{pods[0].service_group} cannot fail over if it loses its leader with a follower: {clauses}"
            affected = tuple(full_name(pod) for members in shared.values() for pod in members)
            return Finding(RingCode.SYNCHRONOUS_PODS_TOGETHER, message, affected)
    return None
