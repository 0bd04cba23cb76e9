"""The rules that turn the facts about a ring into the findings of `habitat-webhook status`.

To add a finding:

1. Declare its code, meaning and advice in webhook/rings/finding_codes.py.
2. Write a rule here, and add it to `_RULES`. A note about one service group belongs in services.py instead.
3. Add a test to tests/diagnosis/rings/test_rules.py.
4. Add its row to docs/troubleshooting.md. tests/diagnosis/test_findings_documented.py prints the row that it expects.

The text and JSON output and the dashboard show every finding. So does `doctor`, unless the finding is declared as
STATUS_ONLY.

The rules also report what a running controller repairs within seconds, because the controller may be down.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from webhook.controller.rings.keyless import runs_without_key
from webhook.diagnosis.rings.causes import Cause
from webhook.diagnosis.rings.facts import ClusterFacts, RingFacts, has_managed_peers, has_service_label
from webhook.diagnosis.rings.report import Presence
from webhook.diagnosis.rings.reported import read_service_state
from webhook.diagnosis.rings.services import ServiceExaminer
from webhook.rings.finding_codes import RingCode
from webhook.rings.healing.health_findings import health_findings
from webhook.rings.pods import RingPod, full_name, stranded_pods
from webhook.runtime.findings import Finding, join_clauses, join_names


def ring_findings(facts: RingFacts) -> Iterator[Finding]:
    """Yield the findings of all rules about one ring."""
    for rule in _RULES:
        yield from rule(facts)


def _finding(code: RingCode, message: str, pods: Iterable[RingPod] = ()) -> Finding:
    return Finding(code, message, tuple(map(full_name, pods)))


def _finding_about(facts: RingFacts, pods: Sequence[RingPod], code: RingCode, message: str) -> Iterator[Finding]:
    """Yield one finding that begins with the names of these pods, or nothing if there are no pods."""
    if pods:
        yield _finding(code, f"{facts.names(pods)}: {message}", pods)


# The ring's Service and keys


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
    others = [pod for pod in facts.active_pods if pod not in stranded and not facts.waits_for_key(pod)]
    yield from ServiceExaminer(others, read_service_state(facts.service), facts.cluster.evidence, facts.name).findings()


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
        if not graph.peers[pod.uid] and not (facts.partial and pod.uid in graph.unknown_addresses)
    ]
    message = f"no live peer in the list, though the ring has {len(graph.nodes)} live pods"
    yield from _finding_about(facts, isolated, RingCode.NO_PEER, message)


def _check_own_addresses(facts: RingFacts) -> Iterator[Finding]:
    pods = [pod for pod in facts.graph.nodes if pod.address in (pod.peers or ())]
    yield from _finding_about(facts, pods, RingCode.OWN_ADDRESS, "the list names the pod itself")


def _check_unknown_peers(facts: RingFacts) -> Iterator[Finding]:
    """Report the addresses in peer lists that belong to no live pod of this ring."""
    listed_by: dict[str, list[RingPod]] = defaultdict(list)
    for pod in facts.graph.nodes:
        for address in facts.graph.unknown_addresses.get(pod.uid, ()):
            listed_by[address].append(pod)

    def summarize(code: RingCode, owners: Mapping[str, str]) -> Finding:
        clauses = [
            f"{address} ({owner}) is listed by {facts.names(listed_by[address])}" for address, owner in owners.items()
        ]
        return _finding(code, join_clauses(clauses), dict.fromkeys(p for address in owners for p in listed_by[address]))

    foreign, dead = {}, {}
    for address in listed_by:
        if owner := facts.cluster.live_pods.get(address):
            foreign[address] = f"{full_name(owner)} of the ring {owner.ring}"
        else:
            dead[address] = _describe_dead_address(facts, address)
    if foreign:
        yield summarize(RingCode.FOREIGN_PEER, foreign)
    if dead and not facts.partial:
        yield summarize(RingCode.DEAD_PEER, dead)


def _describe_dead_address(facts: RingFacts, address: str) -> str:
    for pod in facts.pods:
        if pod.address == address and not pod.live:
            return f"{facts.name(pod)}, which is terminating"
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
    """Pass on what the controller has observed, except about pods that have terminated or run no Supervisor."""
    if facts.health is None:
        return
    without_habitat = {
        uid for uid, reason in facts.cluster.evidence.reasons.items() if reason.cause is Cause.NO_HABITAT
    }
    supervised = {full_name(pod) for pod in facts.active_pods if pod.uid not in without_habitat}
    for finding in health_findings(facts.ring, facts.health):
        if facts.partial or not finding.pods or not supervised.isdisjoint(finding.pods):
            yield finding


def _check_config_rollouts(facts: RingFacts) -> Iterator[Finding]:
    """Report pods that mount the same configuration, but have different generations of it."""
    by_source: dict[tuple[str, str, str], list[RingPod]] = defaultdict(list)
    for pod in facts.active_pods:
        if (pod.config.map or pod.config.secret) and pod.config.generation is not None:
            by_source[pod.namespace, pod.config.map, pod.config.secret].append(pod)
    for (_, config_map, secret), pods in sorted(by_source.items()):
        by_generation: dict[str, list[RingPod]] = defaultdict(list)
        for pod in pods:
            by_generation[pod.config.generation or ""].append(pod)
        if len(by_generation) > 1:
            source = f"ConfigMap {config_map}" if config_map else f"Secret {secret}"
            parts = (f"{generation}: {facts.names(group)}" for generation, group in sorted(by_generation.items()))
            yield _finding(
                RingCode.ROLLOUT, f"{len(by_generation)} versions of the {source} ({', '.join(parts)})", pods
            )


def _check_coverage(facts: RingFacts) -> Iterator[Finding]:
    """Report that the ring's pods were not all read, or that there are none."""
    if facts.partial:
        yield _finding(RingCode.PARTIAL_VIEW, "members in other namespaces are not shown")
    if not facts.pods:
        pod = "pod of this namespace" if facts.cluster.scope.namespace else "pod"
        yield _finding(RingCode.RING_EMPTY, f"no {pod} is in this ring")


_RULES: tuple[Callable[[RingFacts], Iterator[Finding]], ...] = (
    _check_service,
    _check_key_secrets,
    _check_keyless_pods,
    _check_labels,
    _check_supervised_services,
    _check_addresses,
    _check_pods_without_peers,
    _check_own_addresses,
    _check_unknown_peers,
    _check_islands,
    _check_gossip,
    _check_config_rollouts,
    _check_coverage,
)
"""The rules, in the order in which their findings are shown."""


def findings_outside_rings(pods: Sequence[RingPod], cluster: ClusterFacts) -> Iterator[Finding]:
    """Yield the findings about pods that are in no ring, whether by choice or by mistake."""
    current = [pod for pod in pods if not pod.terminating_or_finished]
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
    yield from ServiceExaminer([pod for pod in current if pod.injected], {}, cluster.evidence, full_name).findings()
