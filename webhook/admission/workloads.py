"""Judge a workload by injecting its pod template, and respond to its review.

A workload is refused only for problems and hazards that the request introduces. If they existed before, the author gets
a warning instead, so that the webhook never blocks a repair.
"""

from dataclasses import dataclass, replace
from typing import Any

from webhook.admission.clustered import CLUSTER_CHECKS
from webhook.admission.decision import ReviewResponse, build_decision
from webhook.admission.edits import EDIT_CHECKS
from webhook.admission.fields import FIELD_CHECKS
from webhook.admission.hazards import introduced_hazards
from webhook.admission.installation import INSTALLATION_CHECKS
from webhook.admission.mesh import MESH_CHECKS
from webhook.admission.policy.follow import check_follow, with_notes
from webhook.admission.request import WorkloadRequest
from webhook.admission.response import (
    cap_warnings,
    denial_status,
    encode_response,
    name_workload,
    policy_audit_annotations,
)
from webhook.admission.ring_wait import WAIT_CHECKS
from webhook.admission.settings import SETTING_CHECKS
from webhook.admission.storage import STORAGE_CHECKS
from webhook.admission.warnings import CHECKS, ReviewedWorkload, check_workload
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.hazards import HazardText
from webhook.common.findings.links import reference_link
from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.findings.warning import kinds_of, with_code
from webhook.common.objects.raw import annotations_of, mapping
from webhook.common.text import pluralize
from webhook.inject.annotations.context import InjectionContext, Rules
from webhook.inject.annotations.options import WORKLOAD_OPTIONS
from webhook.inject.annotations.problems import Problem
from webhook.inject.engine import inject
from webhook.inject.outcome import Outcome
from webhook.inject.workloads import KubeObject, workload_settings

ALL_CHECKS = {
    **EDIT_CHECKS,
    **STORAGE_CHECKS,
    **CLUSTER_CHECKS,
    **SETTING_CHECKS,
    **INSTALLATION_CHECKS,
    **CHECKS,
    **MESH_CHECKS,
    **FIELD_CHECKS,
    **WAIT_CHECKS,
}
"""The warnings about data come first, because a response has room for only a few."""


@dataclass(frozen=True, slots=True)
class Judgment:
    """Everything that the webhook says about a workload."""

    outcome: Outcome
    """The outcome for its pod template, with the policy's remarks about the channel that it follows."""
    problems: tuple[Problem, ...] = ()
    """The reasons to refuse the workload."""
    warnings: tuple[str, ...] = ()
    hazards: tuple[HazardText, ...] = ()
    """Those of the warnings that refuse it, too."""


def validate_workload(request: WorkloadRequest, context: InjectionContext) -> ReviewResponse:
    """Review a workload. The response never has a patch."""
    outcome = inject(request.pod, context)
    if "deletionTimestamp" in mapping(request.workload.value, "metadata"):
        return _build_response(request, Judgment(Outcome(outcome.reason, [])), context.rules)
    reviewed = ReviewedWorkload(request.workload, context, outcome, _review_previous(request.before, context))
    return _build_response(request, judge_workload(reviewed), context.rules)


def judge_workload(reviewed: ReviewedWorkload) -> Judgment:
    """Return the problems and the warnings of a workload.

    The server and the command line both call this function, so every check of a workload belongs behind it.
    """
    outcome, channel_problems = _check_channel(reviewed)
    outcome = replace(outcome, docs_url=reviewed.context.settings.docs_url)
    problems = (*_new_template_problems(reviewed), *_new_annotation_problems(reviewed), *channel_problems)
    warnings = check_workload(reviewed, ALL_CHECKS)
    if outcome.problems and not problems:
        first = outcome.problems[0]
        more = f" and {len(outcome.problems) - 1} more" if len(outcome.problems) > 1 else ""
        # Values are omitted, because this is logged.
        warnings.insert(0, ApplyWarning.NOT_INJECTABLE.text(problems=f"{first.where}{more}"))
    is_job = reviewed.workload.kind in ("Job", "CronJob")  # JobNeverCompletes says the same as ContainerNeverExits.
    warnings += (t for t in outcome.warnings if not (is_job and kinds_of([t]) == [PodWarning.CONTAINER_NEVER_EXITS]))
    return Judgment(outcome, problems, tuple(warnings), introduced_hazards(reviewed, warnings, ALL_CHECKS))


