"""Read the TOML files that describe public plans, and find the plan of a package.

A file has the fields of `Plan` as its keys. Its facts come from the plan's folder in habitat-sh/core-plans.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from importlib.resources import files

import rtoml

_MAJOR_VERSION = re.compile(r"[0-9]{1,9}")


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """A public plan whose service keeps data, and replicates it in a leader group."""

    origin: str
    names: Sequence[str]
    """The packages that are built from the plan, or from a copy of it."""
    min_version: int = 0
    max_version: int | None = None
    """These two limit the first number of the version. Both are inclusive."""

    defect: str = ""
    """What goes wrong in a leader group that runs the plan's own hooks, as a clause. It is "" if the group works."""
    remedy: str = ""
    """How to get a working service despite the defect, as sentences."""

    def covers(self, version: str) -> bool:
        """Return whether a version is within the limits. A version that does not begin with a number always is."""
        match = _MAJOR_VERSION.match(version)
        if match is None:
            return True
        return self.min_version <= int(match[0]) and (self.max_version is None or int(match[0]) <= self.max_version)


def _read_plans() -> list[Plan]:
    paths = sorted((path for path in files(__package__).iterdir() if path.name.endswith(".toml")), key=str)
    return [Plan(**rtoml.loads(path.read_text(encoding="utf-8"))) for path in paths]


PLANS = _read_plans()


def find_plan(origin: str, name: str, version: str = "") -> Plan | None:
    """Return the plan of a package, or None if it is not known. `version` may be the tag of an image."""
    return next((plan for plan in PLANS if plan.origin == origin and name in plan.names and plan.covers(version)), None)
