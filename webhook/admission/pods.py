"""Review a pod when it is created, and respond with the patch that injects it."""

from base64 import b64encode
from typing import Any

import orjson

from webhook.admission.decision import ReviewResponse, build_decision
from webhook.admission.request import ReviewRequest
from webhook.admission.response import (
    MAX_AUDIT_LENGTH,
    cap_warnings,
    denial_status,
    encode_response,
    name_workload,
    policy_audit_annotations,
)
from webhook.common.findings.pod_warnings import PodWarning
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.engine import inject
from webhook.inject.reasons import Reason

_NOT_A_POD_WARNING = PodWarning.NOT_A_POD_REVIEW.text()


def mutate_pod(request: ReviewRequest, context: InjectionContext) -> ReviewResponse:
    """Run the engine on a pod, and return the response that injects, skips or denies it.

    Any exception is a bug. The server then responds with HTTP 500, so the failure policy decides
    (testbed/admission.md#failures).
    """
    outcome = inject(request.pod, context)
    warnings = (_NOT_A_POD_WARNING,) if outcome.reason is Reason.NOT_A_POD else cap_warnings(outcome.warnings)
    audit = {"reason": outcome.reason.code}
    if outcome.container:
        audit["container"] = outcome.container
    workload = f"{request.namespace}/{request.owner}"
    audit |= policy_audit_annotations(context.rules, outcome, workload)
    if outcome.warnings:
        audit["warnings"] = "\n".join(outcome.warnings)[:MAX_AUDIT_LENGTH]
    if outcome.problems:
        audit["problems"] = ",".join(p.where for p in outcome.problems)[:MAX_AUDIT_LENGTH]
    response: dict[str, Any] = {"uid": request.uid, "allowed": not outcome.problems}
    if outcome.problems:
        causes = [(p.field, outcome.explained(p)) for p in outcome.problems]
        response["status"] = denial_status("Pod", request.name, outcome.message(), causes)
    elif outcome.operations:
        response["patchType"] = "JSONPatch"
        response["patch"] = b64encode(orjson.dumps(outcome.operations)).decode()
    if warnings:
        response["warnings"] = cap_warnings(name_workload(outcome.warnings, outcome, workload)) or warnings
    response["auditAnnotations"] = audit
    return ReviewResponse(200, encode_response(response), build_decision(request, outcome, warnings, context.rules))
