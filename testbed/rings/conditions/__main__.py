"""Drop each condition of the modules in catalogue.yaml in turn, and list those that no test notices."""

import argparse
import sys
from collections.abc import Mapping

import pytest

from testbed.rings.conditions.catalogue import CATALOGUE, catalogue
from testbed.rings.conditions.plugin import Dropper


def problems(noticed_by: Mapping[str, str], redundant: Mapping[str, str]) -> list[str]:
    """Return the conditions that have neither a test nor a reason, and the reasons that no longer hold."""
    unnoticed = [name for name, test in noticed_by.items() if not test]
    return [f"NOT NOTICED  {name}" for name in unnoticed if name not in redundant] + [
        f"NOT REDUNDANT  {name}" for name in redundant if name not in unnoticed
    ]


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m testbed.rings.conditions", description=__doc__)
    parser.add_argument("word", nargs="?", default="", help="check only the entries whose path contains this word")
    parser.add_argument("--verbose", "-v", action="store_true", help="name the test that notices each condition")
    arguments = parser.parse_args()
    entries = {path: entry for path, entry in catalogue().items() if arguments.word in path}
    if not entries:
        parser.error(f"no path in {CATALOGUE.name} contains {arguments.word!r}")
    dropper = Dropper({module: entry.tests for entry in entries.values() for module in entry.modules})
    if status := pytest.main(["-q", *(str(test) for entry in entries.values() for test in entry.tests)], [dropper]):
        return status
    failed = False
    for path, entry in entries.items():
        noticed_by = {
            f"{module.stem}.{name}": test
            for module in entry.modules
            for name, test in dropper.noticed_by[module].items()
        }
        noticed = [f"{name}\n      {test}" for name, test in noticed_by.items() if test]
        print(f"{path}: {len(noticed_by)} conditions, {len(noticed)} noticed, {len(entry.redundant)} redundant")
        found = problems(noticed_by, entry.redundant)
        for line in (*(noticed if arguments.verbose else ()), *found):
            print(f"  {line}")
        failed |= bool(found)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
