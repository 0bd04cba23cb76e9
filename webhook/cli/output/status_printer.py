"""Write the reports of `habitat-webhook status` to standard output, once or whenever they change."""

import itertools
import math
import os
import shutil
import sys
from datetime import UTC, datetime

import click

from webhook.cli.output.ring_tree import Style
from webhook.cli.output.status_json import as_json
from webhook.cli.output.status_text import render
from webhook.common.manifests.json_stream import dump_json
from webhook.common.runtime.terminal import echo_data
from webhook.common.text import escape_controls
from webhook.diagnosis.status.report import RingReport

_CLEAR_SCREEN = "\x1b[H\x1b[2J"
"""Clears the visible screen, but not the scrollback."""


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
