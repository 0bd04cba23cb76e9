"""The result of `habitat-webhook doctor`."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from webhook.common.findings.doctor_codes import FIXED_BY_RESTART
from webhook.common.findings.model import Finding, Severity
from webhook.diagnosis.restarts import RestartTarget


@dataclass(slots=True)
class DoctorReport:
    """What was examined, what was found, and what --fix did about it."""

    pods: int = 0
    workloads: int = 0
    """The number of top-level workloads. A Deployment's ReplicaSets and a CronJob's Jobs are not counted."""

    unchecked: list[str] = field(default_factory=list)
    """Everything that could not be checked, each with the reason."""

    findings: Sequence[Finding] = ()
    restart_targets: Sequence[RestartTarget] = ()
    restarted: list[RestartTarget] = field(default_factory=list)
    not_restarted: list[tuple[RestartTarget, str]] = field(default_factory=list)
    """The targets that --fix did not restart, each with the reason."""

    @property
    def remaining_errors(self) -> int:
        """The number of errors that --fix has not repaired."""
        errors = [finding for finding in self.findings if finding.kind.severity is Severity.ERROR]
        if self.restarted or self.not_restarted:
            errors = [finding for finding in errors if finding.kind not in FIXED_BY_RESTART]
        return len(errors) + sum(target.has_errors for target, _ in self.not_restarted)
