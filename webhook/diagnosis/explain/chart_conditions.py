"""Provide a Python equivalent of each match condition of the webhooks that review new pods or workloads.

Each function raises KeyError for exactly those missing fields that make CEL fail.
"""

from collections.abc import Callable, Mapping
from typing import Any

from webhook.common.names.keys import PREFIX

Variables = Mapping[str, Any]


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
