"""Decide whether the rollout of a StatefulSet may delete a member of a leader group now.

With `podManagementPolicy: Parallel`, Kubernetes does not replace one pod at a time. From 1.37, it deletes all outdated
pods that are not available, and a handover can make all members unavailable for some seconds. Earlier releases delete
the next pod even while a lower ordinal is being replaced (testbed/admission.md#statefulset-rollouts).

A refusal should end with a change of a pod, because only that wakes the StatefulSet controller promptly: its own
retries back off to 1,000 seconds. The functions of this module do no I/O.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from webhook.common.objects.raw import mapping, objects, string

STATEFUL_SET_CONTROLLER = "system:serviceaccount:kube-system:statefulset-controller"

BROKEN_SECONDS = 300
"""A pod that has not been Ready for this long is broken, and is not just restarting its service after a handover."""

OUTAGE_SECONDS = 30
"""A group that had no Ready pod for this long before a replacement began is down, and is not just failing over."""

MAX_MIN_READY_SECONDS = 10
"""The longest part of `minReadySeconds` that is enforced, because a worker of the controller sleeps meanwhile."""

_IMAGE_ERRORS = frozenset({"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName"})


@dataclass(frozen=True, slots=True)
class Member:
    """A pod of a StatefulSet. Times are in seconds since the epoch."""

    revision: str
    phase: str
    ready: bool
    never_ready: bool
    ready_changed_at: float
    created_at: float
    deletion_deadline: float | None
    """The end of its grace period, if it is terminating."""
    grace_seconds: int
    lacks_image: bool

    @classmethod
    def from_object(cls, pod: Mapping[str, Any]) -> Member:
        """Read a pod as the API server returns it."""
        metadata, status = pod["metadata"], mapping(pod, "status")
        ready = next((condition for condition in objects(status, "conditions") if condition["type"] == "Ready"), {})
        containers = objects(status, "initContainerStatuses") + objects(status, "containerStatuses")
        reasons = {string(mapping(mapping(container, "state"), "waiting"), "reason") for container in containers}
        deadline = metadata.get("deletionTimestamp")
        ready_changed_at = _seconds(ready.get("lastTransitionTime") or metadata["creationTimestamp"])
        started_at = _seconds(status.get("startTime") or metadata["creationTimestamp"])
        return cls(
            revision=string(mapping(metadata, "labels"), "controller-revision-hash"),
            phase=string(status, "phase"),
            ready=ready.get("status") == "True" and not deadline,
            never_ready=ready.get("status") != "True" and ready_changed_at <= started_at,
            ready_changed_at=ready_changed_at,
            created_at=_seconds(metadata["creationTimestamp"]),
            deletion_deadline=_seconds(deadline) if deadline else None,
            grace_seconds=pod["spec"]["terminationGracePeriodSeconds"],
            lacks_image=bool(reasons & _IMAGE_ERRORS),
        )


@dataclass(frozen=True, slots=True)
class Rollout:
    """The fields of a StatefulSet that govern its rolling update."""

    name: str
    strategy: str
    ordinals: range
    updated_ordinals: range
    """The ordinals that a rolling update replaces. It is empty for another strategy."""
    max_unavailable: int
    min_ready_seconds: int
    current_revision: str
    """The revision of the last rollout that completed."""
    update_revision: str
    observed: bool
    """Whether the status describes the latest spec. The controller writes it only after its first deletions."""

    @classmethod
    def from_object(cls, stateful_set: Mapping[str, Any]) -> Rollout:
        """Read a StatefulSet as the API server returns it."""
        metadata, spec, status = stateful_set["metadata"], stateful_set["spec"], mapping(stateful_set, "status")
        start, strategy = mapping(spec, "ordinals").get("start", 0), spec["updateStrategy"]
        ordinals, settings = range(start, start + spec["replicas"]), mapping(strategy, "rollingUpdate")
        limit = settings.get("maxUnavailable", 1)
        if isinstance(limit, str):
            limit = int(limit.removesuffix("%")) * len(ordinals) // 100
        is_rolling = strategy["type"] == "RollingUpdate"
        return cls(
            name=metadata["name"],
            strategy=strategy["type"],
            ordinals=ordinals,
            updated_ordinals=ordinals[settings.get("partition", 0) :] if is_rolling else range(0),
            max_unavailable=max(1, limit),
            min_ready_seconds=min(spec.get("minReadySeconds", 0), MAX_MIN_READY_SECONDS),
            current_revision=string(status, "currentRevision"),
            update_revision=string(status, "updateRevision"),
            observed=status.get("observedGeneration") == metadata["generation"],
        )

    def pod_name(self, ordinal: int) -> str:
        return f"{self.name}-{ordinal}"


@dataclass(frozen=True, slots=True)
class Delay:
    """Why a pod must not be deleted yet."""

    message: str
    ends_silently: bool = False
    """Whether time alone ends the delay, so that no change of a pod will wake the controller."""


def delay_deletion(rollout: Rollout, members: Mapping[int, Member], ordinal: int, now: float) -> Delay | None:
    """Return why the StatefulSet controller must not delete a pod yet, or None if it may.

    `members` has the pods that exist, by ordinal.
    """
    target = members.get(ordinal)
    if target is None or target.deletion_deadline or target.phase in ("Succeeded", "Failed"):
        return None
    if ordinal not in rollout.ordinals or rollout.strategy not in ("RollingUpdate", "OnDelete"):
        return None
    if ordinal not in rollout.updated_ordinals:
        return Delay(f"the rollout is paused by spec.updateStrategy, so {rollout.pod_name(ordinal)} stays")
    if _may_be_stale(rollout, target):
        return Delay(f"the StatefulSet has changed; its controller retries if {rollout.pod_name(ordinal)} is outdated")
    return _await_replacements(rollout, members, ordinal, now) if target.phase == "Running" else None


def _may_be_stale(rollout: Rollout, target: Member) -> bool:
    """Return whether the controller may have chosen a pod before the latest change, such as an undo.

    Its client repeats a delayed request without reading the StatefulSet again. A refusal ends those attempts, and the
    controller decides again at once.
    """
    if rollout.observed:
        return target.revision == rollout.update_revision
    # If the pod is up to date according to the stale status, only a newer template can have caused the request.
    return target.revision != rollout.update_revision


def _await_replacements(rollout: Rollout, members: Mapping[int, Member], ordinal: int, now: float) -> Delay | None:
    """Return the delay of an outdated, running pod while too many other pods are being replaced."""
    target = members[ordinal]
    others = {other: members.get(other) for other in reversed(rollout.updated_ordinals) if other != ordinal}
    replaced = {other: pod for other, pod in others.items() if _is_replaced(pod, target, rollout)}
    pending = {other: pod for other, pod in replaced.items() if pod is None or not pod.ready}
    recent = [
        other
        for other, pod in replaced.items()
        if pod and pod.ready and now < pod.ready_changed_at + rollout.min_ready_seconds
    ]
    if len(pending) + len(recent) < rollout.max_unavailable:
        return None
    if _needs_repair(rollout, target, members, list(pending.values()), now):
        return None
    if len(pending) < rollout.max_unavailable:
        goal = f"stay Ready for {rollout.min_ready_seconds} s"
        # `_may_be_stale` recognizes a repeated request only if the status was written before it.
        return Delay(_message(rollout, recent[0], goal), ends_silently=rollout.observed)
    other, pod = next(iter(pending.items()))
    goal = "be created" if pod is None else "terminate" if pod.deletion_deadline else "become Ready"
    return Delay(_message(rollout, other, goal))


def _is_replaced(pod: Member | None, target: Member, rollout: Rollout) -> bool:
    """Return whether the replacement of a pod has begun. An outdated pod never counts, because it may be the next."""
    if pod is None or pod.deletion_deadline:
        return True
    if pod.created_at < target.created_at and target.revision != rollout.current_revision:
        return False  # The target belongs to an abandoned rollout, which never reached this pod.
    # The target is certainly outdated. If this guess causes a refusal, the controller writes its status and retries.
    return pod.revision == rollout.update_revision if rollout.observed else pod.revision != target.revision


def _needs_repair(
    rollout: Rollout, target: Member, members: Mapping[int, Member], pending: list[Member | None], now: float
) -> bool:
    """Return whether a pod is down for another reason than the pending replacements, so that its own may repair it."""
    if target.ready or any(pod and pod.lacks_image and not pod.deletion_deadline for pod in pending):
        return False
    if target.never_ready or now - target.ready_changed_at >= BROKEN_SECONDS:
        return True
    if any(pod.ready for pod in members.values()):
        return False
    if not rollout.observed:  # The template has just changed, so this rollout has not caused the outage.
        return now - target.ready_changed_at >= OUTAGE_SECONDS
    # An old pod ends, and its successor is created, at most one grace period after its deletion.
    ends = [now if pod is None else pod.deletion_deadline or pod.created_at for pod in pending]
    return min(ends) - target.grace_seconds - target.ready_changed_at >= OUTAGE_SECONDS


def _message(rollout: Rollout, ordinal: int, goal: str) -> str:
    pods = "one pod" if rollout.max_unavailable == 1 else f"{rollout.max_unavailable} pods"
    return (
        f"the rollout of a leader group replaces {pods} at a time, and waits for {rollout.pod_name(ordinal)} to {goal}"
    )


def _seconds(timestamp: str) -> float:
    return datetime.fromisoformat(timestamp).timestamp()
