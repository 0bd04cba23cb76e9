"""Format the report of `habitat-webhook doctor` as text and as JSON."""

from collections.abc import Iterable
from typing import Any

import click

from webhook.common.text import escape_controls, pluralize
from webhook.diagnosis import formatting as findings
from webhook.diagnosis.doctor.report import DoctorReport
from webhook.diagnosis.restarts import RestartTarget

_JSON_VERSION = 2


def findings_text(report: DoctorReport) -> str:
    """Return the findings, what could not be checked, and a line of totals."""
    lines = [line for finding in report.findings for line in findings.finding_lines(finding)]
    lines += [f"{click.style('not checked:', fg='yellow')} {escape_controls(text)}" for text in report.unchecked]
    examined = f"{pluralize(report.pods, 'pod')}, {pluralize(report.workloads, 'workload')}"
    summary = findings.count_summary(report.findings, is_partial=bool(report.unchecked))
    return "\n".join([*lines, f"{examined}: {summary}"])


def targets_text(targets: Iterable[RestartTarget]) -> str:
    """Return the list of workloads that --fix is about to restart."""
    return "\n".join(f"  {escape_controls(_label(target))}" for target in targets)


def restarts_text(report: DoctorReport) -> str:
    """Return what --fix has restarted, and what it has not."""
    lines = [f"restarted {_label(target)}" for target in report.restarted]
    lines += [f"not restarted: {_label(target)}: {reason}" for target, reason in report.not_restarted]
    return "\n".join(map(escape_controls, lines)) or "nothing to restart"


def as_json(report: DoctorReport) -> dict[str, Any]:
    """Return the report as JSON values. docs/reference/json.md describes the fields."""
    return {
        "version": _JSON_VERSION,
        "ok": not report.remaining_errors,
        "pods": report.pods,
        "workloads": report.workloads,
        "notLookedAt": report.unchecked,
        "findings": list(map(findings.finding_json, report.findings)),
        "restarted": [_target_json(target) for target in report.restarted],
        "notRestarted": [_target_json(target) | {"why": reason} for target, reason in report.not_restarted],
    }


def _target_json(target: RestartTarget) -> dict[str, str]:
    return {"namespace": target.workload.namespace, "kind": target.workload.kind, "name": target.workload.name}


def _label(target: RestartTarget) -> str:
    return f"{target.workload} in namespace {target.workload.namespace}"
