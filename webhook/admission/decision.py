"""Summarize a review for the log, the metrics and Events."""

from typing import Literal, NamedTuple

from webhook.admission.request import ReviewRequest
from webhook.inject.annotations.context import Rules
from webhook.inject.annotations.problems import UnmetRule
from webhook.inject.outcome import Outcome

_MAX_LOGGED_RULES = 20


class Decision(NamedTuple):
    """What the log and the metrics record about a review. It never contains values of annotations or variables."""

    uid: str
    namespace: str
    owner: str
    operation: str
    decision: Literal["inject", "skip", "allow", "deny"]
    """The result: "allow" or "deny" for a workload, and "inject", "skip" or "deny" for a pod."""
    reason: str
    """The code of a `Reason`."""
    container: str
    ops: int
    """The number of operations in the patch."""
    warnings: tuple[str, ...]
    problems: tuple[str, ...]
    """The names of the annotations or fields that have problems."""
    dry_run: bool
    warning_codes: tuple[str, ...] = ()
    """The codes of the warnings about a workload."""
    policy: str = ""
    """The generation of the policy, or "" if there is none."""
    rules: tuple[str, ...] = ()
    """The policy rules that matched."""
    unmet: tuple[UnmetRule, ...] = ()
    """The policy rules that the pod violates."""


class ReviewResponse(NamedTuple):
    """An HTTP response, and the decision behind it."""

    status: int
    body: bytes
    decision: Decision


def build_decision(request: ReviewRequest, outcome: Outcome, warnings: tuple[str, ...], rules: Rules) -> Decision:
    """Summarize the review of a pod for the log and the metrics."""
    return Decision(
        uid=request.uid,
        namespace=request.namespace,
        owner=request.owner,
        operation=request.operation,
        decision="deny" if outcome.problems else "inject" if outcome.operations else "skip",
        reason=outcome.reason.code,
        container=outcome.container,
        ops=len(outcome.operations),
        warnings=warnings,
        problems=tuple(p.where for p in outcome.problems),
        dry_run=request.dry_run,
        policy=rules.generation,
        rules=rules.matched[:_MAX_LOGGED_RULES],
        unmet=outcome.unmet,
    )
