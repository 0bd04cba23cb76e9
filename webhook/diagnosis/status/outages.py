"""Report the groups that cannot serve, with the words of their health check and of their service."""

import math
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache

from webhook.common.findings.model import Finding, LogExcerpt
from webhook.common.objects.owners import Workload
from webhook.diagnosis.status.report import Scope
from webhook.diagnosis.status.reported import RingService, read_records, read_service_state, read_unready_since
from webhook.diagnosis.status.service_log import MAX_OUTPUT_LINES, ServiceLog, printable
from webhook.diagnosis.status.services import Evidence
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.reporting.outages import Outage, find_outages
from webhook.rings.reporting.unready import workload_key

_DETECTION_SECONDS = 60.0
"""A pod can stay Ready for this long after its service has failed. Earlier errors did no harm, and would mislead."""


def visible_outages(
    pods: Iterable[RingPod], services: Iterable[RingService], scope: Scope, now: float, single: Container[Workload] = ()
) -> Iterator[Outage]:
    """Yield the outages, except those of leader groups whose leader may serve in a namespace that was not read."""
    by_ring = {service.ring_of(raw): raw for raw in services}
    members = [replace(pod, ring=None) if scope.names_unshared_ring(pod) else pod for pod in pods]
    unready_since = cache(lambda ring: read_unready_since(by_ring.get(ring), now))
    for outage in find_outages(
        members,
        lambda ring: read_records(by_ring.get(ring)),
        lambda ring: read_service_state(by_ring.get(ring)),
        now,
        lambda pod: unready_since(pod.ring).get(workload_key(pod), math.inf) if pod.ring else math.inf,
        is_prompt=True,
        single=single,
    ):
        pod = outage.pods[0]
        if pod.leader_label or not (pod.has_leader_topology and pod.ring and scope.is_partial(pod.ring)):
            yield outage


def describe_outage(outage: Outage, namespace: str | None, evidence: Evidence) -> Finding:
    """Return the finding about an outage. It quotes the first of its pods."""
    pod = outage.pods[0]
    log = evidence.logs.get(pod.uid, ServiceLog())

    def excerpt(lines: Sequence[str]) -> LogExcerpt | None:
        return LogExcerpt(full_name(pod), tuple(lines)) if lines else None

    since = (pod.unready_since or 0.0) - _DETECTION_SECONDS
    output = () if log.crash_loop(evidence.now) else log.output_since(since)  # ServiceCrashLoop quotes a whole run.
    health_check = excerpt(_health_output(pod, evidence))
    return replace(outage.describe(namespace), health_check=health_check, log=excerpt(output))


def _health_output(pod: RingPod, evidence: Evidence) -> Sequence[str]:
    """Return what the health-check hook has printed if the pod's readiness depends on it, or else the failed probe."""
    if output := evidence.health_hook_output(pod):
        return output
    return printable(evidence.probe_failures.get(pod.uid, "").strip().splitlines()[:MAX_OUTPUT_LINES])
