"""Draw the peer lists of rings, as text or for Graphviz."""

from collections.abc import Iterator, Sequence

from webhook.common.text import escape_controls, pluralize
from webhook.diagnosis.status.report import PeerListState, RingStatus
from webhook.rings.core.pods import full_name, short_name

_GREEN, _RED, _GRAY = "#2e7d32", "#c62828", "#9e9e9e"
_NODE_STYLES = {
    PeerListState.YES: (_GREEN, "seeded"),
    PeerListState.FIRST: (_GREEN, "first of its ring"),
    PeerListState.NO: (_RED, "not seeded"),
}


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
