"""Read which modules are checked, by which tests, and which of their conditions are redundant."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import yaml

CATALOGUE = Path(__file__).with_suffix(".yaml")
ROOT = Path(__file__).parents[3]


@dataclass(frozen=True, slots=True)
class Entry:
    """A module, or a package whose modules share their tests."""

    modules: Sequence[Path]
    tests: Sequence[Path]
    redundant: Mapping[str, str]
    """Why no test can notice a condition, by its name."""


def catalogue() -> dict[str, Entry]:
    """Return the entries by their path."""
    return {
        path: Entry(
            modules=sorted((ROOT / path).rglob("*.py")) or [ROOT / path],
            tests=[ROOT / test for test in entry["tests"]],
            redundant=entry.get("redundant", {}),
        )
        for path, entry in yaml.safe_load(CATALOGUE.read_text()).items()
    }
