"""Collect the workloads that a restart would bring up to date, with the risks of each restart."""

from collections.abc import Mapping
from typing import Any

from webhook.common.findings.doctor_codes import DoctorCode
from webhook.common.findings.model import Severity
from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.owners import Workload
from webhook.diagnosis import old_pods
from webhook.diagnosis.restarts import RestartTarget, loses_data, restart_obstacle
from webhook.diagnosis.status.replication import replication_risk


class RestartTargets(dict[tuple[str, str], RestartTarget]):
    """The targets by namespace and "Kind/name"."""

    def add_pod(self, workload: Workload, code: DoctorCode, pod: Mapping[str, Any], *, would_move: bool) -> None:
        """Add a pod whose finding a restart fixes. It `would_move` if its replacement joins another group."""
        target = self.setdefault((workload.namespace, str(workload)), RestartTarget(workload))
        target.has_errors |= code.severity is Severity.ERROR
        target.may_bypass_volume |= old_pods.may_bypass_volume(pod)
        target.loses_data |= loses_data(pod)
        target.would_move |= would_move
        risk = replication_risk(pod)
        target.breaks_on_new_leader |= risk is not None and risk.kind is RingCode.PLAN_FAILS

    def add_workload(self, key: tuple[str, str], workload: Mapping[str, Any], general_obstacle: str) -> None:
        """Note what keeps a workload from being restarted, if one of its pods was added."""
        if target := self.get(key):
            target.spec_obstacle = restart_obstacle(workload) or general_obstacle
