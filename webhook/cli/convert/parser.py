"""Parse a Habitat object into its values by field, with a row of the report for each field."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from webhook.cli.convert.fields import BRANCHES, BY_PATH, NESTED, SPEC, Field, FieldOutcome, ReportRow
from webhook.common.text import closest_match, escape_controls
from webhook.inject.annotations.options import BY_NAME
from webhook.inject.annotations.problems import Problem
from webhook.inject.annotations.shape import type_problem

V1BETA2 = "v1beta2"
_EMPTY: tuple[Any, ...] = (None, "", {}, [])


@dataclass(slots=True)
class ParsedHabitat:
    """A parsed Habitat object."""

    spec_prefix: str
    """The prefix of the object's spec: "spec." or "spec.v1beta2."."""

    values: dict[str, Any] = field(default_factory=dict)
    """The values by their path in FIELDS. Missing and empty fields are omitted."""

    rows: dict[str, ReportRow] = field(default_factory=dict)
    """A report row for each field, in the order of the object. The conversion replaces the text of some rows."""

    problems: list[Problem] = field(default_factory=list)

    def actual_path(self, path: str) -> str:
        """Return the path that a field of FIELDS has in this object."""
        return self.spec_prefix + path.removeprefix(SPEC) if path.startswith(SPEC) else path

    def report(self, path: str, text: str, outcome: FieldOutcome = FieldOutcome.CONVERTED) -> None:
        """Set the report's text for a path."""
        actual_path = self.actual_path(path)
        self.rows[actual_path] = ReportRow(actual_path, outcome, text)

    def add_problem(self, path: str, what: str, allowed: str) -> None:
        self.problems.append(Problem(self.actual_path(path), what, allowed))


def parse_habitat(habitat: Mapping[str, Any]) -> ParsedHabitat:
    """Parse an object. Each of its fields gets a row or a problem."""
    nested = _is_nested(habitat)
    parsed = ParsedHabitat(NESTED if nested else SPEC)
    for name, value in habitat.items():
        if name != "spec" or not isinstance(value, dict) or V1BETA2 not in value:
            _walk(parsed, _path_segment(name), _path_segment(name), value)
            continue
        flat_fields = {key: child for key, child in value.items() if key != V1BETA2}
        if nested:
            _walk(parsed, "spec.v1beta2", "spec", value[V1BETA2])
            ignored = [f"{SPEC}{_path_segment(key)}" for key in flat_fields]
        else:
            _walk(parsed, "spec", "spec", flat_fields)
            ignored = ["spec.v1beta2"]
        for path in ignored:
            parsed.rows[path] = ReportRow(
                path, FieldOutcome.DROPPED, "the operator ignored it because of customVersion"
            )
    return parsed


def _is_nested(habitat: Mapping[str, Any]) -> bool:
    """Return whether the operator read `spec.v1beta2`. If both forms exist, customVersion decided."""
    spec = habitat.get("spec")
    if not isinstance(spec, dict) or V1BETA2 not in spec:
        return False
    flat = any(name in _SPEC_FIELDS for name in spec)
    return not flat or habitat.get("customVersion") == V1BETA2


_SPEC_FIELDS = frozenset(path.split(".")[1] for path in BY_PATH if path.startswith(SPEC))


def _walk(parsed: ParsedHabitat, path: str, declared_path: str, value: Any) -> None:
    """Parse a value and everything in it. `path` is its path in the object, and `declared_path` its path in FIELDS."""
    if declared_path not in BY_PATH and declared_path not in BRANCHES:
        parsed.rows[path] = ReportRow(path, FieldOutcome.BY_HAND, _describe_unknown_field(declared_path))
    elif value in _EMPTY:
        parsed.rows[path] = ReportRow(path, FieldOutcome.DROPPED, "empty")
    elif declared_path in BY_PATH:
        _read_field(parsed, BY_PATH[declared_path], path, value)
    elif (problem := type_problem(value, dict, path)) is not None:
        parsed.problems.append(problem)
    else:
        for name, child in value.items():
            _walk(parsed, f"{path}.{_path_segment(name)}", f"{declared_path}.{_path_segment(name)}", child)


def _path_segment(name: object) -> str:
    """Return a key as part of a path. Keys with dots are quoted."""
    text = escape_controls(str(name))
    return f'"{text}"' if "." in text else text


def _read_field(parsed: ParsedHabitat, declared: Field, path: str, value: Any) -> None:
    problem = type_problem(value, declared.type, path)
    if problem is None and declared.annotation:
        kind = BY_NAME[declared.annotation].kind
        problem = (
            Problem(path, error_message, kind.allowed) if (error_message := kind.describe_problem(value)) else None
        )
    if problem is not None:
        parsed.problems.append(problem)
        return
    parsed.values[declared.path] = value
    text = declared.becomes.replace("`", "")
    if declared.annotation:
        option = f"habitat.sh/{declared.annotation}"
        text = text.replace(option, f"{option}: {value}", 1)
    parsed.rows[path] = ReportRow(path, declared.outcome, text)


def _describe_unknown_field(declared_path: str) -> str:
    parent, _, name = declared_path.rpartition(".")
    known = {
        path.removeprefix(parent + ".") if parent else path
        for path in (*BY_PATH, *BRANCHES)
        if path.rpartition(".")[0] == parent
    }
    suggestion = closest_match(name, sorted(known))
    hint = f" (did you mean {suggestion}?)" if suggestion else ""
    return f"the operator does not know this field{hint}, so it had no effect; change the workload instead"
