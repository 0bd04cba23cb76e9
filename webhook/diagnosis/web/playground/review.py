"""Send a workload and its first pod to the webhook, as the API server does."""

from base64 import b64decode
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

import orjson

from webhook.admission.response import denial_status
from webhook.common.objects.raw import mapping, sequence
from webhook.diagnosis.web.playground.server import ReviewEnvironment, TimedResponse
from webhook.inject.annotations.shape import type_problems
from webhook.inject.patch import Pod, apply
from webhook.inject.reasons import Reason
from webhook.inject.workloads import KubeObject, Path

_WATCHED_GROUPS = ("apps", "batch")
"""The API groups whose workloads the API server sends to the webhook (deploy/install.yaml)."""

_REASONS = {reason.code: reason for reason in Reason}


SendReview = Callable[[str, Mapping[str, Any], ReviewEnvironment], TimedResponse]
"""Sends a review. Implemented by `WebhookClient.send`."""


@dataclass(slots=True)
class ReviewResult:
    """The result of applying one workload."""

    template: dict[str, Any] | None = None
    """The injected pod template, if the pod was injected."""
    problems: list[tuple[str, str]] = field(default_factory=list)
    """The field and the message of each problem."""
    warnings: list[str] = field(default_factory=list)
    kubectl_lines: list[str] = field(default_factory=list)
    summary: str = ""
    """A sentence or two about the pods."""
    review_seconds: list[float] = field(default_factory=list)


def check_field_types(workload: KubeObject) -> ReviewResult | None:
    """Return the API server's refusal of an object with wrong or unknown fields, or None. No webhook sees it."""
    parts: dict[Path, Any] = {(): {"metadata": workload.value.get("metadata")}}
    if workload.template_path is not None:
        parts[workload.template_path] = workload.template
    problems = [problem for path, part in parts.items() for problem in type_problems(part, ".".join(map(str, path)))]
    problems += workload.stray_annotations()
    if not problems:
        return None
    status = denial_status(workload.kind, workload.name, "", [(p.field, f"{p.what}; {p.allowed}") for p in problems])
    result = ReviewResult(kubectl_lines=[_refused_line(status)])
    _refuse(result, workload, status, "")
    return result


def review_workload(workload: KubeObject, environment: ReviewEnvironment, send: SendReview) -> ReviewResult:
    """Apply a workload and create its first pod."""
    result = ReviewResult()
    if workload.group in _WATCHED_GROUPS:
        response = _record(result, send("/validate", workload.value, environment))
        result.kubectl_lines += (f"Warning: {text}" for text in result.warnings)
        if not response["allowed"]:
            _refuse(result, workload, response["status"], "")
            result.kubectl_lines.append(_refused_line(response["status"]))
            return result
    pod = _first_pod(workload, environment.namespace.name)
    response = _record(result, send("/mutate", pod, environment))
    if not workload.template_path:
        result.kubectl_lines += (f"Warning: {text}" for text in result.warnings)
    if not response["allowed"]:
        _refuse(result, workload, response["status"], "".join(f"{step}." for step in workload.template_path or ()))
        result.kubectl_lines.append(
            created_line(workload) if workload.template_path else _refused_line(response["status"])
        )
        return result
    result.kubectl_lines.append(created_line(workload))
    audit = response["auditAnnotations"]
    reason = _REASONS[audit["reason"]]
    if "patch" in response:
        after = apply(pod, orjson.loads(b64decode(response["patch"])))
        result.template = _without_additions(after, pod, workload.template)
        result.summary = f"{workload.label}: the Supervisor runs in container {audit.get('container', '(no name)')}."
    else:
        result.summary = f"{workload.label} is not injected. {reason.sentence} {reason.advice}".rstrip()
    return result


def created_line(workload: KubeObject) -> str:
    """Return what `kubectl apply` prints about a created object."""
    resource = ".".join(filter(None, (workload.kind.lower(), workload.group)))
    return f"{resource}/{workload.name} created"


def _refused_line(status: Mapping[str, Any]) -> str:
    details = status.get("details")
    if not details:
        return f"Error from server ({status['reason']}): {status['message']}"
    causes = [f"{cause['field']}: {cause['message']}" for cause in details["causes"]]
    text = causes[0] if len(causes) == 1 else "".join(f"\n* {cause}" for cause in causes)
    return f'The {details["kind"]} "{details["name"]}" is invalid: {text}'


def _record(result: ReviewResult, timed: TimedResponse) -> dict[str, Any]:
    """Record the duration and the warnings of a review, and return its response."""
    result.review_seconds.append(timed.seconds)
    result.warnings += [text for text in timed.response.get("warnings", ()) if text not in result.warnings]
    return timed.response


def _refuse(result: ReviewResult, workload: KubeObject, status: Mapping[str, Any], prefix: str) -> None:
    """Record the problems of a refused object. `prefix` is the path that is put before each field."""
    causes = status.get("details", {}).get("causes") or [{"field": "", "message": status["message"]}]
    result.problems = [(prefix + cause["field"], cause["message"]) for cause in causes]
    result.summary = f"{workload.label} gets no pods until you correct the marked problems."


def _first_pod(workload: KubeObject, namespace: str) -> Pod:
    """Return the first pod of a workload as its controller sends it to the API server."""
    pod: Pod = {"apiVersion": "v1", "kind": "Pod"} | workload.pod
    if not workload.template_path:
        return pod
    owner = {"apiVersion": workload.api_version, "kind": workload.kind, "name": workload.name, "controller": True}
    name = {"name": f"{workload.name}-0"} if workload.kind == "StatefulSet" else {"generateName": f"{workload.name}-"}
    pod["metadata"] = {**mapping(pod, "metadata"), "namespace": namespace, **name, "ownerReferences": [owner]}
    if workload.claim_templates:
        claims = [_claim_volume(claim, workload.name) for claim in sorted(workload.claim_templates)]
        spec = mapping(pod, "spec")
        pod["spec"] = {**spec, "volumes": [*sequence(spec, "volumes"), *claims]}
    return pod


def _claim_volume(claim: str, workload: str) -> dict[str, Any]:
    return {"name": claim, "persistentVolumeClaim": {"claimName": f"{claim}-{workload}-0"}}


def _without_additions(after: Any, pod: Any, template: Any) -> Any:
    """Return `after` without what `pod` has and `template` does not. It is `pod` with the webhook's patch."""
    if isinstance(after, dict) and isinstance(pod, dict):
        fields = template if isinstance(template, dict) else {}
        return {
            key: _without_additions(value, pod.get(key), fields.get(key))
            for key, value in after.items()
            if key in fields or key not in pod or value != pod[key]
        }
    if isinstance(after, list) and isinstance(pod, list):
        items = template if isinstance(template, list) else []
        added = set(map(repr, pod)) - set(map(repr, items))
        return [item for item in after if repr(item) not in added]
    return after
