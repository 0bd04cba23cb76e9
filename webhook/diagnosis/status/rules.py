"""The rules that turn the facts about a ring into the findings of `habitat-webhook status`.

A new rule goes into `_RULES` (see CONTRIBUTING.md). A note about one service group belongs in services.py instead, and
a finding about a leader group in leaders.py.

The text and JSON output and the dashboard show every finding. So does `doctor`, unless the finding is declared as
STATUS_ONLY.

The rules also report what a running controller repairs within seconds, because the controller may be down.
While pods start or terminate, such a finding is only the note RingChanging, so that no planned operation is an error.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from webhook.common.findings.model import Finding, Trait
from webhook.common.findings.pod_causes import Cause
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import DEFAULT_RING
from webhook.common.objects import implicit_rings
from webhook.common.text import join_clauses, join_names
from webhook.diagnosis.status.applied import check_applied
from webhook.diagnosis.status.binds import check_binds, check_bound_groups
from webhook.diagnosis.status.configuration import configuration_findings, waves_in_progress
from webhook.diagnosis.status.data_safety import with_data_warning
from webhook.diagnosis.status.drains import drain_findings
from webhook.diagnosis.status.facts import ClusterFacts, RingFacts, has_managed_peers, has_service_label
from webhook.diagnosis.status.failures import FailureExaminer, failed_pods
from webhook.diagnosis.status.gateways import exposed_secrets, ignored_defaults
from webhook.diagnosis.status.health import decide_health
from webhook.diagnosis.status.leaders import check_leaders, pods_held_by_controller
from webhook.diagnosis.status.placement import check_placement
from webhook.diagnosis.status.refusals import refusal_findings
from webhook.diagnosis.status.report import Presence
from webhook.diagnosis.status.service_targets import port_findings
from webhook.diagnosis.status.services import ServiceExaminer
from webhook.rings.core.keys import runs_without_key
from webhook.rings.core.pods import RingPod, full_name, stranded_pods
from webhook.rings.reporting.health_findings import health_findings
from webhook.rings.reporting.node_findings import describe_node
from webhook.rings.reporting.service_findings import closed_ports

_PEER_LIST_SECONDS = 5.0
"""The controller writes the peer lists within this time after a pod has got an address."""

_AFTER_REFUSAL = f"Remove the obstacle that {RingCode.WRITE_REFUSED.code} quotes. The controller then repairs this."


def ring_findings(facts: RingFacts) -> Iterator[Finding]:
    """Yield the findings of all rules about one ring."""
    expected = set(_expected_codes(facts))
    findings = [finding for rule in _RULES for finding in rule(facts)]
    is_refused = any(finding.kind is RingCode.WRITE_REFUSED for finding in findings)
    for finding in findings:
        if finding.kind in expected:
            yield Finding(RingCode.CHANGING, finding.message, finding.pods)
        elif is_refused and Trait.REPAIRED in finding.kind.traits:
            yield replace(finding, advice=_AFTER_REFUSAL)
        else:
            yield with_data_warning(finding, facts.cluster.fragile_pods)


def _expected_codes(facts: RingFacts) -> Iterator[RingCode]:
    """Yield the findings that a healthy ring has for a moment, because its pods are new or have restarted."""
    pods, cluster = facts.active_pods, facts.cluster
    if any(map(cluster.is_new, pods)):
        yield RingCode.NOT_JOINED
    if any(cluster.is_new(pod, _PEER_LIST_SECONDS) for pod in pods):
        yield from (RingCode.NO_PEER, RingCode.ISLANDS)
    # After a reboot of its node, a pod has another address before its container runs again.
    restarts = (pod.running_since or pod.unready_since or 0.0 for pod in pods if pod.has_started)
    if any(cluster.is_recent(time, _PEER_LIST_SECONDS) for time in restarts):
        yield from (RingCode.DEAD_PEER, RingCode.OWN_ADDRESS)
    if all(cluster.is_recent(pod.created) and not pod.ready for pod in pods):
        yield RingCode.NOTHING_TO_JOIN
        if not any(pod.has_started for pod in pods):
            yield from (RingCode.SERVICE_MISSING, RingCode.KEY_MISSING, RingCode.WAITS_FOR_KEY)


def _finding(code: RingCode, message: str, pods: Iterable[RingPod] = ()) -> Finding:
    return Finding(code, message, tuple(map(full_name, pods)))


def _finding_about(facts: RingFacts, pods: Sequence[RingPod], code: RingCode, message: str) -> Iterator[Finding]:
    """Yield one finding that begins with the names of these pods, or nothing if there are no pods."""
    if pods:
        yield _finding(code, f"{facts.names(pods)}: {message}", pods)


# What clients see


def _check_serving(facts: RingFacts) -> Iterator[Finding]:
    yield from facts.cluster.outages.get(facts.ring, ())


def _check_gateways(facts: RingFacts) -> Iterator[Finding]:
    yield from exposed_secrets(facts.active_pods, facts.cluster.evidence, facts.ring.namespace)
    yield from ignored_defaults(facts.active_pods, facts.cluster.evidence, facts.name)


# Nodes


def _check_nodes(facts: RingFacts) -> Iterator[Finding]:
    for node in sorted(facts.failed_nodes):
        yield describe_node(node, facts.pods, facts.ring.namespace, facts.lost_nodes)
    reported = facts.reported_health.lost_nodes if facts.reported_health else None
    if reported and reported.count > max(len(reported.first), len(facts.lost_nodes)):
        yield _finding(RingCode.NODE_LOST, f"{reported.count} nodes of this ring do not answer: kubectl get nodes")


# The ring's Service and keys


def _check_refusals(facts: RingFacts) -> Iterator[Finding]:
    yield from _refusals_about(facts.pods, facts.cluster)


def _refusals_about(pods: Sequence[RingPod], cluster: ClusterFacts) -> Iterator[Finding]:
    return refusal_findings(pods, cluster.evidence.refused_writes, cluster.secrets, cluster.evidence.reasons)


def _check_service(facts: RingFacts) -> Iterator[Finding]:
    name, status = f"{facts.ring.namespace}/{facts.ring.service}", facts.service_status
    if status.presence is Presence.MISSING:
        yield _finding(RingCode.SERVICE_MISSING, f"there is no Service {name}")
    elif status.presence is Presence.FOREIGN and facts.active_pods:
        yield _finding(RingCode.SERVICE_FOREIGN, f"the Service {name} was not created by the controller")
    elif status.presence is Presence.DRIFTED:
        yield _finding(RingCode.SERVICE_DRIFTED, f"the Service {name}: {'; '.join(status.drift)}")


def _check_key_secrets(facts: RingFacts) -> Iterator[Finding]:
    for key in facts.keys:
        if key.presence is Presence.MISSING:
            secret = f"the Secret {key.namespace}/{key.secret}"
            users = [pod for pod in facts.active_pods if (pod.namespace, pod.key.secret) == (key.namespace, key.secret)]
            yield _finding(RingCode.KEY_MISSING, f"{secret} is missing", users)
            waiting = [pod for pod in users if facts.waits_for_key(pod)]
            yield from _finding_about(facts, waiting, RingCode.WAITS_FOR_KEY, f"waiting for {secret}")


def _check_keyless_pods(facts: RingFacts) -> Iterator[Finding]:
    keyless = [pod for pod in facts.active_pods if not pod.key.present]
    if runs_without_key(facts.ring, facts.pods, facts.service) and not all(pod.key.declined for pod in keyless):
        yield _finding(RingCode.NO_KEY, "the pods of the ring have no key")
    if facts.keys:
        message = "without a ring key, though other pods of the ring have one"
        yield from _finding_about(facts, keyless, RingCode.KEYS_DIFFER, message)


# Pods


def _check_labels(facts: RingFacts) -> Iterator[Finding]:
    uninjected = [pod for pod in facts.pods if not pod.injected and not pod.terminating_or_finished]
    yield from _finding_about(facts, uninjected, RingCode.NOT_INJECTED, "labeled habitat.sh/ring, but not injected")
    unlabeled = [pod for pod in facts.active_pods if not has_service_label(pod)]
    message = "injected, but the label habitat.sh/service is missing"
    yield from _finding_about(facts, unlabeled, RingCode.LABEL_REMOVED, message)


def _check_supervised_services(facts: RingFacts) -> Iterator[Finding]:
    """Report why pods are not Ready, and what puts their services at risk. Each pod gets only its first cause."""
    in_scope = facts.cluster.scope.includes(facts.ring.namespace)
    stranded = stranded_pods(facts.ring, facts.active_pods) if in_scope else []
    message = "discovery is dns, but no pod with discovery managed is ready"
    yield from _finding_about(facts, stranded, RingCode.NOTHING_TO_JOIN, message)
    working = (pod for pod in facts.active_pods if pod.node not in facts.failed_nodes)
    others = [pod for pod in working if pod not in stranded and not facts.waits_for_key(pod)]
    failures = FailureExaminer(others, facts.service_state, facts.cluster.evidence, facts.name)
    risks = ServiceExaminer(others, facts.service_state, facts.records, facts.cluster.evidence, facts.name)
    held = pods_held_by_controller(facts)  # The finding about their group has the cause, and the right advice.
    explained = {pod for finding in check_binds(facts) for pod in finding.pods}
    for finding in (*failures.findings(), *risks.findings()):
        is_held = finding.kind is Cause.NO_QUORUM and held.issuperset(finding.pods)
        if not is_held and not (finding.kind is Cause.WAITS_FOR_BIND and explained.issuperset(finding.pods)):
            yield finding


def _check_ports(facts: RingFacts) -> Iterator[Finding]:
    """Pass on the controller's findings about closed ports, unless the pods that they name are no longer Ready."""
    ready, cluster = {full_name(pod): pod for pod in facts.surviving_pods if pod.ready}, facts.cluster
    closed = [found for found in closed_ports(facts.ring, facts.service_state) if ready.keys() & set(found.pods)]
    yield from closed
    explained = {ready[name].owner for finding in closed for name in finding.pods if name in ready}
    others = [pod for pod in ready.values() if pod.owner not in explained]
    safeguards = cluster.evidence.safeguards
    yield from port_findings(others, cluster.services_by_pod, safeguards, facts.service_state, facts.name)


