"""`habitat-webhook status`: show workloads, and what is wrong with them."""

from typing import Any, NoReturn

import click

from webhook.cli.group import Command
from webhook.cli.options.ring_selection import ring_options
from webhook.cli.output.formats import EXIT_ERRORS_FOUND, format_option
from webhook.cli.output.status_printer import StatusPrinter
from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.model import FINDINGS_PAGE
from webhook.common.text import PROGRAM
from webhook.diagnosis.cluster.reads import CACHE_SECONDS
from webhook.diagnosis.cluster.ring_reader import RingOptions, RingReader, open_ring_reader
from webhook.diagnosis.cluster.ring_watcher import RingWatcher
from webhook.diagnosis.formatting import has_errors

_EPILOG = f"""\b
Examples:
  {PROGRAM} status
  {PROGRAM} status -A -o wide
  {PROGRAM} status -n shop -w
  {PROGRAM} status -n shop -o json | jq '.rings[].findings'

\b
The codes of the findings are explained at
{DOCS_URL}/{FINDINGS_PAGE}

\b
Exit status:
  0    no errors; there may be notes
  1    errors were found, or a request has failed
  2    invalid usage, or the cluster is unreachable
  130  interrupted by Ctrl-C (-w)
"""

EXIT_INTERRUPTED = 130


@click.command(cls=Command, epilog=_EPILOG)
@ring_options
@click.option("-w", "--watch", is_flag=True, help="Show every change, until Ctrl-C.")
@format_option("text", "wide", "json", text="wide: add each ring with its pods, and shorten nothing.")
def status(output: str, *, watch: bool, **options: Any) -> None:
    """Show each workload with its release, its Ready pods, its leader and its rollout, and then what is wrong.

    Reads pods, workloads, logs, Events, and the objects that the pods use with your kubeconfig, and says what it could
    not read. It prints no value of a Secret.
    """
    printer = StatusPrinter(output, click.get_current_context().find_root().info_name or PROGRAM)
    with open_ring_reader(RingOptions(**options)) as cluster:
        if watch:
            _watch(cluster, printer)
        report = cluster.report(cluster.read())
        if not report.rings and not report.outside:
            cluster.access.require_namespace()
        printer.show(report, cluster.now)
        if has_errors(report.all_findings):
            click.get_current_context().exit(EXIT_ERRORS_FOUND)


def _watch(cluster: RingReader, printer: StatusPrinter) -> NoReturn:
    """Show every change until the user interrupts the command."""
    watcher = RingWatcher(cluster)
    try:
        watcher.start()
        while True:
            report = cluster.report(watcher.objects())
            printer.update(report, cluster.now, watcher.errors.text)
            watcher.wait(CACHE_SECONDS)
    except KeyboardInterrupt:
        click.get_current_context().exit(EXIT_INTERRUPTED)
    finally:
        watcher.stop()
