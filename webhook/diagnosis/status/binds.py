"""Report the binds that do not work, and list the binds to Services.

The controller reports what it knows. It reads neither endpoints nor the Services of another namespace for a tenant, so
those are read with the user's own permissions.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names
from webhook.diagnosis.status.facts import RingFacts
from webhook.diagnosis.status.report import RingStatus
from webhook.inject.annotations.binds import ServiceBind
from webhook.inject.lifecycle import DEFAULT_GRACE_SECONDS
from webhook.rings.binds.bound_services import BoundService
from webhook.rings.binds.offers import find_fault
from webhook.rings.binds.serving import versions
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.reporting.health import pod_names
from webhook.rings.reporting.service_findings import bind_findings, describe_bind_problem


def check_binds(facts: RingFacts) -> Iterator[Finding]:
    """Yield the findings about the binds of a ring's current pods."""
    current = {full_name(pod) for pod in facts.surviving_pods}
    for finding in bind_findings(facts.ring, facts.service_state):
        if not current.isdisjoint(finding.pods):
            yield finding
    yield from _groups_elsewhere(facts)
    for bind, pods in _consumers(facts.surviving_pods).items():
        if (found := facts.cluster.evidence.bound_services.get((bind.namespace, bind.service))) is None:
            continue
        is_elsewhere = any(pod.namespace != bind.namespace for pod in pods)
        name = f"{bind.namespace}/{bind.service}" if is_elsewhere else bind.service
        if fault := find_fault(found.service, bind):
            if is_elsewhere:
                yield describe_bind_problem(facts.ring, replace(fault, target=name), pod_names(pods, facts.ring))
        elif found.is_idle:
            message = (
                f"{facts.names(pods)}: an autoscaler has scaled the Service {name} of the bind {bind.name} to 0 pods"
            )
            yield Finding(RingCode.BOUND_SERVICE_IDLE, message, tuple(map(full_name, pods)))
        elif found.service and found.is_empty and not _selects_any(found.service, facts.cluster.pods):
            message = f"{facts.names(pods)}: the Service {name} of the bind {bind.name} has no ready endpoint"
            yield Finding(RingCode.BOUND_SERVICE_EMPTY, message, tuple(map(full_name, pods)))


def _groups_elsewhere(facts: RingFacts) -> Iterator[Finding]:
    """Report the consumers that wait for a group of another ring. A Ready one may have a relaxed bind."""
    safeguards, in_ring = facts.cluster.evidence.safeguards, {pod.service_group for pod in facts.active_pods}
    waiting = defaultdict(list)
    for pod in (pod for pod in facts.surviving_pods if pod.uid in safeguards and not pod.ready and not facts.partial):
        for group in safeguards[pod.uid].bound_groups - in_ring:
            waiting[pod.namespace, group].append(pod)
    for (namespace, group), pods in sorted(waiting.items()):
        if rings := facts.cluster.rings_of_groups.get((namespace, group)):
            where = f"the ring {join_names(sorted(rings))}, and not in {facts.ring.name}"
            message = f"{facts.names(pods)}: the bound group {group} runs in {where}"
            yield Finding(RingCode.BOUND_GROUP_ELSEWHERE, message, tuple(map(full_name, pods)))


def check_bound_groups(facts: RingFacts) -> Iterator[Finding]:
    """Note the binds whose `members` has pods that a Service would omit: a preview, or pods that take long to stop.

    Leader groups are left out: they have a long timeout for their restarts, and their consumers read `leader`.
    """
    safeguards = facts.cluster.evidence.safeguards
    pods = [pod for pod in facts.surviving_pods if pod.uid in safeguards and pod.gossips]
    providers, consumers = defaultdict(list), defaultdict(list)
    for pod in pods:
        if not pod.has_leader_topology:
            providers[pod.service_group].append(pod)
        for group in safeguards[pod.uid].bound_groups:
            consumers[group].append(pod)
    for group, bound in sorted(consumers.items()):
        if len(names := sorted({str(version) for version in versions(providers[group])})) > 1:
            message = f"{facts.names(bound)}: the members of {group} are the pods of {join_names(names)}"
            yield Finding(RingCode.BOUND_GROUP_HAS_VERSIONS, message, tuple(map(full_name, bound)))
        seconds = max((safeguards[pod.uid].stop_seconds for pod in providers[group]), default=0)
        if seconds > DEFAULT_GRACE_SECONDS:
            message = f"{facts.names(bound)}: a stopping pod of {group} stays in members for up to {seconds} s"
            yield Finding(RingCode.BOUND_GROUP_DRAINS, message, tuple(map(full_name, bound)))


def _consumers(pods: Iterable[RingPod]) -> Mapping[ServiceBind, list[RingPod]]:
    consumers = defaultdict(list)
    for pod in pods:
        for bind in pod.service_binds:
            consumers[bind].append(pod)
    return consumers


def _selects_any(service: BoundService, pods: Iterable[RingPod]) -> bool:
    """Return whether a Service is for injected pods that exist. If they do not serve, another finding says why."""
    return any(service.may_lead_to(pod.namespace, pod.selectable) for pod in pods if not pod.terminating_or_finished)


def describe_service_binds(status: RingStatus) -> Iterator[tuple[str, str]]:
    """Yield each service group that binds to Services, with a phrase such as "backend to the Service web"."""
    texts: dict[str, dict[str, None]] = defaultdict(dict)
    for pod in (pod.pod for pod in status.pods):
        for bind in pod.service_binds:
            name = bind.service if bind.namespace == pod.namespace else f"{bind.namespace}/{bind.service}"
            texts[pod.service_group][f"{bind.name} to the Service {name}{bind.port and ':'}{bind.port}"] = None
    for group in sorted(texts):
        yield group, ", ".join(texts[group])
