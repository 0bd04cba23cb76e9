"""Format the results of a run as a table or as JSON."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from textwrap import wrap
from typing import Any

_GAP = "  "


@dataclass(frozen=True, slots=True)
class Verdict:
    """A target of bench/README.md#targets, and whether this run met it."""

    name: str
    measured: str
    limit: str
    met: bool

    @property
    def label(self) -> str:
        return "MET" if self.met else "MISSED"

    def cell(self) -> str:
        return f"{self.limit}: {self.label}"


def at_most(name: str, measured: float, limit: float, unit: str, source: str = "") -> Verdict:
    """Return the verdict on a figure that must not exceed a limit."""
    limit_text = f"≤ {limit:.3g}{unit}{f' ({source})' if source else ''}"
    return Verdict(name, f"{measured:.3g}{unit}", limit_text, measured <= limit)


@dataclass(slots=True)
class Section:
    """One part of the report. The first `text_columns` columns are text, and the others are figures.

    Each row has a cell for each column, and a list of verdicts. `data` has the same results with every round, for `-o
    json`.
    """

    letter: str
    title: str
    columns: Sequence[str]
    text_columns: int
    rows: list[list[str]] = field(default_factory=list)
    verdicts: list[list[Verdict]] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    data: list[dict[str, Any]] = field(default_factory=list)

    def add(self, cells: Iterable[str], verdicts: Iterable[Verdict], data: dict[str, Any]) -> None:
        self.rows.append(list(cells))
        self.verdicts.append(list(verdicts))
        self.data.append(data)


def table(sections: Sequence[Section], machine: dict[str, str]) -> str:
    """Return the whole report as text for a terminal of about 140 columns."""
    lines = [f"{name}: {value}" for name, value in machine.items()]
    for section in sections:
        lines += [
            "",
            f"({section.letter}) {section.title}",
            *_grid(section),
            *(
                line
                for note in section.notes
                for line in wrap(note, 120, initial_indent="    ", subsequent_indent="      ")
            ),
        ]
    return "\n".join([*lines, "", *_totals(sections)])


def _grid(section: Section) -> list[str]:
    rows = [[*section.columns, "target"]]
    for cells, verdicts in zip(section.rows, section.verdicts, strict=True):
        rows.append([*cells, verdicts[0].cell() if verdicts else ""])
        rows += [[*[""] * len(cells), verdict.cell()] for verdict in verdicts[1:]]
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    lines = [_line(row, widths, section.text_columns) for row in rows]
    return [lines[0], "─" * max(map(len, lines)), *lines[1:]]


def _line(row: Sequence[str], widths: Sequence[int], text_columns: int) -> str:
    last = len(row) - 1
    cells = [
        cell.ljust(width) if column < text_columns or column == last else cell.rjust(width)
        for column, (cell, width) in enumerate(zip(row, widths, strict=True))
    ]
    return _GAP.join(cells).rstrip()


def _totals(sections: Sequence[Section]) -> list[str]:
    verdicts = [verdict for section in sections for row in section.verdicts for verdict in row]
    if not verdicts:
        return ["No target of bench/README.md#targets was measured in this run."]
    missed = [verdict for verdict in verdicts if not verdict.met]
    return [
        f"Targets (bench/README.md#targets): {len(verdicts) - len(missed)} MET, {len(missed)} MISSED.",
        *(f"  {verdict.label}: {verdict.name}: {verdict.measured}, target {verdict.limit}" for verdict in missed),
    ]


def document(sections: Sequence[Section], machine: dict[str, str]) -> dict[str, Any]:
    """Return the report for `-o json`: the machine, every figure of every round, and the verdicts."""
    return {
        "machine": machine,
        "sections": {section.letter: {"title": section.title, "figures": section.data} for section in sections},
        "targets": [
            {"name": verdict.name, "measured": verdict.measured, "limit": verdict.limit, "met": verdict.met}
            for section in sections
            for row in section.verdicts
            for verdict in row
        ],
    }
