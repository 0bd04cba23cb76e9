"""Decide which hazards refuse a workload: those that are certain, and that the request introduces.

Pods are never refused for a hazard, and neither is a workload that has it already. So whatever runs can still be
released, scaled, repaired, and restored.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from webhook.admission.warnings import Detector, ReviewedWorkload, check_workload
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.hazards import HazardText
from webhook.common.findings.warning import kinds_of
from webhook.common.names.keys import RESTORE_LABEL
from webhook.common.objects.raw import controller_of, mapping


def introduced_hazards(
    reviewed: ReviewedWorkload, warnings: Iterable[str], checks: Mapping[ApplyWarning, Detector]
) -> tuple[HazardText, ...]:
    """Return those of a workload's warnings that refuse it. `checks` are the ones that have found them."""
    hazards = [text for text in warnings if isinstance(text, HazardText)]
    if not hazards or _may_run_like_this(reviewed):
        return ()
    earlier = kinds_of(check_workload(_previous_at_work(reviewed, reviewed.before), checks)) if reviewed.before else ()
    return tuple(hazard for hazard in hazards if hazard.kind not in earlier)


def _may_run_like_this(reviewed: ReviewedWorkload) -> bool:
    """Return whether the request may restore, undo, or repair something, or is a controller's copy for a release."""
    if before := reviewed.before:
        return before.is_rolling_out or bool(before.outcome.problems)
    value = reviewed.workload.value
    return RESTORE_LABEL in mapping(mapping(value, "metadata"), "labels") or bool(controller_of(value))


def _previous_at_work(reviewed: ReviewedWorkload, before: ReviewedWorkload) -> ReviewedWorkload:
    """Return the previous version. One that was scaled to 0 gets the new replicas, so that it can return."""
    if before.replicas != 0:
        return before
    value = {**before.workload.value, "spec": {**before.spec, "replicas": reviewed.replicas}}
    return replace(before, workload=replace(before.workload, value=value))