def _check_failed_pods(facts: RingFacts) -> Iterator[Finding]:
    return failed_pods(facts.pods, facts.cluster.evidence.now, facts.name)


def _check_addresses(facts: RingFacts) -> Iterator[Finding]:
    pods = [pod for pod in facts.active_pods if pod.running_since is not None and not pod.address]
    yield from _finding_about(facts, pods, RingCode.NO_IPV4, "running without an IPv4 address")


# Peer lists


def _check_pods_without_peers(facts: RingFacts) -> Iterator[Finding]:
    graph = facts.graph
    if len(graph.nodes) < 2 or facts.gossip_is_whole:
        return
    isolated = [
        pod
        for pod in graph.nodes
        if not graph.peers[pod.uid]
        and not (facts.partial and pod.uid in graph.unknown_addresses)
        and pod.node not in facts.lost_nodes
        and facts.terminating_addresses.keys().isdisjoint(pod.peers or ())
    ]
    message = f"no live peer in the list, though the ring has {len(graph.nodes)} live pods"
    yield from _finding_about(facts, isolated, RingCode.NO_PEER, message)


def _check_own_addresses(facts: RingFacts) -> Iterator[Finding]:
    pods = [pod for pod in facts.graph.nodes if pod.address in (pod.peers or ())]
    yield from _finding_about(facts, pods, RingCode.OWN_ADDRESS, "the list names the pod itself")


