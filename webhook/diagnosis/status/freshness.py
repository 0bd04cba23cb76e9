"""Report a ring for which no controller works. Its report then promises nothing that needs one."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from webhook.common.commands import command
from webhook.common.findings.model import Finding, Trait
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_clauses
from webhook.diagnosis.formatting import format_epoch
from webhook.diagnosis.status.facts import RingFacts
from webhook.diagnosis.status.lease import ControllerLease
from webhook.diagnosis.status.report import RingStatus
from webhook.diagnosis.status.undone_work import undone_work
from webhook.rings.core.pods import full_name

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
    overdue = [work for work in undone_work(facts) if evidence.now > work.since + _takeover_seconds(lease)]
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
