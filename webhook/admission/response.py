"""Build the response of an AdmissionReview (`admission.k8s.io/v1`).

The API server checks responses strictly (testbed/admission.md#responses): the uid, apiVersion and kind must match
the request, and patch and patchType must appear together.
"""

from collections.abc import Mapping, Sequence
from http import HTTPStatus
from typing import Any

import orjson

from webhook.common.findings.warning import MAX_WARNING_LENGTH, truncate_warning
from webhook.common.text import truncate
from webhook.inject.annotations.context import Rules
from webhook.inject.outcome import Outcome

API_VERSION = "admission.k8s.io/v1"
KIND = "AdmissionReview"

MAX_WARNINGS = 6
"""The maximum number of warnings in a response. kubectl prints each on its own line."""

MAX_AUDIT_LENGTH = 1000
"""The maximum length of an audit annotation."""

_MAX_WORKLOAD_LENGTH = 70
"""A longer name would leave no room in a warning for the rule."""


def name_workload(warnings: tuple[str, ...], outcome: Outcome, workload: str) -> tuple[str, ...]:
    """Begin the warnings of unmet policy rules with their workload, such as "shop/Deployment/web".

    kubectl does not say which object a warning is about, and prints equal warnings only once. If a warning gets too
    long, its advice becomes a warning of its own.
    """
    if not outcome.unmet:
        return warnings
    prefix, sources = truncate(workload, _MAX_WORKLOAD_LENGTH), {source for source, _ in outcome.unmet}
    named = []
    for text in warnings:
        if not any(source in text for source in sources):
            named.append(text)
        else:
            parts = [text] if len(f"{prefix}: {text}") <= MAX_WARNING_LENGTH else text.split("; ", 1)
            named += [truncate_warning(f"{prefix}: {part}") for part in parts]
    return tuple(named)


def policy_audit_annotations(rules: Rules, outcome: Outcome, workload: str) -> dict[str, str]:
    """Return the audit annotations that record how the policy was applied.

    They name the workload of an unmet rule, because the audit log has no name for a pod with `generateName`.
    """
    if not rules.generation:
        return {}
    texts = {"policy-rules": ",".join(rules.matched), "policy-audit": "\n".join(outcome.audit)}
    if outcome.unmet:
        texts["policy-workload"] = workload
    return {"policy": rules.generation} | {key: text[:MAX_AUDIT_LENGTH] for key, text in texts.items() if text}


def encode_response(response: Mapping[str, Any]) -> bytes:
    """Return the JSON of an AdmissionReview with the given response."""
    return orjson.dumps({"kind": KIND, "apiVersion": API_VERSION, "response": response})


def invalid_status(message: str) -> dict[str, Any]:
    """Return a metav1.Status like those of the API server's own validation."""
    return {"status": "Failure", "code": HTTPStatus.UNPROCESSABLE_ENTITY.value, "reason": "Invalid", "message": message}


def denial_status(kind: str, name: str, message: str, causes: Sequence[tuple[str, str]]) -> dict[str, Any]:
    """Return the status that denies an object.

    `causes` has the field and the message of each problem. kubectl prints these instead of `message`.
    """
    return invalid_status(message) | {
        "details": {
            "kind": kind,
            "name": name,
            "causes": [{"reason": "FieldValueInvalid", "field": field, "message": text} for field, text in causes],
        },
    }


def cap_warnings(warnings: tuple[str, ...]) -> tuple[str, ...]:
    """Return at most MAX_WARNINGS warnings. If any are omitted, the last one says how many."""
    if len(warnings) <= MAX_WARNINGS:
        return warnings
    kept = warnings[: MAX_WARNINGS - 1]
    return (
        *kept,
        f"and {len(warnings) - len(kept)} more warnings; run habitat-webhook inject -f FILE to see them all",
    )
