"""`habitat-webhook ring`: run the subcommands that are about whole rings."""

from collections.abc import Sequence
from typing import Any

import click

from webhook.cli.group import Command, LazyGroup
from webhook.cli.options.ring_selection import ring_options
from webhook.cli.output.formats import EXIT_ERRORS_FOUND, format_option
from webhook.cli.output.ring_graph import as_dot, as_text
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import echo, echo_data
from webhook.common.text import PROGRAM, escape_controls
from webhook.diagnosis.cluster.api_errors import api_errors
from webhook.diagnosis.cluster.empty_rings import find_ring_objects, prune_ring
from webhook.diagnosis.cluster.ring_reader import RingOptions, open_ring_reader
from webhook.diagnosis.status.report import RingReport, RingStatus

_EPILOG = f"""\b
Examples:
  {PROGRAM} ring graph
  {PROGRAM} ring graph -A shared.infra
  {PROGRAM} ring graph -o dot | dot -Tsvg > rings.svg
"""

_GRAPH_EPILOG = f"""{_EPILOG}
\b
Exit status:
  0  success
  2  invalid usage, no such ring, or the cluster is unreachable
"""

_PRUNE_EPILOG = f"""\b
Examples:
  {PROGRAM} ring prune -n preview --dry-run
  {PROGRAM} ring prune -n preview pr-42
  {PROGRAM} ring prune -A

\b
Exit status:
  0  success; rings that are in use were kept
  1  a ring was kept, because a request has failed
  2  invalid usage, or the cluster is unreachable
"""

_COMMANDS = {
    "graph": ("webhook.cli.commands.ring:graph", "Show which peers each pod of a ring has been given."),
    "prune": ("webhook.cli.commands.ring:prune", "Delete the Services and Secrets of rings without pods."),
}


@click.group(cls=LazyGroup, sections={"Commands": _COMMANDS}, epilog=_EPILOG)
def ring() -> None:
    """Inspect the rings of a cluster, and remove empty ones."""


@click.command(cls=Command, epilog=_GRAPH_EPILOG)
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


@click.command(cls=Command, epilog=_PRUNE_EPILOG)
@ring_options
@click.option("--dry-run", is_flag=True, help="Only print what would be deleted.")
@click.argument("name", metavar="[RING]", default="")
def prune(name: str, *, dry_run: bool, **options: Any) -> None:
    """Delete the Services and Secrets of rings without pods.

    A ring stays while it has a pod, while any pod uses one of its Secrets, or while it has the latest record of the
    data on a PersistentVolumeClaim. If the ring gets pods again, the controller creates its Service and Secrets again.

    RING is the name of a ring, or name.namespace. Without it, all rings of the namespace are examined. The command
    looks for their pods in all namespaces, unless --shared-rings is given and does not list the ring.
    """
    failed = False
    with open_ring_reader(RingOptions(**options)) as cluster:
        with api_errors(cluster.client, "list Services and Secrets", " list and delete them"):
            found = find_ring_objects(cluster.client, cluster.scope.namespace)
        selected = [ring for ring in found if name in ("", ring.name, str(ring))]
        if not selected:
            cluster.require_namespace()
            echo("nothing to delete", err=False)
        for each in selected:
            result = prune_ring(cluster.client, each, found[each], cluster.scope, dry_run=dry_run)
            lines = [f"{'would delete' if dry_run else 'deleted'} {item}" for item in result.deleted]
            for line in (*lines, *([f"kept ring {each}: {result.obstacle}"] if result.obstacle else [])):
                echo(escape_controls(line), err=False)
            failed |= result.failed
    if failed:
        click.get_current_context().exit(EXIT_ERRORS_FOUND)


def _select_rings(report: RingReport, name: str) -> Sequence[RingStatus]:
    location = f"in namespace {report.scope.namespace}" if report.scope.namespace else "in any namespace"
    if not report.rings:
        raise CommandError(f"no ring {location}; -n NAME selects another namespace, -A all of them")
    selected = [status for status in report.rings if name in ("", status.ring.name, str(status.ring))]
    if not selected:
        known = ", ".join(str(status.ring) for status in report.rings)
        raise CommandError(f"no ring {name} {location}; available rings: {known}")
    return selected
