"""Format the report of `habitat-webhook status`: its workloads, its findings, and the rings that are wrong."""

import itertools
import math
import os
import shutil
import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime

import click

from webhook.cli.output.ring_tree import Style, branches, outside_lines, ring_lines, styled
from webhook.cli.output.status_json import as_json
from webhook.common.findings.model import Finding, Severity
from webhook.common.findings.ring_codes import RingCode
from webhook.common.manifests.json_stream import dump_json
from webhook.common.runtime.terminal import echo_data
from webhook.common.text import escape_controls, pluralize
from webhook.diagnosis.channels import FollowerStatus
from webhook.diagnosis.formatting import align_columns, count_summary, finding_lines, wrap_text
from webhook.diagnosis.status.report import RingReport, RingStatus
from webhook.diagnosis.status.workloads import workload_table
from webhook.diagnosis.unchecked import remarks

_ABOUT_RING = (
    *(RingCode.NO_PEER, RingCode.ISLANDS, RingCode.DEAD_PEER, RingCode.FOREIGN_PEER, RingCode.OWN_ADDRESS),
    *(RingCode.SPLIT, RingCode.NOT_JOINED, RingCode.MERGED, RingCode.NODE_LOST, RingCode.KUBELET_HANGS),
    *(RingCode.ELECTION_OPEN, RingCode.ELECTION_HELD, RingCode.NO_LEADER, RingCode.WRONG_ROLE),
    *(RingCode.WAITING_FOR_DATA, RingCode.WAITING_FOR_MAJORITY, RingCode.WAITING_FOR_LEADER),
    *(RingCode.SERVICE_MISSING, RingCode.SERVICE_FOREIGN, RingCode.SERVICE_DRIFTED),
    *(RingCode.KEY_MISSING, RingCode.KEYS_DIFFER),
)
"""The findings that the details of a ring help to understand."""


_CLEAR_SCREEN = "\x1b[H\x1b[2J"
"""Clears the visible screen, but not the scrollback."""


def render(report: RingReport, style: Style) -> str:
    """Return the whole text, which ends with a line of totals."""
    rings = (ring for ring in report.rings if style.wide or _is_wrong(ring))
    blocks = [
        _workload_lines(report),
        [line for finding in _findings(report) for line in finding_lines(finding, style.text_width)],
        *(list(ring_lines(ring, style)) for ring in rings),
        list(outside_lines(report, style)) if style.wide and report.outside else [],
        list(_channel_lines(report.followers)) if report.followers else [],
    ]
    unchecked = [line for remark in remarks(report.unchecked) for line in wrap_text(remark, style.text_width)]
    blocks.append([*unchecked, _totals_line(report) if any(blocks) else _no_pods_line(report, style)])
    text = "\n\n".join("\n".join(block) for block in blocks if block)
    return text if style.color else click.unstyle(text)


def _is_wrong(ring: RingStatus) -> bool:
    """Return whether a finding is about the ring itself, or a member of a leader group lacks the data."""
    present = {status.pod.uid for status in ring.pods}
    lacks_data = any(copy.uid in present for record in ring.groups.values() for copy in record.behind)
    return lacks_data or any(finding.kind in _ABOUT_RING for finding in ring.findings)


def _workload_lines(report: RingReport) -> list[str]:
    rows = workload_table(report)
    return align_columns([styled(cell.text, "red" if cell.is_wrong else None) for cell in row] for row in rows)


def _findings(report: RingReport) -> list[Finding]:
    """Return all findings, the errors first. One about a ring names that ring, unless the namespace has no other."""
    findings = report.general_findings
    for status in report.rings:
        is_only = len(report.rings) == 1 and status.ring.namespace == report.scope.namespace
        subject, namespace = f"Ring/{status.ring.name}", status.ring.namespace
        findings += (
            each if is_only else replace(each, subject=subject, namespace=namespace) for each in status.findings
        )
    return sorted((*findings, *report.findings), key=lambda finding: finding.kind.severity is not Severity.ERROR)