def _check_unknown_peers(facts: RingFacts) -> Iterator[Finding]:
    """Report the addresses in peer lists that belong to no live pod of this ring."""
    listed_by: dict[str, list[RingPod]] = defaultdict(list)
    for pod in (pod for pod in facts.graph.nodes if pod.node not in facts.lost_nodes):
        for address in facts.graph.unknown_addresses.get(pod.uid, ()):
            listed_by[address].append(pod)

    def summarize(code: RingCode, owners: Mapping[str, str]) -> Finding:
        clauses = [
            f"{address} ({owner}) is listed by {facts.names(listed_by[address])}" for address, owner in owners.items()
        ]
        return _finding(code, join_clauses(clauses), dict.fromkeys(p for address in owners for p in listed_by[address]))

    foreign, dead, terminating = {}, {}, {}
    for address in listed_by:
        if owner := facts.cluster.live_pods.get(address):
            foreign[address] = f"{full_name(owner)} of the ring {owner.ring}"
        elif pod_name := facts.terminating_addresses.get(address):
            terminating[address] = f"{pod_name}, which is terminating"
        else:
            dead[address] = _describe_dead_address(facts, address)
    if foreign:
        yield summarize(RingCode.FOREIGN_PEER, foreign)
    if dead and not facts.partial:
        yield summarize(RingCode.DEAD_PEER, dead)
    if terminating:
        yield summarize(RingCode.CHANGING, terminating)


