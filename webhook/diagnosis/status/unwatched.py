"""Report where the installation does not work: outside of its `watchNamespaces`, and where it lacks a permission."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from webhook.common.findings.model import Finding, Trait
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.common.text import join_names, pluralize
from webhook.diagnosis.access import Lockout
from webhook.diagnosis.status.report import RingReport, RingStatus
from webhook.rings.core.pods import RingPod, full_name

_LOCKED_OUT = "First give the controller its permissions back: see the finding PermissionMissing."
_UNCHECKED = (
    "The controller needs its permissions for that, which were not checked. If this lasts, ask the platform team to "
    "run `habitat-webhook check`."
)


def unwatched_findings(
    watched: Collection[str], pods: Iterable[RingPod], labeled: Iterable[str], shared: Iterable[str]
) -> Iterator[Finding]:
    """Yield one finding for each namespace that is needed, but not watched.

    `labeled` has the namespaces that are enabled for injection, and `shared` has the shared rings.
    """
    uses: dict[str, dict[str, None]] = defaultdict(dict)
    injected: dict[str, list[str]] = defaultdict(list)
    for namespace in labeled:
        uses[namespace]["it is labeled for injection"] = None
    for ring in sorted(Ring.from_label(entry.partition(":")[0], "") for entry in shared):
        uses[ring.namespace][f"it has the shared ring {ring}"] = None
    for pod in pods:
        if not pod.injected or pod.finished:
            continue
        injected[pod.namespace].append(full_name(pod))
        if pod.ring and pod.ring.namespace != pod.namespace:
            uses[pod.ring.namespace][f"it has the shared ring {pod.ring}"] = None
        for bind in pod.service_binds:
            if bind.namespace != pod.namespace:
                uses[bind.namespace][f"pods in {pod.namespace} bind to its Service {bind.service}"] = None
    for namespace in sorted((uses.keys() | injected.keys()) - set(watched)):
        names = injected[namespace]
        reasons = [*([f"it has {pluralize(len(names), 'injected pod')}"] if names else []), *uses[namespace]]
        message = f"namespace {namespace} is not in watchNamespaces, although {join_names(reasons)}"
        yield Finding(RingCode.NAMESPACE_NOT_WATCHED, message, tuple(names), subject=f"Namespace/{namespace}")


def with_lockouts(report: RingReport, lockouts: Sequence[Lockout] | None) -> RingReport:
    """Return the report with these lockouts. They are None if they are unknown."""
    causes = [Finding(RingCode.PERMISSION_MISSING, each.message, advice=each.role.cure) for each in lockouts or ()]
    return replace(
        report,
        rings=tuple(_without_promises(ring, lockouts) for ring in report.rings),
        workload_findings=(*causes, *report.workload_findings),
    )


def _without_promises(status: RingStatus, lockouts: Sequence[Lockout] | None) -> RingStatus:
    def advice(finding: Finding) -> str:
        if Trait.REPAIRED not in finding.kind.traits:
            return finding.advice
        if lockouts is None:
            return f"{finding.advice} {_UNCHECKED}"
        namespaces = {status.ring.namespace, *(pod.partition("/")[0] for pod in finding.pods)}
        is_stopped = any(lockout.stops_controller_in(name) for lockout in lockouts for name in namespaces)
        return _LOCKED_OUT if is_stopped else finding.advice

    return replace(status, findings=tuple(replace(finding, advice=advice(finding)) for finding in status.findings))
