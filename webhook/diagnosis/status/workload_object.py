"""Reduce a workload of the API server to the fields that a report needs."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.names.keys import FOLLOWED, PREFIX
from webhook.common.objects.owners import Workload
from webhook.common.objects.raw import annotations_of, mapping, objects, string
from webhook.common.objects.rollout import RolloutStage, parse_rollout
from webhook.controller.detection.slipped_through import requests_injection
from webhook.diagnosis.channels import FollowerStatus
from webhook.diagnosis.status.report import RolloutState
from webhook.diagnosis.status.update_strategy import UpdateStrategy
from webhook.inject.annotations.context import InjectionContext

_COUNTS = ("desiredNumberScheduled", "numberReady", "updatedNumberScheduled")


@dataclass(frozen=True, slots=True)
class WorkloadObject:
    """What is kept of a Deployment, a StatefulSet, or a DaemonSet."""

    workload: Workload
    desired: int
    ready: int
    rollout: RolloutState
    service: str | None
    """The package or the service that its template names, or None unless the template asks for injection."""
    strategy: UpdateStrategy
    follower: FollowerStatus | None

    @classmethod
    def read(cls, kind: str, raw: Mapping[str, Any]) -> WorkloadObject:
        metadata, spec, status = (mapping(raw, part) for part in ("metadata", "spec", "status"))
        workload = Workload(string(metadata, "namespace"), "apps", kind, string(metadata, "name"))
        desired, ready, updated = (status.get(name, 0) for name in _COUNTS)
        if kind != "DaemonSet":
            desired, ready, updated = (
                spec.get("replicas", 1),
                *(status.get(f"{n}Replicas", 0) for n in ("ready", "updated")),
            )
        template = mapping(spec, "template")
        annotations, context = annotations_of(template), InjectionContext(workload.namespace, namespace_labels=None)
        service = string(annotations, PREFIX + "package") or string(annotations, PREFIX + "service")
        return cls(
            workload,
            desired,
            ready,
            _rollout_state(kind, raw, has_old_pods=updated < desired),
            service if requests_injection(template, context) and not metadata.get("deletionTimestamp") else None,
            UpdateStrategy.read(raw),
            FollowerStatus.read(kind, raw) if FOLLOWED in mapping(metadata, "labels") else None,
        )


def _rollout_state(kind: str, raw: Mapping[str, Any], *, has_old_pods: bool) -> RolloutState:
    spec, reasons = mapping(raw, "spec"), [each.get("reason") for each in objects(mapping(raw, "status"), "conditions")]
    if spec.get("paused"):
        return RolloutState.PAUSED
    if has_old_pods and mapping(spec, "updateStrategy").get("type") == "OnDelete":
        return RolloutState.ON_DELETE
    if parse_rollout(kind, raw).stage is RolloutStage.COMPLETE:
        return RolloutState.COMPLETE
    return RolloutState.STUCK if "ProgressDeadlineExceeded" in reasons else RolloutState.IN_PROGRESS
