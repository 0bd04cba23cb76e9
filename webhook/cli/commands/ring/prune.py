"""`habitat-webhook ring prune`: delete what is left of rings without pods."""

from typing import Any

import click

from webhook.cli.group import Command
from webhook.cli.options.ring_selection import ring_options
from webhook.cli.output.formats import EXIT_ERRORS_FOUND
from webhook.common.runtime.terminal import echo
from webhook.common.text import PROGRAM, escape_controls
from webhook.diagnosis.cluster.api_errors import api_errors
from webhook.diagnosis.cluster.empty_rings import find_ring_objects, prune_ring
from webhook.diagnosis.cluster.ring_reader import RingOptions, open_ring_reader

_EPILOG = f"""\b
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


@click.command(cls=Command, epilog=_EPILOG)
@ring_options
@click.option("--dry-run", is_flag=True, help="Only print what would be deleted.")
@click.argument("name", metavar="[RING]", default="")
def prune(name: str, *, dry_run: bool, **options: Any) -> None:
    """Delete the Services and Secrets of rings without pods.

    A ring stays while it has a pod, while any pod uses one of its Secrets, or while it has the latest record of the
    data on a PersistentVolumeClaim. If the ring gets pods again, the controller creates its Service and Secrets again.
    If workloads that name no ring share the ring default, it is deleted only by its name.

    RING is the name of a ring, or name.namespace. Without it, all rings of the namespace are examined. The command
    looks for their pods in all namespaces, unless --shared-rings is given and does not list the ring.
    """
    failed = False
    with open_ring_reader(RingOptions(**options)) as cluster:
        with api_errors(cluster.client, "list Services and Secrets", " list and delete them"):
            found = find_ring_objects(cluster.client, cluster.scope.namespace)
        selected = [ring for ring in found if name in ("", ring.name, str(ring))]
        if not selected:
            cluster.access.require_namespace()
            echo("nothing to delete", err=False)
        for each in selected:
            result = prune_ring(cluster.client, each, found[each], cluster.scope, is_named=bool(name), dry_run=dry_run)
            lines = [f"{'would delete' if dry_run else 'deleted'} {item}" for item in result.deleted]
            for line in (*lines, *([f"kept ring {each}: {result.obstacle}"] if result.obstacle else [])):
                echo(escape_controls(line), err=False)
            failed |= result.failed
    if failed:
        click.get_current_context().exit(EXIT_ERRORS_FOUND)
