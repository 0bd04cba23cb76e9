"""`habitat-webhook doctor`: find what is wrong with pods and workloads, and restart them with --fix."""

import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import click

from webhook.admission.policy.policy import Policy
from webhook.cli.group import Command
from webhook.cli.options.common import connection_options, namespace_option, parsed_by
from webhook.cli.options.manifests import load_policy
from webhook.cli.output.formats import output_option, print_result
from webhook.common.findings.links import DOCS_URL
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError
from webhook.common.runtime.terminal import echo
from webhook.common.text import PROGRAM, escape_controls, pluralize
from webhook.diagnosis import formatting as findings
from webhook.diagnosis.cluster.connection import connect
from webhook.diagnosis.cluster.doctor import examine_cluster
from webhook.diagnosis.doctor.report import DoctorReport
from webhook.diagnosis.restarts import RestartTarget, restart

_EPILOG = f"""\b
Examples:
  {PROGRAM} doctor
  {PROGRAM} doctor -n shop -o json
  {PROGRAM} doctor --policy policy.yaml
  {PROGRAM} doctor --fix

\b
The findings are listed at
{DOCS_URL}/troubleshooting.md#findings

\b
Exit status:
  0  no errors remain; there may be notes
  1  errors were found, and --fix did not repair all of them
  2  invalid usage, or the cluster is unreachable
"""


_JSON_VERSION = 2


@click.command(cls=Command, epilog=_EPILOG)
@namespace_option("Examine only this namespace.")
@click.option(
    "--policy",
    type=click.Path(path_type=Path),
    callback=parsed_by(load_policy),
    metavar="FILE",
    help="List what this policy would refuse if it replaced the installed one, and all of its rules were enforced.",
)
@click.option("--fix", is_flag=True, help="Restart the Deployments, StatefulSets and DaemonSets whose pods need it.")
@click.option("-y", "--yes", is_flag=True, help="With --fix: do not ask for confirmation.")
@connection_options
@output_option
def doctor(
    namespace: str, policy: Policy | None, kubeconfig: Path | None, context: str, output: str, *, fix: bool, yes: bool
) -> None:
    """Find what is wrong with the pods and workloads of the whole cluster.

    Finds annotated pods that were not injected, pods with outdated settings, unknown annotations, pods that are not
    ready, services that keep restarting, leader groups that can lose data, split rings, and webhooks without a ready
    endpoint. Notes list the workloads that policy rules with the action warn or audit would refuse.

    Changes nothing unless you add --fix, which restarts workloads as kubectl rollout restart does. On a terminal, --fix
    asks for confirmation.
    """
    if yes and not fix:
        raise click.UsageError("--yes needs --fix")
    with connect(kubeconfig, context) as client:
        report = examine_cluster(client, namespace, policy)
        if fix:
            if output == "text":
                echo(_findings_text(report), err=False)
            _restart_workloads(client, report, confirm=output == "text" and not yes and sys.stdin.isatty())
    as_text = _restarts_text if fix else _findings_text
    print_result(output, lambda: _as_json(report), lambda: as_text(report), failed=report.remaining_errors > 0)


def _restart_workloads(client: Client, report: DoctorReport, *, confirm: bool) -> None:
    """Restart the workloads that have outdated pods, and record the results in the report."""
    restartable = [target for target in report.restart_targets if not target.obstacle]
    report.not_restarted = [(target, target.obstacle) for target in report.restart_targets if target.obstacle]
    if restartable and confirm:
        echo(_targets_text(restartable), err=True)
        if not click.confirm(f"Restart {pluralize(len(restartable), 'workload')}?", err=True):
            report.not_restarted += [(target, "you did not confirm") for target in restartable]
            return
    for target in restartable:
        try:
            restart(client, target.workload)
            report.restarted.append(target)
        except ApiError as error:  # continue with the other workloads
            report.not_restarted.append((target, str(error)))


def _findings_text(report: DoctorReport) -> str:
    """Return the findings, what could not be checked, and a line of totals."""
    lines = [line for finding in report.findings for line in findings.finding_lines(finding)]
    lines += [f"{click.style('not checked:', fg='yellow')} {escape_controls(text)}" for text in report.unchecked]
    examined = f"{pluralize(report.pods, 'pod')}, {pluralize(report.workloads, 'workload')}"
    summary = findings.count_summary(report.findings, is_partial=bool(report.unchecked))
    return "\n".join([*lines, f"{examined}: {summary}"])


def _targets_text(targets: Iterable[RestartTarget]) -> str:
    """Return the list of workloads that --fix is about to restart."""
    return "\n".join(f"  {escape_controls(_label(target))}" for target in targets)


def _restarts_text(report: DoctorReport) -> str:
    """Return what --fix has restarted, and what it has not."""
    lines = [f"restarted {_label(target)}" for target in report.restarted]
    lines += [f"not restarted: {_label(target)}: {reason}" for target, reason in report.not_restarted]
    return "\n".join(map(escape_controls, lines)) or "nothing to restart"


def _as_json(report: DoctorReport) -> dict[str, Any]:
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
