"""Evaluate matchConditions as the API server would.

The conditions of our own chart are recognized by their text, and are evaluated by equivalent Python functions. Any
other condition needs the optional CEL library. That library implements standard CEL, but not the extensions of
Kubernetes, such as `authorizer`, optional fields (`.?`) and `quantity()`. A condition that cannot be evaluated here is
reported as unknown, and is never guessed.
"""

import importlib
from collections.abc import Callable, Mapping
from typing import Any

from webhook.common.names.keys import PREFIX

INSTALL_ADVICE = "pipx inject habitat-webhook common-expression-language"

Variables = Mapping[str, Any]


class NotEvaluatedError(Exception):
    """The condition cannot be evaluated here, although the API server may be able to. The message says why."""


class ConditionFailedError(Exception):
    """The API server cannot evaluate the condition for this request either, so failurePolicy decides."""


def evaluate(expression: str, variables: Variables) -> bool:
    """Return whether a condition is true. Raises NotEvaluatedError or ConditionFailedError."""
    builtin = CHART_CONDITIONS.get(" ".join(expression.split()))
    try:
        result = builtin(variables) if builtin else _evaluate_with_library(expression, variables)
    except (KeyError, IndexError) as error:
        raise ConditionFailedError(f"no such field or index: {error}") from None
    if not isinstance(result, bool):
        raise NotEvaluatedError("its result is not a boolean")
    return result


def _evaluate_with_library(expression: str, variables: Variables) -> Any:
    try:
        # The import is dynamic, so that mypy and import-linter work without this optional package.
        cel = importlib.import_module("cel")
    except ImportError:
        raise NotEvaluatedError(f"it needs a CEL library; install one with `{INSTALL_ADVICE}`") from None
    try:
        return cel.evaluate(expression, dict(variables))
    except KeyError, IndexError:
        raise
    except Exception as error:  # noqa: BLE001 - the library raises many types, and all of them mean the same here
        raise NotEvaluatedError(f"the CEL library does not understand it: {_library_message(error)}") from None


def _library_message(error: Exception) -> str:
    """Return the library's error message without the source that it quotes."""
    text = str(error).partition("\n")[0]
    return text.rpartition("ERROR: <input>:")[2].partition(". ")[0]


# The conditions of deploy/chart. They raise KeyError for exactly those missing fields that make CEL fail.


def _annotations(part: Mapping[str, Any]) -> Mapping[str, Any]:
    annotations: Mapping[str, Any] = part["metadata"].get("annotations", {})
    return annotations


def _has_trigger(variables: Variables) -> bool:
    return any(PREFIX + name in _annotations(variables["object"]) for name in ("service", "package", "inject"))


def _inject_value(variables: Variables) -> Any:
    return _annotations(variables["object"]).get(PREFIX + "inject")


def _controllers(variables: Variables) -> list[tuple[str, str]]:
    """Return the API version and kind of each controlling owner."""
    owners = variables["object"]["metadata"].get("ownerReferences", ())
    return [(owner["apiVersion"], owner["kind"]) for owner in owners if owner.get("controller", False)]


def _is_annotated(variables: Variables) -> bool:
    """Return whether the workload or one of its templates has a habitat.sh annotation."""
    workload = variables["object"]
    parts = [workload, workload["spec"].get("template", {})]
    if "jobTemplate" in workload["spec"]:
        jobs = workload["spec"]["jobTemplate"]
        parts += [jobs, jobs["spec"]["template"]]
    annotation_maps = (part.get("metadata", {}).get("annotations", {}) for part in parts)
    return any(name.startswith(PREFIX) for annotations in annotation_maps for name in annotations)


_ANNOTATED = (
    "[object, has(object.spec.template) ? object.spec.template : object, "
    "has(object.spec.jobTemplate) ? object.spec.jobTemplate : object, "
    "has(object.spec.jobTemplate) ? object.spec.jobTemplate.spec.template : object].exists(o, "
    "has(o.metadata) && has(o.metadata.annotations) && "
    "o.metadata.annotations.exists(name, name.startsWith('habitat.sh/')))"
)


def _not_owned_by(*owners: tuple[str, str]) -> dict[str, Callable[[Variables], bool]]:
    """Return the condition that skips the children of workloads with these API versions and kinds."""
    expression = (
        "!has(object.metadata.ownerReferences) || "
        "!object.metadata.ownerReferences.exists(o, has(o.controller) && o.controller && "
        f"[o.apiVersion, o.kind] in {[list(owner) for owner in owners]})"
    )
    return {expression: lambda variables: set(owners).isdisjoint(_controllers(variables))}


CHART_CONDITIONS: Mapping[str, Callable[[Variables], bool]] = {
    "has(object.metadata.annotations) && ('habitat.sh/service' in object.metadata.annotations || "
    "'habitat.sh/package' in object.metadata.annotations || "
    "'habitat.sh/inject' in object.metadata.annotations)": _has_trigger,
    "!has(object.metadata.annotations) || !('habitat.sh/inject' in object.metadata.annotations) || "
    "object.metadata.annotations['habitat.sh/inject'] != 'false'": lambda variables: (
        _inject_value(variables) != "false"
    ),
    "has(object.metadata.annotations) && 'habitat.sh/inject' in object.metadata.annotations && "
    "object.metadata.annotations['habitat.sh/inject'] == 'true'": lambda variables: _inject_value(variables) == "true",
    "!has(object.spec.workloadRef)": lambda variables: "workloadRef" not in variables["object"]["spec"],
    **_not_owned_by(("apps/v1", "Deployment"), ("batch/v1", "CronJob"), ("argoproj.io/v1alpha1", "Rollout")),
    _ANNOTATED: _is_annotated,
    f"!{_ANNOTATED}": lambda variables: not _is_annotated(variables),
    "request.operation != 'UPDATE' || object.spec != oldObject.spec || has(object.metadata.annotations) && "
    "object.metadata.annotations.exists(name, name.startsWith('habitat.sh/') && "
    "!(has(oldObject.metadata.annotations) && name in oldObject.metadata.annotations && "
    "oldObject.metadata.annotations[name] == object.metadata.annotations[name]))": lambda _: (
        True
    ),  # only CREATE is explained
}
"""The Python equivalent of every condition in the chart, by its CEL text with normalized whitespace."""
