"""Decide which hazards refuse a workload: those that are certain, and that the request introduces.

Pods are never refused for a hazard, and neither is a workload that has it already. So whatever runs can still be
released, scaled, repaired, and restored.
"""

import copy
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from webhook.admission.warnings import Detector, ReviewedWorkload, check_workload
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.hazards import HazardText
from webhook.common.names.keys import RESTORE_LABEL
from webhook.common.objects.raw import containers_of, controller_of, mapping
from webhook.inject.engine import inject
from webhook.inject.reasons import Reason


def introduced_hazards(
    reviewed: ReviewedWorkload, warnings: Iterable[str], checks: Mapping[ApplyWarning, Detector]
) -> tuple[HazardText, ...]:
    """Return those of a workload's warnings that refuse it. `checks` are the ones that have found them."""
    hazards = _certain(warnings)
    if not hazards or _may_run_like_this(reviewed):
        return ()
    versions = _earlier_versions(reviewed, reviewed.before) if reviewed.before else ()
    earlier = {hazard.kind for version in versions for hazard in _certain(check_workload(version, checks))}
    return tuple(hazard for hazard in hazards if hazard.kind not in earlier)


def _certain(warnings: Iterable[str]) -> list[HazardText]:
    return [text for text in warnings if isinstance(text, HazardText)]


def _may_run_like_this(reviewed: ReviewedWorkload) -> bool:
    """Return whether the request may restore, undo, or repair something, or is a controller's copy for a release."""
    if before := reviewed.before:
        return before.is_rolling_out or bool(before.outcome.problems) or before.outcome.reason is Reason.OPTED_OUT
    value = reviewed.workload.value
    return RESTORE_LABEL in mapping(mapping(value, "metadata"), "labels") or bool(controller_of(value))


def _earlier_versions(reviewed: ReviewedWorkload, before: ReviewedWorkload) -> Iterator[ReviewedWorkload]:
    """Yield the previous version as it would run again, with its own image and with the new one.

    One that was scaled to 0 gets the new replicas. The name of an image can show a plan that has run all along.
    """
    for image in (before.container.get("image"), reviewed.container.get("image")):
        workload = replace(before.workload, value=copy.deepcopy(before.workload.value))
        if before.replicas == 0:
            workload.value["spec"]["replicas"] = reviewed.replicas
        for container in containers_of(workload.template):
            if container.get("name") == before.outcome.container:
                container["image"] = image
        version = ReviewedWorkload(workload, before.context, inject(workload.pod, before.context))
        yield replace(version, before=version)
