"""Judge the cells of the table, by themselves and against the recorded ones, and store them."""

from collections.abc import Iterator, Mapping
from dataclasses import asdict
from pathlib import Path

import yaml

from testbed.rings.failures.catalog import DEAD_NODE, LIMIT_SECONDS, Case
from testbed.rings.failures.trial import NOTICE_SECONDS, STATUS_SECONDS, Cell

RECORDED = Path(__file__).with_name("recorded.yaml")

TOLERANCE_SECONDS = 5
"""Any change of the controller shifts the model's random delays, such as the order in which members probe."""
COMMAND_SECONDS = 60

_HEADER = f"""\
# The table of single failures. `Cell` in trial.py explains the fields, and {LIMIT_SECONDS} seconds mean "never".
# Do not edit it. Run: python -m testbed.rings.failures --record --reason TEXT
"""

Table = Mapping[Case, Cell]


def broken_promises(case: Case, cell: Cell) -> Iterator[str]:
    """Yield what `status` has got wrong. No record excuses that."""
    is_promised = (case.failure, case.has_controller) == (DEAD_NODE, True) and cell.promised is not None
    if is_promised and cell.seconds > cell.promised + TOLERANCE_SECONDS:
        yield f"status has promised {cell.promised} s, but writes stop for {_duration(cell.seconds)}"
    if cell.seconds > NOTICE_SECONDS and not cell.during:
        yield f"status shows no error within {NOTICE_SECONDS} s"
    for command, seconds in cell.commands.items():
        if seconds > COMMAND_SECONDS:
            yield f"after the command of {command}, writes stop for {_duration(seconds)}"


def regressions(cell: Cell, recorded: Cell) -> Iterator[str]:
    """Yield each way in which a cell is worse than another one."""
    if cell.seconds > recorded.seconds + TOLERANCE_SECONDS:
        yield f"writes stop for {_duration(cell.seconds)} instead of {_duration(recorded.seconds)}"
    if cell.lost > recorded.lost:
        yield f"{cell.lost} writes are lost instead of {recorded.lost}"
    if cell.two_leaders and not recorded.two_leaders:
        yield "two leaders acknowledge writes"
    if _unreported_seconds(cell) > _unreported_seconds(recorded) + STATUS_SECONDS + TOLERANCE_SECONDS:
        yield f"status is silent for {_unreported_seconds(cell)} s instead of {_unreported_seconds(recorded)} s"
    if cell.seconds >= LIMIT_SECONDS and recorded.commands and not cell.commands:
        yield "status prints no command that ends the outage"
    for command in sorted(cell.commands.keys() & recorded.commands.keys()):
        seconds, before = cell.commands[command], recorded.commands[command]
        if seconds > before + STATUS_SECONDS + TOLERANCE_SECONDS:
            yield f"writes resume {seconds} s after the command of {command} instead of {before} s"


def _unreported_seconds(cell: Cell) -> int:
    return cell.seconds if cell.reported_after is None else cell.reported_after


def _duration(seconds: int) -> str:
    return "good" if seconds >= LIMIT_SECONDS else f"{seconds} s"


def read(path: Path = RECORDED) -> dict[str, Cell]:
    """Return the recorded cells by the names of their cases."""
    rows = yaml.safe_load(path.read_text())
    return {f"{row}: {group}": Cell(**fields) for row, cells in rows.items() for group, fields in cells.items()}


def write(table: Table, path: Path = RECORDED) -> None:
    """Store a table with one line for each cell."""
    lines, row = [], ""
    for case, cell in table.items():
        lines += [] if case.row == row else [f"{case.row}:\n"]
        fields = {name: value for name, value in asdict(cell).items() if name == "seconds" or value != _empty(name)}
        lines.append(f"  {case.group}: {yaml.safe_dump(fields, default_flow_style=True, sort_keys=False, width=999)}")
        row = case.row
    path.write_text(_HEADER + "".join(lines))


def _empty(name: str) -> object:
    return getattr(Cell(), name)


def summary(table: Table) -> Iterator[str]:
    """Yield the lines of a table with the seconds of each cell."""
    rows: dict[str, list[str]] = {}
    for case, cell in table.items():
        seconds = "never" if cell.seconds >= LIMIT_SECONDS else str(cell.seconds)
        rows.setdefault(case.row, []).append(seconds + "L" * bool(cell.lost) + "T" * cell.two_leaders)
    groups = [group.split(", ") for group in dict.fromkeys(case.group for case in table)]
    width = max(map(len, rows))
    for row, texts in [*(("", line) for line in zip(*groups, strict=True)), *rows.items()]:
        yield row.ljust(width) + "".join(text.rjust(12) for text in texts)
    yield "These are the seconds without a write. L: acknowledged writes were lost. T: two leaders accepted writes."