def _describe_dead_address(facts: RingFacts, address: str) -> str:
    for pod in facts.pods:
        if pod.address == address and pod.finished:
            return f"{facts.name(pod)}, which has finished"
        if pod.address == address and not has_managed_peers(pod):
            return f"{facts.name(pod)}, which is not a member"
    return "no live pod of the ring"


def _check_islands(facts: RingFacts) -> Iterator[Finding]:
    islands = [group for group in facts.graph.groups if len(group) > 1]  # a single pod may be waiting for its list
    if len(islands) > 1 and not facts.partial and not facts.gossip_is_whole:
        message = f"{len(islands)} groups that do not name each other: {' | '.join(map(facts.names, islands))}"
        yield _finding(RingCode.ISLANDS, message, (pod for island in islands[1:] for pod in island))


# The ring as a whole


def _check_gossip(facts: RingFacts) -> Iterator[Finding]:
    """Pass on what the controller has observed, except about pods that are gone, lost, or run no Supervisor."""
    verdict = decide_health(facts)
    if verdict.shown is None:
        return
    health = replace(verdict.shown, leaders=dict.fromkeys(verdict.open_elections, ""))
    without_habitat = {
        uid for uid, reason in facts.cluster.evidence.reasons.items() if reason.cause is Cause.NO_HABITAT
    }
    supervised = {full_name(pod) for pod in facts.surviving_pods if pod.uid not in without_habitat}
    for finding in health_findings(facts.ring, health, facts.active_pods):
        if facts.partial or not finding.pods or not supervised.isdisjoint(finding.pods):
            yield finding


def _check_configuration(facts: RingFacts) -> Iterator[Finding]:
    working = [pod for pod in facts.active_pods if pod.node not in facts.failed_nodes]
    yield from configuration_findings(working, facts.cluster.evidence, facts.service_state, facts.name)
    yield from waves_in_progress(facts.active_pods, facts.name)


def _check_coverage(facts: RingFacts) -> Iterator[Finding]:
    """Report that the ring's pods were not all read, or that there are none."""
    if facts.partial:
        yield _finding(RingCode.PARTIAL_VIEW, "members in other namespaces are not shown")
    is_removed_later = facts.ring.name != DEFAULT_RING and implicit_rings.is_implicit(facts.ring, facts.service or {})
    if not facts.pods and not is_removed_later:
        pod = "pod of this namespace" if facts.cluster.scope.namespace else "pod"
        yield _finding(RingCode.RING_EMPTY, f"no {pod} is in this ring")


