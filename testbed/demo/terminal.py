"""Print text that is wrapped to the terminal's width, and colored where that helps."""

import os
import shutil
import sys
import textwrap
from collections.abc import Sequence

from testbed.demo.state import Chapter, Entry, Line, Listener, Step

_ANSI_CODES = {"bold": "1", "dim": "2", "red": "31", "green": "32", "yellow": "33", "cyan": "36", "plain": "0"}
_MIN_COLUMNS, _MAX_COLUMNS = 72, 110
_STYLE_BY_SOURCE = {
    "you": "bold",
    "cluster": "plain",
    "controller": "dim",
    "client": "yellow",
    "status": "red",
    "lost": "red",
}
_NAMED_SOURCES = ("controller", "client", "status")


def paint(text: str, style: str) -> str:
    """Color the text, unless the output is not a terminal or NO_COLOR is set."""
    if not sys.stdout.isatty() or "NO_COLOR" in os.environ:
        return text
    return f"\033[{_ANSI_CODES[style]}m{text}\033[0m"


def columns() -> int:
    return max(_MIN_COLUMNS, min(_MAX_COLUMNS, shutil.get_terminal_size((100, 45)).columns))


def wrap(text: str, indent: str = "") -> str:
    """Break lines between words only, so that names and addresses can be copied."""
    return textwrap.fill(
        text, columns(), initial_indent=indent, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False
    )


def print_line(text: str = "") -> None:
    print(text, flush=True)


def print_heading(text: str) -> None:
    print_line("\n" + paint(f"── {text} " + "─" * max(0, columns() - len(text) - 4), "bold"))


def print_command(text: str) -> None:
    print_line(paint(f"$ {text}", "cyan"))


def format_table(rows: Sequence[Sequence[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows]


class TerminalListener(Listener):
    """Prints the steps of the startup, the tour, and the lines of the story as they happen."""

    def step_started(self, step: Step) -> None:
        if sys.stdout.isatty():
            print(f"  … {step.title}", end="", flush=True)

    def step_finished(self, step: Step) -> None:
        start = "\r" if sys.stdout.isatty() else ""
        print_line(f"{start}  {paint('✓', 'green')} {step.title:44} {step.seconds:5.1f} s")

    def chapter_added(self, chapter: Chapter) -> None:
        print_heading(chapter.title)
        for exhibit in chapter.exhibits:
            print_line(wrap(exhibit.text))
            for line in exhibit.source:
                print_line(paint(f"    {line}", "bold"))
            if exhibit.command:
                print_command(exhibit.command)
            for line in exhibit.output:
                print_line(wrap(line, " " * 4))
            for part, items in exhibit.added.items():
                print_line(paint(f"  + {part:7} {wrap(items, ' ' * 12).strip()}", "green"))

    def entry_started(self, entry: Entry) -> None:
        if entry.is_tour:
            return
        print_heading(entry.title)
        if entry.command:
            print_command(entry.command)

    def line_added(self, entry: Entry, line: Line) -> None:
        if entry.is_tour and not entry.result:
            return
        text = f"{line.source}: {line.text}" if line.source in _NAMED_SOURCES else line.text
        painted = paint(wrap(text, " " * 10).strip(), _STYLE_BY_SOURCE[line.source])
        print_line(f"{paint(f'{line.seconds:6.1f} s', 'dim')}  {painted}")

    def entry_finished(self, entry: Entry) -> None:
        if entry.is_tour:
            print_line()
        was_noticed = entry.lost or entry.failed
        sign, style = ("✗", "red") if not entry.succeeded else ("!", "yellow") if was_noticed else ("✓", "green")
        text = f"Data was lost. {entry.result}" if entry.lost else entry.result
        print_line(paint(f"  {sign} {wrap(text, ' ' * 4).strip()}", style))
