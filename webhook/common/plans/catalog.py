"""Read the TOML files that describe public plans, find the plan of a package, and name its variables."""

import re
from collections.abc import Mapping
from importlib.resources import files
from typing import Any

import msgspec
import rtoml

from webhook.common.objects.raw import objects, string
from webhook.common.plans.model import UNKNOWN_PLAN, Plan

SIZE_VARIABLE, MEMBERS_VARIABLE = "CLUSTER_SIZE", "CLUSTER_MEMBERS"


def parse_plan(text: str, file: str) -> Plan:
    """Parse one plan. Raises ValueError, which names the file and the key."""
    try:
        return msgspec.convert(rtoml.loads(text), Plan)
    except (rtoml.TomlParsingError, msgspec.ValidationError) as error:
        raise ValueError(f"the plan {file} is invalid: {error}. model.py beside it declares the keys") from None


_FILES = sorted((path for path in files(__package__).iterdir() if path.name.endswith(".toml")), key=str)
PLANS = [parse_plan(path.read_text(encoding="utf-8"), str(path)) for path in _FILES]


def find_plan(package: str, version: str = "") -> Plan:
    """Return the plan of ORIGIN/NAME, or UNKNOWN_PLAN. `version` may be the tag of an image."""
    origin, _, name = package.partition("/")
    found = (plan for plan in PLANS if name in plan.names and plan.origin == origin and plan.covers(version))
    return next(found, UNKNOWN_PLAN)


def cluster_size(container: Mapping[str, Any]) -> int:
    """Return the number of members that a container's variables list, or 0 if they list none."""
    size = next(
        (string(entry, "value") for entry in objects(container, "env") if entry.get("name") == SIZE_VARIABLE), ""
    )
    return int(size) if re.fullmatch("[0-9]{1,4}", size) else 0
