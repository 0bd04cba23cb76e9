"""Lay out the table of workloads with which `status` and the dashboard begin."""

from typing import NamedTuple

from webhook.diagnosis.status.report import RingReport, RolloutState, WorkloadStatus

_HEADING = ("NAMESPACE", "WORKLOAD", "PACKAGE", "RELEASE", "READY", "RESTARTS", "LEADER", "ROLLOUT")


class Cell(NamedTuple):
    text: str
    is_wrong: bool = False


def workload_table(report: RingReport) -> list[list[Cell]]:
    """Return the heading and a row for each workload, or nothing. A report on one namespace omits that column."""
    rows = [list(map(Cell, _HEADING)), *map(_row, report.workloads)] if report.workloads else []
    return [row[1:] for row in rows] if report.scope.namespace else rows


def _row(status: WorkloadStatus) -> list[Cell]:
    return [
        Cell(status.workload.namespace),
        Cell(status.workload.argument),
        Cell(status.package or "-"),
        Cell(", ".join(status.releases) or "-"),
        Cell(f"{status.ready}/{status.desired}", status.lacks_ready_pod),
        Cell("crash loop" if status.is_crashing else str(status.restarts), status.is_crashing),
        Cell(status.leader or ("none" if status.has_leader_topology else "-")),
        Cell(status.rollout.value if status.rollout else "-", status.rollout is RolloutState.STUCK),
    ]
