"""Decide whether a controller keeps the report on a ring fresh, and promise nothing that needs one if none does."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from webhook.common.commands import command
from webhook.common.findings.model import Finding, Trait
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_clauses
from webhook.diagnosis.formatting import format_epoch
from webhook.diagnosis.status.facts import RingFacts
from webhook.diagnosis.status.lease import ControllerLease
from webhook.diagnosis.status.report import RingStatus
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.leaders.data import restores
from webhook.rings.leaders.record import Copy, Phase, Record

_TAKEOVER_SECONDS = 45.0
"""The next controller is at work this long after the last one has ended, even if its container has to restart first."""

_FIRST_ROUND_SECONDS = 30.0
"""With a long Lease, a standby gets this long after the Lease has expired."""

_CONTROLLER_FIRST = f"First get the controller working again: see the finding {RingCode.CONTROLLER_DOWN.code}."


def controller_failure(facts: RingFacts) -> Finding | None:
    """Return the error about a ring that has pods, and for which no controller works."""
    if not facts.active_pods:
        return None
    evidence = facts.cluster.evidence
    leases = [lease for lease in evidence.leases if lease.covers(facts.ring.namespace)]
    lease = max(leases, key=_taken_over_at, default=None)
    if lease and evidence.now > _taken_over_at(lease):
        return _describe_lease(lease)
    overdue = [work for work in _undone_work(facts) if evidence.now > work.since + _takeover_seconds(lease)]
    if not overdue:
        return None
    state = "holds its Lease, but does not work" if lease else "is down, or does not work"
    message = f"the controller {state} for the ring {facts.ring}: {join_clauses([work.text for work in overdue])}"
    return Finding(RingCode.CONTROLLER_DOWN, message, tuple(dict.fromkeys(full_name(work.pod) for work in overdue)))


def _takeover_seconds(lease: ControllerLease | None) -> float:
    return max(_TAKEOVER_SECONDS, lease.seconds + _FIRST_ROUND_SECONDS if lease else 0.0)


def _taken_over_at(lease: ControllerLease) -> float:
    return lease.renewed_at + _takeover_seconds(lease)


def _describe_lease(lease: ControllerLease) -> Finding:
    message = (
        f"no controller has renewed the Lease {lease.namespace}/{lease.name} since {format_epoch(lease.renewed_at)}, "
        "so leaders are not replaced, and the reports on rings are stale"
    )
    show = command("kubectl get deployments,pods -n {} -l app.kubernetes.io/component=controller", lease.namespace)
    advice = f"Scale the controller's Deployment up, or read the Events and logs of its pods. To see them, run: {show}"
    return Finding(RingCode.CONTROLLER_DOWN, message, advice=advice)


def without_promises(status: RingStatus) -> RingStatus:
    """Return the state of a ring without the failover times and the advice that hold only with a controller."""
    return replace(status, failover={}, findings=tuple(_with_possible_advice(status.findings)))


def _with_possible_advice(findings: Iterable[Finding]) -> Iterator[Finding]:
    for finding in findings:
        needs_controller = finding.needs_controller or Trait.NEEDS_CONTROLLER in finding.kind.traits
        yield replace(finding, advice=_CONTROLLER_FIRST) if needs_controller else finding


# Find work in a ring that every working controller does within seconds, and that is still not done.
#
# A team sees that in its own namespace, although it may not read the Lease. Each time here is the latest at which the
# work can have arisen, so that no controller is blamed for a change that has only just happened.


class _Work(NamedTuple):
    since: float
    pod: RingPod
    text: str


def _undone_work(facts: RingFacts) -> Iterator[_Work]:
    """Yield that work, unless the API server is known to refuse the controller's writes."""
    if not any(pod.owner.uid in facts.cluster.evidence.refused_writes for pod in facts.pods):
        yield from _unnoticed_failures(facts)
        yield from _missing_peers(facts)


def _unnoticed_failures(facts: RingFacts) -> Iterator[_Work]:
    """Yield the leaders that have ended, while the record of their group still says that they lead."""
    health = facts.reported_health
    if health is None or health.unreachable or health.refused_token:  # The controller may not have seen the leader.
        return
    for group, record in facts.records.items():
        leader, pods = record.leader, facts.groups[group]
        if leader is None or record.phase is not Phase.LEADING or not all(p.controller_picks_leader for p in pods):
            continue
        if any(pod.leader_label and pod.uid != leader.uid for pod in pods):  # A controller has moved the label since.
            continue
        for pod in facts.pods:  # These include the finished ones.
            if (pod.namespace, pod.name) == (leader.namespace, leader.pod):
                since, event = _end_of(pod, leader, record, facts)
                if since:
                    text = f"{pod.name} {event}, but is still recorded as the leader of {group}"
                    yield _Work(max(since, pod.created, leader.since), pod, text)


def _end_of(pod: RingPod, leader: Copy, record: Record, facts: RingFacts) -> tuple[float | None, str]:
    """Return when and how a recorded leader has ended, or None if no time is known. `pod` has its name."""
    # The controller notes a leader that is not Ready. If it has not, the pod shows since when it has missed the end.
    unnoticed_since = None if record.changing_since else pod.unready_since
    if pod.uid != leader.uid:
        return pod.created, "was replaced"
    if pod.running_since is None:
        return pod.finished_at or unnoticed_since, "has stopped"
    if pod.running_since // 1 > leader.started_at > 0:
        return min(pod.running_since, unnoticed_since or pod.running_since), "has restarted"
    is_lost = pod.node_lost and pod.node in facts.lost_nodes
    return unnoticed_since if is_lost else None, "is on a lost node"


def _missing_peers(facts: RingFacts) -> Iterator[_Work]:
    """Yield the running pods that have never got a peer list, although another one runs."""
    # A pod of another namespace gets peers only if the ring is shared, and a restored group gets none on purpose.
    restored = {name for name, pods in facts.groups.items() if restores.claims_to_read(pods)}
    starts = [
        (max(pod.running_since, pod.created), pod)
        for pod in facts.graph.nodes
        if pod.running_since and pod.namespace == facts.ring.namespace and pod.service_group not in restored
    ]
    starts.sort(key=lambda entry: entry[0])
    for start, pod in starts:
        if pod.peers is None and (first := next((time for time, other in starts if other.address != pod.address), 0)):
            yield _Work(max(start, first), pod, f"{pod.name} has got no peers")
