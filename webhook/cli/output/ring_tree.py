"""Format the details of a ring as a tree with a table of pods."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import click

from webhook.common.text import escape_controls, join_names, pluralize
from webhook.diagnosis.formatting import align_columns, wrap_text
from webhook.diagnosis.status.binds import describe_service_binds
from webhook.diagnosis.status.failover import describe_failovers
from webhook.diagnosis.status.leaders import describe_copies
from webhook.diagnosis.status.report import (
    KeyStatus,
    Peer,
    PeerListState,
    PodState,
    PodStatus,
    Presence,
    RingReport,
    RingStatus,
)
from webhook.rings.core.pods import RingPod, short_name
from webhook.rings.reporting.health import RingHealth, format_names

_BRANCH, _LAST_BRANCH, _STEM, _BLANK = "├─ ", "└─ ", "│  ", "   "
_SHORT_GENERATION_LENGTH = 8
_MIN_WIDTH = 60

_STATE_COLORS = {
    PodState.RUNNING: "green",
    PodState.TERMINATING: "bright_black",
    PodState.NOT_INJECTED: "red",
    PodState.NODE_LOST: "red",
}
_PEER_LIST_COLORS = {PeerListState.YES: "green", PeerListState.FIRST: "green", PeerListState.NO: "red"}
_PRESENCE_COLORS = {Presence.PRESENT: "green", Presence.UNNEEDED: None, Presence.UNCHECKED: None}


@dataclass(frozen=True, slots=True)
class Style:
    """How to format a report."""

    now: float
    """The time from which ages are computed, in seconds since the epoch."""

    wide: bool = False
    """Whether to show more columns, and to shorten nothing."""

    width: int | None = None
    """The width of the terminal, or None if lines can be of any length."""

    color: bool = False
    program: str = "habitat-webhook"
    """The name under which the command line was called, for suggested commands."""

    @property
    def text_width(self) -> int | None:
        """The width that is available for text within the tree."""
        return None if self.width is None else max(_MIN_WIDTH, self.width) - len(_BRANCH)


def styled(text: str, color: str | None = None) -> str:
    """Escape text that may come from the cluster, and color it."""
    return click.style(escape_controls(text), fg=color) if color else escape_controls(text)


def format_age(seconds: float) -> str:
    """Return an age as kubectl writes it, such as "45s", "3m10s", "2h5m" or "3d4h"."""
    total_seconds = max(0, int(seconds))
    minutes, hours, days = total_seconds // 60, total_seconds // 3600, total_seconds // 86400
    if total_seconds < 2 * 60:
        return f"{total_seconds}s"
    if minutes < 10:
        return _two_units(minutes, "m", total_seconds % 60, "s")
    if hours < 3:
        return f"{minutes}m"
    if hours < 8:
        return _two_units(hours, "h", minutes % 60, "m")
    if hours < 48:
        return f"{hours}h"
    return _two_units(days, "d", hours % 24, "h") if days < 8 else f"{days}d"


def _two_units(first: int, first_unit: str, second: int, second_unit: str) -> str:
    return f"{first}{first_unit}" + (f"{second}{second_unit}" if second else "")


def ring_lines(status: RingStatus, style: Style) -> Iterator[str]:
    members = [p for p in status.pods if p.state not in (PodState.TERMINATING, PodState.NOT_INJECTED)]
    seeded = sum(p.peer_list_state in (PeerListState.YES, PeerListState.FIRST) for p in members)
    ready = sum(p.serves for p in members)
    counts = f"{pluralize(len(members), 'pod')}, {seeded} seeded, {ready} ready"
    name = click.style(f"ring {status.ring.name}", bold=True)
    yield f"{name} in namespace {status.ring.namespace}: {counts}"
    parts = [[_service_line(status)], *([line] for line in _key_lines(status))]
    if status.health:
        parts.append(wrap_text(f"gossip: {escape_controls(_gossip_summary(status, status.health))}", style.text_width))
    for group, binds in describe_service_binds(status):
        parts.append(wrap_text(f"binds of {group}: {binds}", style.text_width))
    for group, copies in describe_copies(status):
        parts.append(wrap_text(f"data of {group}: {copies}", style.text_width))
    for group, failover in describe_failovers(status):
        parts.append(wrap_text(f"failover of {group}: {failover}", style.text_width))
    yield from branches(parts, has_more=bool(status.pods))

    yield from _pod_table(status.pods, status.ring.namespace, style, partial=status.partial)


def outside_lines(report: RingReport, style: Style) -> Iterator[str]:
    yield f"{click.style('in no ring', bold=True)}: {pluralize(len(report.outside), 'pod')}"
    yield from _pod_table(report.outside, report.scope.namespace, style, partial=False)


def branches(parts: Sequence[Sequence[str]], *, has_more: bool) -> Iterator[str]:
    """Yield each part as a branch of the tree. `has_more` says whether other branches follow."""
    for number, (first, *rest) in enumerate(parts):
        last = not has_more and number == len(parts) - 1
        yield (_LAST_BRANCH if last else _BRANCH) + first
        for line in rest:
            yield (_BLANK if last else _STEM) + line


def _service_line(status: RingStatus) -> str:
    presence = status.service.presence
    text = styled(presence.value, _PRESENCE_COLORS.get(presence, "red"))
    if presence is Presence.UNCHECKED and status.partial:
        text += f" (it is in namespace {status.ring.namespace})"
    return f"Service {status.ring.service}: {text}"


def _key_lines(status: RingStatus) -> Iterator[str]:
    if status.pods and not status.keys:  # only pods show which key a ring has
        yield "ring key: none"
    for key in status.keys:
        where = key.secret if key.namespace == status.ring.namespace else f"{key.namespace}/{key.secret}"
        yield f"ring key: {'managed, ' if key.managed else ''}Secret {where}: {_key_state(key)}"


def _key_state(key: KeyStatus) -> str:
    if not key.managed:
        return "your own, not checked"
    return styled(key.presence.value, _PRESENCE_COLORS.get(key.presence, "red"))


def _gossip_summary(status: RingStatus, health: RingHealth) -> str:
    """Return text such as "6 members, all know each other; redis-2 leads redis.default, followed by redis-0"."""
    without_peers = [f"{pluralize(health.without_peers, 'Supervisor')} without peers"] if health.without_peers else []
    if not health.members:
        return next(iter(without_peers), "unknown, because no Supervisor responds to the controller")
    members = pluralize(health.members, "member")
    parts = [f"{members}, all know each other" if status.is_whole else members]
    parts += [
        f"{leader} leads {group}{_followed_by(status, group)}" for group, leader in health.leaders.items() if leader
    ]
    parts += [f"from outside: {format_names(health.external)}"] if health.external else []
    parts += [pluralize(health.former_members, "former member")] if health.former_members else []
    return "; ".join(parts + without_peers)


def _followed_by(status: RingStatus, group: str) -> str:
    pods = [pod.pod for pod in status.pods if pod.role == "follower" and pod.pod.service_group == group]
    return f", followed by {join_names([short_name(pod, status.ring.namespace) for pod in pods])}" if pods else ""


def _pod_table(pods: Sequence[PodStatus], home_namespace: str | None, style: Style, *, partial: bool) -> Iterator[str]:
    if not pods:
        return
    lines = align_columns(_pod_rows(pods, home_namespace, style, partial=partial, show_addresses=True))
    table_width = len(_BRANCH) + max(len(click.unstyle(line)) for line in lines)
    if style.width is not None and not style.wide and table_width > style.width:
        lines = align_columns(_pod_rows(pods, home_namespace, style, partial=partial, show_addresses=False))
    heading, *rows = lines
    yield _STEM + heading
    yield from branches([[row] for row in rows], has_more=False)


def _pod_rows(
    pods: Sequence[PodStatus],
    home_namespace: str | None,
    style: Style,
    *,
    partial: bool,
    show_addresses: bool,
) -> Iterator[list[str]]:
    """Yield the heading and a row for each pod.

    Pods of `home_namespace` are shown without their namespace. Without `show_addresses`, peers are only counted.
    """
    has_config = any(p.pod.config.generation for p in pods)
    heading = [
        "POD",
        "STATE",
        "READY",
        "RELEASE",
        "RESTARTS",
        "SEEDED",
        "AGE",
        "IP",
        "PEERS",
        *(["CONFIG"] if has_config else []),
    ]
    yield [styled(text) for text in heading + (["GROUP", "OWNER", "NODE"] if style.wide else [])]
    for status in pods:
        pod, peer_list = status.pod, status.peer_list_state
        row = [
            styled(short_name(pod, home_namespace)),
            styled(status.state.value, _STATE_COLORS.get(status.state, "yellow")),
            _ready_cell(status),
            styled(status.release or "-"),
            str(status.restarts),
            styled("-" if peer_list is PeerListState.NONE else peer_list.value, _PEER_LIST_COLORS.get(peer_list)),
            format_age(style.now - pod.created),
            styled(pod.address or "-"),
            _peers_cell(status, partial=partial, show_addresses=show_addresses),
        ]
        if has_config:
            generation = pod.config.generation or "-"
            row.append(styled(generation if style.wide else generation[:_SHORT_GENERATION_LENGTH]))
        if style.wide:
            owner = f"{pod.owner.kind}/{pod.owner.name}" if pod.owner.uid != pod.uid else "-"
            row += [styled(pod.service_group if pod.injected else "-"), styled(owner), styled(pod.node or "-")]
        yield row


def _ready_cell(status: PodStatus) -> str:
    if status.state in (PodState.TERMINATING, PodState.NODE_LOST):
        return "-"
    return styled("yes", "green") if status.pod.ready else styled("no", "yellow")


def _peers_cell(status: PodStatus, *, partial: bool, show_addresses: bool) -> str:
    pod = status.pod
    if status.state in (PodState.TERMINATING, PodState.NOT_INJECTED):
        return "-"
    if not pod.gossips:
        return "only Services"
    if not pod.has_peers_file:
        return "by DNS" if pod.ring else "-"
    if not status.peers:
        if status.peer_list_state is PeerListState.NONE:
            return "-"
        return styled("none", "red" if status.peer_list_state is PeerListState.NO else None)
    total = len(status.peers)
    live = sum(peer.pod is not None and peer.pod.uid != pod.uid for peer in status.peers)
    color = None if live == total or partial else "red"
    if not show_addresses:
        return styled(f"{live}" if live == total else f"{live} of {total}", color)
    return styled(",".join(_describe_peer(peer, pod, partial=partial) for peer in status.peers), color)


def _describe_peer(peer: Peer, listed_by: RingPod, *, partial: bool) -> str:
    if peer.pod is None:
        return peer.address + ("(not seen)" if partial else "(no pod)")
    return peer.address + ("(itself)" if peer.pod.uid == listed_by.uid else "")
