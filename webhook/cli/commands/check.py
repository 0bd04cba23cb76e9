"""`habitat-webhook check`: check whether an installation works, or whether a cluster is ready for one."""

import time
from pathlib import Path

import click

from webhook.cli.group import Command
from webhook.cli.options.common import connection_options, namespace_option, wait_option
from webhook.cli.output.check_report import as_json, as_text
from webhook.cli.output.formats import EXIT_STATUS_HELP, output_option, print_result
from webhook.common.findings.links import DOCS_URL
from webhook.common.text import PROGRAM
from webhook.diagnosis.check import checks, preinstall
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.cluster.connection import api_errors, connect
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
    print_result(output, lambda: as_json(results), lambda: as_text(results, preinstall=pre), failed=has_errors(results))
