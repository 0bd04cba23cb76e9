"""Play the table of single failures. The exit code is 1 if `status` breaks a promise, or the record is outdated."""

import argparse
import multiprocessing
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path

from testbed.rings.failures import table
from testbed.rings.failures.catalog import Case, cases
from testbed.rings.failures.trial import Cell, Trial, measure
from testbed.rings.faults.runner import prepare_process
from testbed.rings.faults.story import Timeline

_PROGRAM = "python -m testbed.rings.failures"


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=_PROGRAM, description=__doc__)
    parser.add_argument("--jobs", type=int, default=1, help="the number of processes")
    parser.add_argument("--file", type=Path, default=table.RECORDED, help="the recorded table")
    extent = parser.add_mutually_exclusive_group()
    extent.add_argument("--record", action="store_true", help="store the results")
    extent.add_argument("--sample", action="store_true", help="play only the groups of three pods, with a controller")
    parser.add_argument("--reason", default="", help="why cells may become worse; --record needs that")
    parser.add_argument("--story", metavar="CELL", help="tell one cell, such as 'node dies: Redis, 3 pods'")
    arguments = parser.parse_args()
    if arguments.story and arguments.story not in map(str, cases()):
        parser.error(f"--story needs a row and a group of {table.RECORDED.name}, as 'ROW: GROUP'")
    return arguments


def _tell(case: Case) -> None:
    timeline = Timeline()
    Trial(case, timeline=timeline).play()
    print(*timeline.lines, measure(case), sep="\n")


def _differences(measured: table.Table, recorded: Mapping[str, Cell]) -> Iterator[str]:
    """Yield the cells that are worse, and those whose record would hide that they become worse again."""
    for case, cell in measured.items():
        if (before := recorded.get(str(case))) is None:
            yield f"{case}: it is not recorded"
        elif worse := list(table.regressions(cell, before)):
            yield f"{case}: WORSE: {'; '.join(worse)}"
        elif any(table.regressions(before, cell)):
            yield f"{case}: it is better than its record"


def _record(measured: table.Table, recorded: Mapping[str, Cell], reason: str) -> list[str]:
    """Give the cells their reasons, and return a line for each one that lacks a reason."""
    unexplained = []
    for case, cell in measured.items():
        before = recorded.get(str(case), cell)
        worse = list(table.regressions(cell, before))
        cell.reason = reason if worse else before.reason
        unexplained += [f"{case}: WORSE: {'; '.join(worse)}"] if worse and not reason else []
    return unexplained


def main() -> int:
    arguments = _parse_arguments()
    prepare_process()
    if arguments.story:
        _tell(next(case for case in cases() if str(case) == arguments.story))
        return 0
    chosen = [case for case in cases() if case.is_in_sample or not arguments.sample]
    with multiprocessing.get_context("fork").Pool(arguments.jobs) as pool:
        measured = dict(zip(chosen, pool.map(measure, chosen, chunksize=4), strict=True))
    recorded = table.read(arguments.file) if arguments.file.exists() else {}
    broken = [f"{case}: {text}" for case, cell in measured.items() for text in table.broken_promises(case, cell)]
    changes = _record(measured, recorded, arguments.reason) if arguments.record else [*_differences(measured, recorded)]
    if arguments.record and not changes:
        table.write(measured, arguments.file)
    print(*table.summary(measured), *broken, *changes, sep="\n")
    if broken or changes:
        print(f"To read a cell, run: {_PROGRAM} --story 'ROW: GROUP'")
    if changes:
        print(f"To accept the changes, run: {_PROGRAM} --record --reason 'WHY CELLS ARE WORSE, IF ANY'")
    return int(bool(broken or changes))


if __name__ == "__main__":
    sys.exit(main())
