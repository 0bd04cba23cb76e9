"""Find out whether the API server sends a request to a webhook entry, and why.

The order is the API server's: namespaceSelector, objectSelector, rules, matchConditions (k8s.io/apiserver,
pkg/admission/plugin/webhook/generic/webhook.go, ShouldCallHook). The first one that does not match decides. A false
condition decides even if another one cannot be evaluated (pkg/admission/plugin/webhook/matchconditions/matcher.go).
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, ClassVar

from webhook.common.objects.raw import mapping, sequence
from webhook.common.text import truncate
from webhook.diagnosis.explain.conditions import ConditionFailedError, NotEvaluatedError, as_cel_object, evaluate
from webhook.diagnosis.explain.entries import WebhookEntry
from webhook.diagnosis.explain.resources import Resource

_MAX_EXPRESSION_LENGTH = 160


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
