"""`habitat-webhook ring`: draw the peer lists of rings, and remove empty rings."""

from collections.abc import Iterator, Sequence
from typing import Any

import click

from webhook.cli.group import Command, LazyGroup
from webhook.cli.options.ring_selection import ring_options
from webhook.cli.output.formats import EXIT_ERRORS_FOUND, format_option
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import echo, echo_data
from webhook.common.text import PROGRAM, escape_controls, pluralize
from webhook.diagnosis.cluster.connection import api_errors
from webhook.diagnosis.cluster.empty_rings import find_ring_objects, prune_ring
from webhook.diagnosis.cluster.ring_reader import RingOptions, open_ring_reader
from webhook.diagnosis.status.report import PeerListState, RingReport, RingStatus
from webhook.rings.core.pods import full_name, short_name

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


_GREEN, _RED, _GRAY = "#2e7d32", "#c62828", "#9e9e9e"
_NODE_STYLES = {
    PeerListState.YES: (_GREEN, "seeded"),
    PeerListState.FIRST: (_GREEN, "first of its ring"),
    PeerListState.NO: (_RED, "not seeded"),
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


def _title(status: RingStatus) -> str:
    pods, groups = len(status.graph.nodes), len(status.graph.groups)
    counts = f"{pluralize(pods, 'live pod')}, {pluralize(groups, 'group')}"
    return f"ring {status.ring.name} in namespace {status.ring.namespace}: {counts}"


def as_text(rings: Sequence[RingStatus]) -> str:
    """Return a line for each pod, with the peers that its list names."""
    return "\n\n".join("\n".join(_text_lines(status)) for status in rings)


def _text_lines(status: RingStatus) -> Iterator[str]:
    yield _title(status)
    graph = status.graph
    names = {pod.uid: short_name(pod, status.ring.namespace) for pod in graph.nodes}
    name_width = max((len(name) for name in names.values()), default=0)
    address_width = max((len(pod.address) for pod in graph.nodes), default=0)
    unknown = "not seen" if status.partial else "no pod"
    for number, group in enumerate(graph.groups, start=1):
        yield f"group {number}: {pluralize(len(group), 'pod')}"
        for pod in group:
            peers = [names[peer.uid] for peer in graph.peers[pod.uid]]
            peers += [f"{address} ({unknown})" for address in graph.unknown_addresses.get(pod.uid, ())]
            yield escape_controls(
                f"  {names[pod.uid]:{name_width}}  {pod.address:{address_width}}  -> {', '.join(peers) or 'none'}"
            )


def as_dot(rings: Sequence[RingStatus]) -> str:
    """Return a directed graph in the DOT language, with a cluster for each ring."""
    lines = [
        "digraph rings {",
        "  rankdir=LR;",
        '  node [shape=box, style="rounded,filled", fillcolor=white, fontname="sans-serif"];',
    ]
    for number, status in enumerate(rings):
        lines += [f"  subgraph {_quote(f'cluster_{number}')} {{", f"    label={_quote(_title(status))};"]
        lines += [f"    {line};" for line in (*_dot_nodes(status), *_dot_edges(status))]
        lines.append("  }")
    return "\n".join([*lines, "}"])


def _dot_nodes(status: RingStatus) -> Iterator[str]:
    """Yield a node for each live pod, and for each address in a peer list that no such pod has."""
    pods = {p.pod.uid: p for p in status.pods}
    for pod in (pod for group in status.graph.groups for pod in group):
        color, seeded = _NODE_STYLES.get(pods[pod.uid].peer_list_state, (_GRAY, "peers not shown"))
        label = f"{short_name(pod, status.ring.namespace)}\n{pod.address}"
        tooltip = f"{seeded}, {'ready' if pod.ready else 'not ready'}"
        yield f"{_quote(full_name(pod))} [{_attributes(label=label, color=color, tooltip=tooltip)}]"
    tooltip = "no pod in this namespace" if status.partial else "no pod"
    for address in dict.fromkeys(
        address for addresses in status.graph.unknown_addresses.values() for address in addresses
    ):
        style = _attributes(label=address, color=_GRAY, tooltip=tooltip, style="rounded,dashed")
        yield f"{_quote(f'{status.ring}/{address}')} [{style}]"


def _dot_edges(status: RingStatus) -> Iterator[str]:
    for pod in status.graph.nodes:
        targets = [full_name(peer) for peer in status.graph.peers[pod.uid]]
        targets += [f"{status.ring}/{address}" for address in status.graph.unknown_addresses.get(pod.uid, ())]
        yield from (f"{_quote(full_name(pod))} -> {_quote(name)}" for name in targets)


def _attributes(**values: str) -> str:
    return ", ".join(f"{name}={_quote(value)}" for name, value in values.items())


def _quote(text: str) -> str:
    """Quote text for the DOT language, in which a line break is written as an escape sequence."""
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{escape_controls(escaped)}"'
