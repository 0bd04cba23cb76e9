"""`habitat-webhook doctor`: find what is wrong with pods and workloads, and restart them with --fix."""

import sys
from pathlib import Path

import click

from webhook.admission.policy.policy import Policy
from webhook.cli.group import Command
from webhook.cli.options.common import connection_options, namespace_option, parsed_by
from webhook.cli.options.manifests import load_policy
from webhook.cli.output.doctor_report import as_json, findings_text, restarts_text, targets_text
from webhook.cli.output.formats import output_option, print_result
from webhook.common.findings.links import DOCS_URL
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError
from webhook.common.runtime.terminal import echo
from webhook.common.text import PROGRAM, pluralize
from webhook.diagnosis.cluster.connection import connect
from webhook.diagnosis.cluster.doctor import examine_cluster
from webhook.diagnosis.doctor.report import DoctorReport
from webhook.diagnosis.restarts import restart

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
                echo(findings_text(report), err=False)
            _restart_workloads(client, report, confirm=output == "text" and not yes and sys.stdin.isatty())
    as_text = restarts_text if fix else findings_text
    print_result(output, lambda: as_json(report), lambda: as_text(report), failed=report.remaining_errors > 0)


def _restart_workloads(client: Client, report: DoctorReport, *, confirm: bool) -> None:
    """Restart the workloads that have outdated pods, and record the results in the report."""
    restartable = [target for target in report.restart_targets if not target.obstacle]
    report.not_restarted = [(target, target.obstacle) for target in report.restart_targets if target.obstacle]
    if restartable and confirm:
        echo(targets_text(restartable), err=True)
        if not click.confirm(f"Restart {pluralize(len(restartable), 'workload')}?", err=True):
            report.not_restarted += [(target, "you did not confirm") for target in restartable]
            return
    for target in restartable:
        try:
            restart(client, target.workload)
            report.restarted.append(target)
        except ApiError as error:  # continue with the other workloads
            report.not_restarted.append((target, str(error)))