def hazards_of(workload: KubeObject, before: KubeObject | None, context: InjectionContext) -> tuple[HazardText, ...]:
    """Return the hazards for which the webhook would refuse a manifest that replaces `before`, or is new."""
    context = replace(context, claim_templates=workload.claim_templates)
    outcome = inject(workload.pod, context)
    return judge_workload(ReviewedWorkload(workload, context, outcome, _review_previous(before, context))).hazards


def _review_previous(before: KubeObject | None, context: InjectionContext) -> ReviewedWorkload | None:
    """Inject the previous version of an updated workload, with the rules that apply to that version."""
    if before is None or not isinstance(before.template, dict):
        return None
    previous = replace(context, claim_templates=before.claim_templates, rules=context.rules_before or context.rules)
    return ReviewedWorkload(before, previous, inject(before.pod, previous))


def _new_template_problems(reviewed: ReviewedWorkload) -> tuple[Problem, ...]:
    """Return all problems of the pod template, or () if its previous version already had every one of them."""
    problems, before = reviewed.outcome.problems, reviewed.before
    return () if before and set(problems) <= set(before.outcome.problems) else problems


def _new_annotation_problems(reviewed: ReviewedWorkload) -> tuple[Problem, ...]:
    """Return the problems of the workload's own annotations that its previous version did not have."""
    versions = (reviewed, reviewed.before)
    new, old = (workload_settings(annotations_of(version.workload.value))[1] if version else () for version in versions)
    return tuple(problem for problem in new if problem not in old)


def _check_channel(reviewed: ReviewedWorkload) -> tuple[Outcome, tuple[Problem, ...]]:
    """Check `habitat.sh/follow` against the policy. Return the outcome with its warnings, and the new problems."""
    collector, before = check_follow(reviewed.workload.value, reviewed.context), reviewed.before
    if collector.problems and before:
        earlier_problems = check_follow(before.workload.value, before.context).problems
        if set(collector.problems) <= set(earlier_problems):
            collector.warn(
                PodWarning.CHANNEL_NOT_ALLOWED, key=collector.problems[0].where, rule=collector.problems[0].rule
            )
            collector.problems.clear()
    return with_notes(reviewed.outcome, collector), tuple(collector.problems)


def _build_response(request: WorkloadRequest, judgment: Judgment, rules: Rules) -> ReviewResponse:
    outcome, problems, hazards = judgment.outcome, judgment.problems, judgment.hazards
    admitted = tuple(text for text in judgment.warnings if text not in hazards)
    warnings = cap_warnings(admitted)
    response: dict[str, Any] = {"uid": request.uid, "allowed": not (problems or hazards)}
    if problems or hazards:
        response["status"] = _denial(request, judgment)
    owner = f"{request.workload.kind}/{request.name}"
    workload = f"{request.namespace}/{owner}"
    if warnings:
        response["warnings"] = cap_warnings(name_workload(admitted, outcome, workload))
    response["auditAnnotations"] = {"reason": outcome.reason.code} | policy_audit_annotations(rules, outcome, workload)
    decision = build_decision(request, outcome, warnings, rules)._replace(
        owner=owner,
        operation=request.workload_operation,
        decision="allow" if response["allowed"] else "deny",
        ops=0,
        problems=(*(p.where for p in problems), *(hazard.kind.code for hazard in hazards)),
        warning_codes=tuple(kind.code for kind in kinds_of(judgment.warnings)),
    )
    return ReviewResponse(200, encode_response(response), decision)


def _denial(request: WorkloadRequest, judgment: Judgment) -> dict[str, Any]:
    outcome, problems, kind = judgment.outcome, judgment.problems, request.workload.kind
    template_path = ".".join(map(str, request.workload.template_path or ()))
    causes = [
        (p.field if p.where in WORKLOAD_OPTIONS else f"{template_path}.{p.field}", outcome.explained(p))
        for p in problems
    ]
    causes += (
        (template_path, f"{with_code(each.with_cure)} See {outcome.docs_url}/{reference_link(each.kind)}")
        for each in judgment.hazards
    )
    summary = f"pods of this {kind} cannot run under the Habitat Supervisor"
    if judgment.hazards:
        summary = f"this {kind} is not safe to apply"
    elif all(p.where in WORKLOAD_OPTIONS for p in problems):
        summary = f"this {kind} cannot follow a Builder channel"
    lines = [f"{summary}, {pluralize(len(causes), 'problem')}:", *(f"- {field}: {text}" for field, text in causes)]
    return denial_status(kind, request.name, "\n".join(lines), causes)
