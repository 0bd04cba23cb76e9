"""`habitat-webhook ring graph`: show which peers each pod of a ring has been given."""

from collections.abc import Sequence
from typing import Any

import click

from webhook.cli.commands.ring.group import EXAMPLES
from webhook.cli.group import Command
from webhook.cli.options.ring_selection import ring_options
from webhook.cli.output.formats import format_option
from webhook.cli.output.ring_graph import as_dot, as_text
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import echo_data
from webhook.diagnosis.cluster.ring_reader import RingOptions, open_ring_reader
from webhook.diagnosis.status.report import RingReport, RingStatus

_EPILOG = f"""{EXAMPLES}
\b
Exit status:
  0  success
  2  invalid usage, no such ring, or the cluster is unreachable
"""


@click.command(cls=Command, epilog=_EPILOG)
@ring_options
@format_option("text", "dot", text="dot: a graph for Graphviz.")
@click.argument("name", metavar="[RING]", default="")
def graph(name: str, output: str, **options: Any) -> None:
    """Show which peers each pod of a ring has been given.

    An arrow leads from a pod to each peer in its list. Supervisors use the lists to find their ring. Gossip connects
    them to all other members.

    RING is the name of a ring, or name.namespace. Without it, all rings of the namespace are shown.
    """
    with open_ring_reader(RingOptions(**options)) as cluster:
        report = cluster.report(cluster.read(), with_evidence=False)
    if output == "dot":
        echo_data(as_dot(_select_rings(report, name)))
    else:
        click.echo(as_text(_select_rings(report, name)))


def _select_rings(report: RingReport, name: str) -> Sequence[RingStatus]:
    location = f"in namespace {report.scope.namespace}" if report.scope.namespace else "in any namespace"
    if not report.rings:
        raise CommandError(f"no ring {location}; -n NAME selects another namespace, -A all of them")
    selected = [status for status in report.rings if name in ("", status.ring.name, str(status.ring))]
    if not selected:
        known = ", ".join(str(status.ring) for status in report.rings)
        raise CommandError(f"no ring {name} {location}; available rings: {known}")
    return selected
