"""Add the permissions that the installation lacks to a report, whose advice must then not rely on them."""

from collections.abc import Sequence
from dataclasses import replace

from webhook.common.findings.model import Finding, Trait
from webhook.common.findings.ring_codes import RingCode
from webhook.diagnosis.access import Lockout
from webhook.diagnosis.status.report import RingReport, RingStatus

_LOCKED_OUT = "First give the controller its permissions back: see the finding PermissionMissing."
_UNCHECKED = (
    "The controller needs its permissions for that, which were not checked. If this lasts, ask the platform team to "
    "run `habitat-webhook check`."
)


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
