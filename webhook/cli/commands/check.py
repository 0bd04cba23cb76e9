"""`habitat-webhook check`: check whether an installation works, or whether a cluster is ready for one."""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from webhook.cli.group import Command
from webhook.cli.options.common import connection_options, namespace_option, wait_option
from webhook.cli.output.formats import EXIT_STATUS_HELP, output_option, print_result
from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.model import Finding, Severity, Trait
from webhook.common.text import PROGRAM
from webhook.diagnosis import formatting as findings
from webhook.diagnosis.check import checks, preinstall
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.cluster.api_errors import api_errors
from webhook.diagnosis.cluster.connection import connect
from webhook.diagnosis.formatting import has_errors

_POLL_SECONDS = 1.0
_EPILOG = f"""\b
Examples:
  {PROGRAM} check --pre
  {PROGRAM} check
  {PROGRAM} check --wait 120
  {PROGRAM} check --try-in shop -o json

\b
The checks are listed at
{DOCS_URL}/troubleshooting.md#does-the-installation-work

{EXIT_STATUS_HELP}"""

_JSON_VERSION = 2

_NEXT_STEPS = f"""
Next:
  {PROGRAM} doctor             find pods that were not injected, or have outdated settings
  {PROGRAM} status -A          show workloads, and why pods are not ready
  {PROGRAM} explain KIND/NAME  explain why the pods of a workload are injected or not"""


@click.command(cls=Command, epilog=_EPILOG)
@click.option("--pre", is_flag=True, help="Check whether habitat-webhook can be installed in this cluster.")
@namespace_option("Namespace of the installation.  [default: that of its Deployment]")
@namespace_option("Namespace of the test pod.  [default: one that is enabled]", ["--try-in"])
@wait_option("there are no errors")
@connection_options
@output_option
def check(
    namespace: str, try_in: str, wait: int, kubeconfig: Path | None, context: str, output: str, *, pre: bool
) -> None:
    """Check whether the installation works, or with --pre, whether the cluster is ready for one.

    Creates a test pod as a dry run, which the API server sends through the webhook and does not store. Everything else
    is only read. A check that you lack permission for is reported as a note, not as an error.
    """
    if pre and try_in:
        raise click.UsageError("--try-in needs an installation, so it cannot be used with --pre")
    selected_checks = preinstall.CHECKS if pre else checks.CHECKS
    with connect(kubeconfig, context) as client, api_errors(client, "check the installation"):
        deadline = time.monotonic() + wait
        while True:
            snapshot = ClusterSnapshot(client, namespace, try_in)
            results = [selected.run(snapshot) for selected in selected_checks]
            if not has_errors(results) or time.monotonic() >= deadline:
                break
            time.sleep(_POLL_SECONDS)
    print_result(
        output, lambda: _as_json(results), lambda: _as_text(results, preinstall=pre), failed=has_errors(results)
    )


def _as_text(results: Sequence[Finding], *, preinstall: bool) -> str:
    """Return the result of each check, followed by a conclusion."""
    lines = [line for result in results for line in findings.finding_lines(result)]
    known = [result for result in results if Trait.UNKNOWN not in result.kind.traits]
    if findings.has_errors(results) and not findings.has_errors(known):
        return "\n".join([*lines, f"Requests have failed, so the result is unknown: {findings.count_summary(results)}"])
    return "\n".join([*lines, _preinstall_conclusion(results) if preinstall else _conclusion(results)])


def _as_json(results: Sequence[Finding]) -> dict[str, Any]:
    """Return the results as JSON values. docs/reference/json.md describes the fields."""
    return {
        "version": _JSON_VERSION,
        "ok": not findings.has_errors(results),
        "checks": list(map(findings.finding_json, results)),
    }


def _conclusion(results: Sequence[Finding]) -> str:
    counts = findings.count_summary(results)
    if findings.has_errors(results):
        return (
            f"habitat-webhook does not work: {counts}\n"
            f"When it works again, `{PROGRAM} doctor` finds pods that were not injected."
        )
    was_called = any(
        result.kind.code == checks.call.kind.code and result.kind.severity is Severity.OK for result in results
    )
    return f"{'habitat-webhook works' if was_called else 'No test pod reached the webhook'}: {counts}\n{_NEXT_STEPS}"


def _preinstall_conclusion(results: Sequence[Finding]) -> str:
    counts = findings.count_summary(results)
    if findings.has_errors(results):
        return f"habitat-webhook cannot be installed: {counts}"
    return (
        f"habitat-webhook can be installed: {counts}\n"
        f"After the installation, run `{PROGRAM} check` to verify that the API server can reach the webhook's pods on "
        "TCP port 10250."
    )