def _channel_lines(followers: Sequence[FollowerStatus]) -> Iterator[str]:
    yield f"{click.style('channels', bold=True)}: followed by {pluralize(len(followers), 'workload')}"
    yield from branches([[follower.as_line()] for follower in followers], has_more=False)


def _totals_line(report: RingReport) -> str:
    """Return a line such as "2 workloads, 7 pods: 1 error, 1 note"."""
    summary = count_summary(report.all_findings, is_partial=bool(report.unchecked))
    return f"{pluralize(len(report.workloads), 'workload')}, {pluralize(len(report.pods), 'pod')}: {summary}"


def _no_pods_line(report: RingReport, style: Style) -> str:
    if not report.scope.namespace:
        return "no namespace has injected pods"
    return (
        f"namespace {report.scope.namespace} has no injected pods; "
        f"-n NAME selects another namespace, -A all of them: {style.program} status -A"
    )


class StatusPrinter:
    """Writes reports in one output format: "text", "wide" or "json". `program` is the name of this command line."""

    def __init__(self, output_format: str, program: str) -> None:
        self._format = output_format
        self._program = program
        self._last_report: RingReport | None = None
        self._last_error = ""
        self._last_screen = ""

    def show(self, report: RingReport, now: float) -> None:
        """Write a single report."""
        _write(self._render(report, self._style(now)))

    def update(self, report: RingReport, now: float, watch_error: str) -> None:
        """Write a report if it has changed: on a terminal in place, and otherwise as another block."""
        style = self._style(now)
        text = self._render(report, style)
        if self._format != "json" and sys.stdout.isatty():
            self._redraw(text, watch_error, style)
        # The last report is rendered again with the current time, so that growing ages do not count as a change.
        elif (
            self._last_report is None
            or watch_error != self._last_error
            or text != self._render(self._last_report, style)
        ):
            self._append(text, watch_error, now)
        self._last_report, self._last_error = report, watch_error

    def _redraw(self, text: str, watch_error: str, style: Style) -> None:
        lines = text.split("\n")
        if watch_error:
            warning = _stale_warning(watch_error)
            lines.insert(0, click.style(warning, fg="red") if style.color else warning)
        screen = "\n".join(_fit_to_terminal(lines))
        if screen != self._last_screen:
            _write(_CLEAR_SCREEN + screen)
        self._last_screen = screen

    def _append(self, text: str, watch_error: str, now: float) -> None:
        local_time = datetime.fromtimestamp(now, UTC).astimezone().isoformat(timespec="seconds")
        if self._format != "json":
            text = "\n".join([f"--- {local_time}", *([_stale_warning(watch_error)] if watch_error else []), text, ""])
        elif watch_error:
            click.echo(f"{local_time}: {_stale_warning(watch_error)}", err=True)
        _write(text)

    def _render(self, report: RingReport, style: Style) -> str:
        return dump_json(as_json(report, style.now)) if self._format == "json" else render(report, style)

    def _style(self, now: float) -> Style:
        is_terminal = sys.stdout.isatty()
        return Style(
            now=now,
            wide=self._format == "wide",
            width=shutil.get_terminal_size().columns if is_terminal else None,
            color=is_terminal and not os.environ.get("NO_COLOR"),
            program=self._program,
        )


def _fit_to_terminal(lines: list[str]) -> list[str]:
    """Return the lines that fit on the terminal, followed by a line that says how many were cut."""
    width, height = shutil.get_terminal_size()
    rows = [max(1, math.ceil(len(click.unstyle(line)) / max(1, width))) for line in lines]
    if sum(rows) < height:
        return lines
    # Two rows are reserved for the last line and for the cursor.
    count = sum(1 for total in itertools.accumulate(rows) if total <= height - 2)
    return [*lines[:count], f"… {len(lines) - count} more lines: enlarge the window, or run the command without -w"]


def _stale_warning(watch_error: str) -> str:
    return escape_controls(f"out of date, because the API server does not respond: {watch_error}")


def _write(text: str) -> None:
    """Write a report. Only a terminal gets its own encoding, with substitutes for the lines of the tree."""
    if sys.stdout.isatty():
        click.echo(text)
    else:
        echo_data(text)
