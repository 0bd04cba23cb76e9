"""Read the Events of pods that are not ready, and of their claims, with a few lists for any number of pods."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from webhook.common.findings.model import Finding, LogExcerpt
from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.raw import mapping, string
from webhook.diagnosis.cluster.reads import Name, Object, Reads
from webhook.diagnosis.explain.resources import CLAIM, EVENT
from webhook.diagnosis.status.events import ObjectEvent
from webhook.diagnosis.status.quotes import Quote, Statements, UnboundClaim, select_quotes
from webhook.diagnosis.status.report import RingReport
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.diagnosis.status.service_log import printable
from webhook.rings.core.pods import RingPod

_Events = Mapping[str, Sequence[ObjectEvent]]
"""The Events of each object by its uid, the oldest first."""

_STARTUP_PROBE = "Startup probe failed: "
"""The kubelet puts this before the probe's output (kubernetes/kubernetes, pkg/kubelet/prober/prober.go)."""


@dataclass(frozen=True, slots=True)
class PodEvents:
    """The Events that the user may read."""

    warnings: _Events
    unbound_claims: Mapping[Name, UnboundClaim]

    def messages(self, pod: RingPod, reason: str) -> list[str]:
        """Return the messages of a pod's Events with this reason, the oldest first."""
        return [event.message for event in self.warnings.get(pod.uid, ()) if event.reason == reason]

    def quotes(self, pod: RingPod, statements: Statements) -> list[Quote]:
        claims = {
            name: claim for name in statements.claims if (claim := self.unbound_claims.get((pod.namespace, name)))
        }
        return select_quotes(statements, self.warnings.get(pod.uid, ()), claims)


def read_events(reads: Reads, pods: Iterable[RingPod], with_claims: Iterable[RingPod] = ()) -> PodEvents:
    """Return the Events of some pods, and those of the claims of some of them."""
    listed = reads.by_namespace(CLAIM, {pod.namespace for pod in with_claims}, _unbound_claim)
    claims = {(namespace, claim[0]): claim[1:] for namespace, found in listed.items() for claim in found if claim}
    of_claims = _events(reads, {namespace for namespace, _ in claims}, "involvedObject.kind=PersistentVolumeClaim")
    return PodEvents(
        _events(reads, {pod.namespace for pod in pods}, "type=Warning,involvedObject.kind=Pod"),
        {name: replace(claim, events=of_claims.get(uid, ())) for name, (uid, claim) in claims.items()},
    )


def last_steps(reads: Reads, pod: RingPod, statements: Statements) -> list[Quote]:
    """Quote the newest Events of any type of one pod, such as that it is still pulling an image."""
    events = _events(reads, {pod.namespace}, f"involvedObject.uid={pod.uid}").get(pod.uid, ())
    return select_quotes(statements, events, {})


def with_listening_ports(
    reads: Reads, report: RingReport, pods: Mapping[str, tuple[RingPod, Safeguards]]
) -> RingReport:
    """Quote the injected startup probe for Ready pods that refuse connections. Only it knows where they do listen."""

    def pod_of(finding: Finding) -> RingPod | None:
        found = pods.get(finding.pods[0]) if finding.pods else None
        is_about_ports = finding.kind in (RingCode.PORTS_NOT_OPENED, RingCode.PORTS_CLOSED)
        return found[0] if is_about_ports and found and found[1].optional_ports else None

    def with_quote(finding: Finding) -> Finding:
        failures = events.messages(pod, "Unhealthy") if (pod := pod_of(finding)) else []
        lines = printable(text.strip() for text in failures if text.startswith(_STARTUP_PROBE))[-1:]
        return (
            replace(finding, kubernetes=LogExcerpt(finding.pods[0], lines, may_have_secrets=False))
            if lines
            else finding
        )

    events = read_events(reads, filter(None, map(pod_of, report.all_findings)))
    return report.with_findings(with_quote)


def _events(reads: Reads, namespaces: Collection[str], fields: str) -> _Events:
    listed = reads.by_namespace(EVENT, namespaces, ObjectEvent.read, fields=fields)
    by_uid = defaultdict(list)
    for event in sorted((event for events in listed.values() for event in events), key=lambda event: event.last):
        by_uid[event.uid].append(event)
    return by_uid


def _unbound_claim(raw: Object) -> tuple[str, str, UnboundClaim] | None:
    """Return the name, the uid, and the state of a claim, unless it is bound."""
    claim = UnboundClaim(string(mapping(raw, "status"), "phase"), string(mapping(raw, "spec"), "volumeName"))
    return None if claim.phase == "Bound" else (raw["metadata"]["name"], raw["metadata"]["uid"], claim)
