"""Find the plan of a public package among the TOML files in this directory."""

from importlib.resources import files

import msgspec
import rtoml

from webhook.common.plans.model import UNKNOWN_PLAN, Plan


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
