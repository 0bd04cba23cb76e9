"""Say about a manifest what the webhook and `status` would say once it is applied, for `inject` and `explain`."""

from collections.abc import Collection

from webhook.admission.warnings import ReviewedWorkload
from webhook.admission.workloads import judge_workload
from webhook.common.findings.file_warnings import FileWarning
from webhook.common.findings.warning import WarningText
from webhook.common.objects.raw import mapping
from webhook.diagnosis.related_objects import RelatedObjects
from webhook.inject.annotations.problems import Problem

REFUSED_IF_NEW = "The webhook refuses the workload, unless it runs like this already."


def warnings_at_apply(
    reviewed: ReviewedWorkload, reported: Collection[Problem], related: RelatedObjects | None = None
) -> tuple[str, ...]:
    """Return what `kubectl apply` would warn about a new workload or pod, and then what `status` would report.

    The exit status of a command depends only on the problems that it has `reported` itself. Any other reason to refuse
    the workload becomes a warning.
    """
    findings = related.findings(reviewed) if related else ()
    of_status = (
        WarningText.of(found.kind, f"{found.kind.code}: {found.message}. {found.advice}") for found in findings
    )
    shared = related.shared_leader_warnings(reviewed) if related else ()
    return (*_admission_warnings(reviewed, reported), *shared, *of_status)


def _admission_warnings(reviewed: ReviewedWorkload, reported: Collection[Problem]) -> tuple[str, ...]:
    if not reviewed.workload.template_path:  # The API server sends a Pod only to /mutate.
        return reviewed.outcome.warnings
    judgment = judge_workload(reviewed)
    refusals = (
        FileWarning.REFUSED_AT_APPLY.text(field=problem.where, problem=judgment.outcome.explained(problem))
        for problem in judgment.problems
        if problem not in reported
    )
    is_new = not mapping(reviewed.workload.value, "metadata").get("uid")  # Only objects from a cluster have one.
    hazards = judgment.hazards if is_new else ()
    # A file does not show whether its workload runs already, so a hazard fails only `--strict`.
    refusing: dict[str, str] = {
        each: WarningText.of(each.kind, f"{each.with_cure} {REFUSED_IF_NEW}") for each in hazards
    }
    return (*refusals, *(refusing.get(text, text) for text in judgment.warnings))
