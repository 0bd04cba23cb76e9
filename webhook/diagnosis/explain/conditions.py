"""Evaluate matchConditions as the API server would.

The conditions of our own chart are known by their text and need no library. Any other condition needs one: the extra
`explain` installs it. It knows CEL and its standard functions, but not the extensions of Kubernetes (`authorizer`,
optional fields `.?`, `quantity()` …). A condition that cannot be evaluated here is reported as unknown, never guessed.
"""

from __future__ import annotations

import importlib
from collections.abc import Callable, Mapping
from typing import Any

from webhook.annotations.options import PREFIX

INSTALL = "pip install 'habitat-webhook[explain]'"

Variables = Mapping[str, Any]


class NotEvaluatedError(Exception):
    """The condition cannot be evaluated here; the text says why."""


class FailedError(Exception):
    """The API server cannot evaluate the condition for this request either, so failurePolicy decides."""


def holds(expression: str, variables: Variables) -> bool:
    """Return whether a condition holds. Raises NotEvaluatedError, FailedError."""
    shipped = SHIPPED.get(" ".join(expression.split()))
    try:
        result = shipped(variables) if shipped else _by_library(expression, variables)
    except (KeyError, IndexError) as error:
        raise FailedError(f"nothing at {error}") from None
    if not isinstance(result, bool):
        raise NotEvaluatedError("it gives no true or false")
    return result


def _by_library(expression: str, variables: Variables) -> Any:
    try:
        # By its name, so that mypy and the layers do not need what is optional.
        cel = importlib.import_module("cel")
    except ImportError:
        raise NotEvaluatedError(f"only a CEL library can evaluate it: {INSTALL}") from None
    try:
        return cel.evaluate(expression, dict(variables))
    except (KeyError, IndexError):
        raise
    except Exception as error:  # noqa: BLE001 - the library has exceptions of its own; none of them gives an answer
        raise NotEvaluatedError(f"the CEL library does not understand it: {_message(error)}") from None


def _message(error: Exception) -> str:
    """Return the library's own sentence, without the source that it quotes."""
    text = str(error).partition("\n")[0]
    return text.rpartition("ERROR: <input>:")[2].partition(". ")[0]


# The conditions of deploy/chart. A missing field raises KeyError where CEL fails, too.


def _annotations(part: Mapping[str, Any]) -> Mapping[str, Any]:
    found: Mapping[str, Any] = part["metadata"].get("annotations", {})
    return found


def _has_trigger(variables: Variables) -> bool:
    return any(PREFIX + name in _annotations(variables["object"]) for name in ("service", "package", "inject"))


def _inject_value(variables: Variables) -> Any:
    return _annotations(variables["object"]).get(PREFIX + "inject")


def _controllers(variables: Variables) -> list[tuple[str, str]]:
    """Return the API version and kind of each controlling owner."""
    owners = variables["object"]["metadata"].get("ownerReferences", ())
    return [(owner["apiVersion"], owner["kind"]) for owner in owners if owner.get("controller", False)]


def _is_annotated(variables: Variables) -> bool:
    """Return whether the workload, or a template in it, has an annotation of ours."""
    workload = variables["object"]
    parts = [workload, workload["spec"].get("template", {})]
    if "jobTemplate" in workload["spec"]:
        jobs = workload["spec"]["jobTemplate"]
        parts += [jobs, jobs["spec"]["template"]]
    found = (part.get("metadata", {}).get("annotations", {}) for part in parts)
    return any(name.startswith(PREFIX) for annotations in found for name in annotations)


_ANNOTATED = (
    "[object, has(object.spec.template) ? object.spec.template : object, "
    "has(object.spec.jobTemplate) ? object.spec.jobTemplate : object, "
    "has(object.spec.jobTemplate) ? object.spec.jobTemplate.spec.template : object].exists(o, "
    "has(o.metadata) && has(o.metadata.annotations) && "
    "o.metadata.annotations.exists(name, name.startsWith('habitat.sh/')))"
)

_CHECKED = frozenset({("apps/v1", "Deployment"), ("batch/v1", "CronJob")})

SHIPPED: Mapping[str, Callable[[Variables], bool]] = {
    "has(object.metadata.annotations) && ('habitat.sh/service' in object.metadata.annotations || "
    "'habitat.sh/package' in object.metadata.annotations || "
    "'habitat.sh/inject' in object.metadata.annotations)": _has_trigger,
    "!has(object.metadata.annotations) || !('habitat.sh/inject' in object.metadata.annotations) || "
    "object.metadata.annotations['habitat.sh/inject'] != 'false'": lambda variables: (
        _inject_value(variables) != "false"
    ),
    "has(object.metadata.annotations) && 'habitat.sh/inject' in object.metadata.annotations && "
    "object.metadata.annotations['habitat.sh/inject'] == 'true'": lambda variables: _inject_value(variables) == "true",
    "!has(object.metadata.ownerReferences) || "
    "!object.metadata.ownerReferences.exists(o, has(o.controller) && o.controller && "
    "[o.apiVersion, o.kind] in [['apps/v1', 'Deployment'], ['batch/v1', 'CronJob']])": lambda variables: (
        _CHECKED.isdisjoint(_controllers(variables))
    ),
    "!has(object.metadata.ownerReferences) || "  # of version 0.1.0
    "!object.metadata.ownerReferences.exists(o, has(o.controller) && o.controller)": lambda variables: (
        not _controllers(variables)
    ),
    _ANNOTATED: _is_annotated,
    f"!{_ANNOTATED}": lambda variables: not _is_annotated(variables),
    "request.operation != 'UPDATE' || object.spec != oldObject.spec || has(object.metadata.annotations) && "
    "object.metadata.annotations.exists(name, name.startsWith('habitat.sh/') && "
    "!(has(oldObject.metadata.annotations) && name in oldObject.metadata.annotations && "
    "oldObject.metadata.annotations[name] == object.metadata.annotations[name]))": lambda _: (
        True
    ),  # only CREATE is explained
}
"""Every condition of the chart, on one line, and what it means."""