def _check_default_ring(facts: RingFacts) -> Iterator[Finding]:
    groups = sorted({pod.service_group for pod in facts.active_pods})
    if facts.ring.name == DEFAULT_RING and len(groups) > 1 and any(pod.has_implicit_ring for pod in facts.active_pods):
        yield _finding(RingCode.DEFAULT_RING_SHARED, f"{join_names(groups)} share the ring {DEFAULT_RING}")


def _check_drains(facts: RingFacts) -> Iterator[Finding]:
    working = [pod for pod in facts.active_pods if pod.node not in facts.failed_nodes]
    return drain_findings(working, facts.cluster.evidence, facts.name)


_RULES: tuple[Callable[[RingFacts], Iterator[Finding]], ...] = (
    _check_serving,
    _check_refusals,
    _check_nodes,
    check_leaders,
    _check_service,
    _check_key_secrets,
    _check_keyless_pods,
    _check_labels,
    check_binds,
    _check_supervised_services,
    _check_failed_pods,
    _check_ports,
    _check_addresses,
    _check_pods_without_peers,
    _check_own_addresses,
    _check_unknown_peers,
    _check_islands,
    _check_gossip,
    check_placement,
    _check_drains,
    check_bound_groups,
    _check_gateways,
    _check_default_ring,
    _check_configuration,
    check_applied,
    _check_coverage,
)
"""The rules, in the order in which their findings are shown."""


def findings_outside_rings(pods: Sequence[RingPod], cluster: ClusterFacts) -> Iterator[Finding]:
    """Yield the findings about pods that are in no ring, whether by choice or by mistake."""
    yield from cluster.outages.get(None, ())
    yield from _refusals_about(pods, cluster)
    current = [pod for pod in pods if not pod.terminating_or_finished]
    for node in sorted({pod.node for pod in pods if not pod.finished} & cluster.marked_nodes):
        yield describe_node(node, pods, None, cluster.marked_nodes)
    if unshared := [pod for pod in current if cluster.scope.names_unshared_ring(pod)]:
        clauses = [f"{full_name(pod)} names the ring {pod.ring_label}" for pod in unshared]
        yield _finding(RingCode.NOT_SHARED, f"not shared: {join_clauses(clauses)}", unshared)
    if invalid := [pod for pod in current if pod.ring_label and pod.ring is None]:
        clauses = [f"{full_name(pod)} has habitat.sh/ring={pod.ring_label}" for pod in invalid]
        yield _finding(RingCode.NOT_A_RING, f"invalid ring name: {join_clauses(clauses)}", invalid)
    if unlabeled := [pod for pod in current if pod.injected and pod.has_peers_file and not pod.ring_label]:
        names = join_names([full_name(pod) for pod in unlabeled])
        message = f"{names}: injected as a member of a ring, but the label habitat.sh/ring is missing"
        yield _finding(RingCode.LABEL_REMOVED, message, unlabeled)
    working = [pod for pod in current if pod.injected and pod.node not in cluster.marked_nodes]
    yield from FailureExaminer(working, {}, cluster.evidence, full_name).findings()
    yield from failed_pods(pods, cluster.evidence.now, full_name)
    yield from port_findings(working, cluster.services_by_pod, cluster.evidence.safeguards, {}, full_name)
    yield from ServiceExaminer(working, {}, {}, cluster.evidence, full_name).findings()
    yield from drain_findings(working, cluster.evidence, full_name)
    yield from configuration_findings(working, cluster.evidence, {}, full_name)
    yield from exposed_secrets(current, cluster.evidence, None)
    yield from ignored_defaults(current, cluster.evidence, full_name)
