"""Check the types of the fields that the engine reads.

The API server only sends pods that it has decoded, so the webhook checks types only after the engine has failed. Files
can contain `value: 6379` or `value: yes` where Kubernetes expects a string, so the command line checks them first.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from itertools import islice
from typing import Any

from webhook.common.text import quote_value
from webhook.inject.annotations.problems import MAX_PROBLEMS, Problem


@dataclass(frozen=True, slots=True)
class ObjectOf:
    """An object with these fields and any others. Required fields must exist and must not be empty."""

    fields: Mapping[str, Any] = field(default_factory=dict)
    required: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class ListOf:
    """A list whose items all have one type."""

    items: Any


@dataclass(frozen=True, slots=True)
class MapOf:
    """An object whose keys the user chooses, and whose values all have one type."""

    values: Any


_EXPECTED_TYPE_NAMES: Mapping[type[Any], str] = {
    dict: "an object",
    list: "a list",
    str: "a string",
    bool: "true or false",
    int: "a whole number",
}
_ACTUAL_TYPE_NAMES: Mapping[type[Any], str] = {
    **_EXPECTED_TYPE_NAMES,
    bool: "a boolean",
    int: "a number",
    float: "a number",
    type(None): "null",
}
_NO_SPACE, _ADD_SPACE = re.compile(r"[\w./-]+:\S"), "add a space after the colon"
_STRING_MAP = MapOf(str)
_SECURITY_CONTEXT = ObjectOf({"runAsUser": int, "runAsGroup": int, "fsGroup": int, "readOnlyRootFilesystem": bool})
_ENV = ObjectOf(
    {"name": str, "value": str, "valueFrom": ObjectOf({"fieldRef": ObjectOf({"fieldPath": str})})}, frozenset({"name"})
)
_PORT = ObjectOf({"name": str, "containerPort": int, "hostPort": int, "protocol": str}, frozenset({"containerPort"}))
_MOUNT = ObjectOf({"name": str, "mountPath": str, "subPath": str}, frozenset({"name", "mountPath"}))
_CONTAINER = ObjectOf(
    {
        "name": str,
        "image": str,
        "command": ListOf(str),
        "args": ListOf(str),
        "env": ListOf(_ENV),
        "envFrom": ListOf(ObjectOf({"prefix": str})),
        "ports": ListOf(_PORT),
        "volumeMounts": ListOf(_MOUNT),
        "securityContext": _SECURITY_CONTEXT,
        "readinessProbe": ObjectOf(),
        "startupProbe": ObjectOf(),
        "livenessProbe": ObjectOf(),
        "lifecycle": ObjectOf(),
        "restartPolicy": str,
    },
    frozenset({"name"}),
)
_TEMPLATE = ObjectOf(
    {
        "metadata": ObjectOf({"annotations": _STRING_MAP, "labels": _STRING_MAP}),
        "spec": ObjectOf(
            {
                "containers": ListOf(_CONTAINER),
                "initContainers": ListOf(_CONTAINER),
                "volumes": ListOf(ObjectOf({"name": str}, frozenset({"name"}))),
                "securityContext": _SECURITY_CONTEXT,
                "hostNetwork": bool,
                "terminationGracePeriodSeconds": int,
                "restartPolicy": str,
            }
        ),
    }
)


def type_problems(value: Any, path: str, shape: ObjectOf = _TEMPLATE) -> list[Problem]:
    """Return a problem for each field that has the wrong type.

    By default, the value must be a pod template. `path` is its location, such as "spec.template".
    """
    return list(islice(_find_problems(value, shape, path), MAX_PROBLEMS))


def type_problem(value: Any, expected: type[Any], path: str) -> Problem | None:
    """Return a problem if a value does not have the expected type: dict, list, str, bool or int."""
    if isinstance(value, expected) and not (expected is int and isinstance(value, bool)):
        return None
    return Problem(path, f"{_describe_value(value)} is {_ACTUAL_TYPE_NAMES[type(value)]}", _advice(value, expected))


def _find_problems(value: Any, shape: Any, path: str) -> Iterator[Problem]:
    problem = type_problem(value, _python_type(shape), path)
    if problem is not None:
        yield problem
    elif isinstance(shape, ListOf):
        for index, item in enumerate(value):
            yield from _find_problems(item, shape.items, f"{path}[{_item_label(item, index)}]")
    elif isinstance(shape, MapOf):
        for key, item in value.items():
            if item is None and _NO_SPACE.match(key):
                yield Problem(f"{path}[{key}]", "the key has no value", _ADD_SPACE)
            else:
                yield from _find_problems(item, shape.values, f"{path}[{key}]")
    elif isinstance(shape, ObjectOf):
        for name in sorted(shape.required - {key for key, item in value.items() if item not in (None, "")}):
            yield Problem(
                path, f"{name} is missing", f"set it to {_EXPECTED_TYPE_NAMES[_python_type(shape.fields[name])]}"
            )
        for name, field_shape in shape.fields.items():
            if value.get(name) is not None:  # null means absent to Kubernetes
                yield from _find_problems(value[name], field_shape, f"{path}.{name}".removeprefix("."))


def _python_type(shape: Any) -> type[Any]:
    if isinstance(shape, type):
        return shape
    return list if isinstance(shape, ListOf) else dict


def _describe_value(value: Any) -> str:
    if isinstance(value, bool) or value is None:
        return {True: "true", False: "false", None: "this"}[value]
    return quote_value(value) if isinstance(value, str) else quote_value(value).strip('"')


def _advice(value: Any, expected: type[Any]) -> str:
    advice = f"Kubernetes expects {_EXPECTED_TYPE_NAMES[expected]} here"
    if expected is dict and isinstance(value, str) and _NO_SPACE.match(value):
        return f"{advice}: {_ADD_SPACE}"
    if expected is str and isinstance(value, bool):
        return f"{advice}: put it in quotes (YAML reads yes, no, on and off as true and false otherwise)"
    if expected is str and isinstance(value, int | float):
        return f"{advice}: put it in quotes"
    if expected is int and isinstance(value, str) and value.isdigit():
        return f"{advice}: remove the quotes"
    return advice


def _item_label(item: Any, index: int) -> str:
    """Return the name of a list item, or its index if it has none."""
    name = item.get("name") if isinstance(item, dict) else None
    return name if isinstance(name, str) and name else str(index)
