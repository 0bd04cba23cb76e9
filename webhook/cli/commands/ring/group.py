"""`habitat-webhook ring`: run the subcommands that are about whole rings."""

import click

from webhook.cli.group import LazyGroup
from webhook.common.text import PROGRAM

EXAMPLES = f"""\b
Examples:
  {PROGRAM} ring graph
  {PROGRAM} ring graph -A shared.infra
  {PROGRAM} ring graph -o dot | dot -Tsvg > rings.svg
"""


_COMMANDS = {
    "graph": ("webhook.cli.commands.ring.graph:graph", "Show which peers each pod of a ring has been given."),
    "prune": ("webhook.cli.commands.ring.prune:prune", "Delete the Services and Secrets of rings without pods."),
}


@click.group(cls=LazyGroup, sections={"Commands": _COMMANDS}, epilog=EXAMPLES)
def ring() -> None:
    """Inspect the rings of a cluster, and remove empty ones."""
