"""Find out whether the API server sends a request to a webhook entry, and why.

The order is the API server's: namespaceSelector, objectSelector, rules, matchConditions (k8s.io/apiserver,
pkg/admission/plugin/webhook/generic/webhook.go, ShouldCallHook). The first one that does not match decides. A false
condition decides even if another one cannot be evaluated (pkg/admission/plugin/webhook/matchconditions/matcher.go).

The conditions of our own chart are recognized by their text, and are evaluated by equivalent Python functions. Any
other condition needs the optional CEL library. That library implements standard CEL, but not the extensions of
Kubernetes, such as `authorizer`, optional fields (`.?`) and `quantity()`. A condition that cannot be evaluated here is
reported as unknown, and is never guessed.
"""

import importlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, ClassVar

from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import mapping, sequence
from webhook.common.text import truncate
from webhook.diagnosis.explain.entries import WebhookEntry
from webhook.diagnosis.explain.resources import Resource

_MAX_EXPRESSION_LENGTH = 160

INSTALL_ADVICE = "pipx inject habitat-webhook common-expression-language"

Variables = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class ApiRequest:
    """A request to create an object. `namespace_labels` is None if the labels could not be read."""

    resource: Resource
    namespace: str
    namespace_labels: Mapping[str, str] | None
    object: Mapping[str, Any]
    operation: ClassVar[str] = "CREATE"

    def cel_variables(self) -> dict[str, Any]:
        """Return the variables that conditions can use, except for the user and `authorizer`."""
        group_version = {"group": self.resource.group, "version": self.resource.version}
        kind = group_version | {"kind": self.resource.kind}
        resource = group_version | {"resource": self.resource.plural}
        request = {
            "kind": kind,
            "resource": resource,
            "subResource": "",
            "requestKind": kind,
            "requestResource": resource,
            "name": str(mapping(self.object, "metadata").get("name") or ""),
            "namespace": self.namespace,
            "operation": self.operation,
            "dryRun": False,
        }
        return {"object": as_cel_object(self.object), "oldObject": None, "request": request}


class Match(Enum):
    """What the API server does with a request at one webhook entry."""

    SENT = "sent"
    NOT_SENT = "not sent"
    REFUSED = "refused"
    """A condition fails to evaluate, and the failurePolicy is Fail."""

    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class Verdict:
    """Whether one request is sent to one entry, and why."""

    entry: WebhookEntry
    match: Match
    decided_by: str
    """The deciding field of the entry, such as "namespaceSelector", or "" if everything matches."""

    reason: str
    request: ApiRequest = field(repr=False)


def match_entries(entries: Sequence[WebhookEntry], requests: Sequence[ApiRequest]) -> list[Verdict]:
    """Return a verdict for each entry, on the first request that its rules match, or else on the first request."""
    verdicts = []
    for entry in entries:
        request = next((request for request in requests if rules_match(entry, request)), requests[0])
        verdicts.append(Verdict(entry, *_match_entry(entry, request), request))
    return verdicts


def rules_match(entry: WebhookEntry, request: ApiRequest) -> bool:
    """Return whether one of the entry's rules matches the request."""
    return any(_rule_matches(rule, request, any_version=entry.matches_equivalent) for rule in entry.rules)


def _match_entry(entry: WebhookEntry, request: ApiRequest) -> tuple[Match, str, str]:
    """Return the match, the deciding field, and the reason."""
    if request.namespace_labels is None and entry.namespace_selector.requirements:
        return Match.UNKNOWN, "namespaceSelector", f"the labels of namespace {request.namespace} are not known"
    namespace_labels = request.namespace_labels or {}
    if unmet := entry.namespace_selector.unmet(namespace_labels):
        actual = f"namespace {request.namespace} {_describe_label(unmet.key, namespace_labels)}"
        return Match.NOT_SENT, "namespaceSelector", f"it requires {unmet}; {actual}"
    raw_labels = mapping(mapping(request.object, "metadata"), "labels")
    object_labels = {key: value for key, value in raw_labels.items() if isinstance(value, str)}
    if unmet := entry.object_selector.unmet(object_labels):
        actual = f"the {request.resource.kind} {_describe_label(unmet.key, object_labels)}"
        return Match.NOT_SENT, "objectSelector", f"it requires {unmet}; {actual}"
    if not rules_match(entry, request):
        rules = "; ".join(map(_describe_rule, entry.rules)) or "nothing"
        return Match.NOT_SENT, "rules", f"they match {rules}; this is {request.operation} {request.resource.plural}"
    return _match_conditions(entry, request)


def _match_conditions(entry: WebhookEntry, request: ApiRequest) -> tuple[Match, str, str]:
    variables = request.cel_variables() if entry.conditions else {}
    failed, unknown = [], []
    for name, expression in entry.conditions:
        try:
            if not evaluate(expression, variables):
                excerpt = truncate(" ".join(expression.split()), _MAX_EXPRESSION_LENGTH)
                return Match.NOT_SENT, "matchConditions", f"{name} is false: {excerpt}"
        except ConditionFailedError as error:
            if "object.spec" in expression:  # the missing field may be one that the API server fills with a default
                unknown.append(f"{name} is not evaluated: {error}, and the API server's defaults are not known")
            else:
                failed.append(f"{name} cannot be evaluated: {error}")
        except NotEvaluatedError as error:
            unknown.append(f"{name} is not evaluated: {error}")
    if unknown:
        return Match.UNKNOWN, "matchConditions", "; ".join(unknown)
    if failed and entry.fails_closed:
        return Match.REFUSED, "matchConditions", f"{failed[0]}, so failurePolicy refuses the request"
    if failed:
        return Match.NOT_SENT, "matchConditions", f"{failed[0]}, so failurePolicy skips the webhook"
    return Match.SENT, "", "all its selectors, rules and conditions match"


def _rule_matches(rule: Mapping[str, Any], request: ApiRequest, *, any_version: bool) -> bool:
    def includes(key: str, *names: str) -> bool:
        return any(name in ("*", *names) for name in sequence(rule, key))

    resource = request.resource
    return (
        includes("apiGroups", resource.group)
        and (any_version or includes("apiVersions", resource.version))
        and includes("operations", request.operation)
        and includes("resources", "*/*", resource.plural)
        and (rule.get("scope") or "*") in ("*", "Namespaced")
    )


def _describe_rule(rule: Mapping[str, Any]) -> str:
    return f"{'/'.join(sequence(rule, 'operations'))} {', '.join(sequence(rule, 'resources'))}"


def _describe_label(key: str, labels: Mapping[str, str]) -> str:
    return f"has {key}={labels[key]}" if key in labels else f"has no label {key}"


def as_cel_object(raw: Mapping[str, Any]) -> dict[str, Any]:
    """Return an object as conditions see it: without nulls, and without empty labels and annotations."""
    cleaned: dict[str, Any] = _without_nulls(raw)
    metadata = cleaned.get("metadata")
    if isinstance(metadata, dict):
        cleaned["metadata"] = {k: v for k, v in metadata.items() if v != {} or k not in ("labels", "annotations")}
    return cleaned


def _without_nulls(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: _without_nulls(item) for key, item in value.items() if item is not None}
    return [_without_nulls(item) for item in value] if isinstance(value, list) else value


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
