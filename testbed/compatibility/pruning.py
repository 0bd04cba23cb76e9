"""Remove from the record of a release what the record of another release already protects.

The tests check all records together, so each fact, result, and manifest has to be stored only once.
"""

import re
from collections.abc import Sequence
from pathlib import Path

from testbed.compatibility.behavior import Record
from testbed.compatibility.facts import FACTS_FILE, RELEASES, VALUES_FILE, recorded_lines
from testbed.compatibility.workloads import read_workloads, write_workloads

_GENERATED_PASSWORD = re.compile(r'"?\b[0-9a-f]{48}\b"?')


def prune(folder: Path) -> None:
    """Keep only what the other recorded releases lack."""
    others = [other for other in RELEASES.iterdir() if other != folder]
    facts = recorded_lines(FACTS_FILE, [folder]) - recorded_lines(FACTS_FILE, others)
    (folder / FACTS_FILE).write_text("".join(f"{fact}\n" for fact in sorted(facts)))
    _prune_values(folder, others)
    _prune_results(folder, others)
    _prune_workloads(folder, others)


def _prune_values(folder: Path, others: Sequence[Path]) -> None:
    known = {file.read_text() for other in others if (file := other / VALUES_FILE).exists()}
    if (folder / VALUES_FILE).read_text() in known:
        (folder / VALUES_FILE).unlink()


def _prune_results(folder: Path, others: Sequence[Path]) -> None:
    known = [(inputs, other.results[name]) for other in map(Record.read, others) for name, inputs in other.inputs()]
    record = Record.read(folder)
    for name, inputs in list(record.inputs()):
        if (inputs, record.results[name]) in known:
            del record.results[name]
    record.write(folder)


def _prune_workloads(folder: Path, others: Sequence[Path]) -> None:
    known = {_GENERATED_PASSWORD.sub("", text) for other in others for text in read_workloads(other).values()}
    workloads = read_workloads(folder).items()
    write_workloads({name: text for name, text in workloads if _GENERATED_PASSWORD.sub("", text) not in known}, folder)
