"""Determine the stage of a rollout, as `kubectl rollout status` does (pkg/polymorphichelpers/rollout_status.go)."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any
from zlib import crc32

import orjson

from webhook.common.objects.raw import mapping, sequence


class RolloutStage(Enum):
    """The stage of a rollout. STALLED means that the controller has seen no progress for too long."""

    RUNNING = "running"
    COMPLETE = "complete"
    STALLED = "stalled"


@dataclass(frozen=True, slots=True)
class Rollout:
    """The rollout of the current pod template.

    Kubernetes reports stalled rollouts only for Deployments. Even there, the condition of one rollout stays until the
    next one makes progress, and a rollback to an old ReplicaSet is never reported. So the controller compares pod
    counts itself.
    """

    stage: RolloutStage
    counts: tuple[int, ...] = ()
    """Pod counts, at least one of which rises whenever the rollout makes progress."""

    deadline: float | None = None
    """The seconds without progress after which the rollout has failed, or None for the controller's default."""

    template: int = 0
    """A checksum of the pod template."""

    def is_unchanged_since(self, previous: Rollout) -> bool:
        """Return whether this is the same rollout as `previous`, and has made no progress since.

        The Deployment controller uses the same rules (DeploymentProgressing in
        pkg/controller/deployment/util/deployment_util.go).
        """
        has_progressed = any(now > then for now, then in zip(self.counts, previous.counts, strict=True))
        return self.template == previous.template and not has_progressed


def parse_rollout(kind: str, raw: Mapping[str, Any], *, trust_conditions: bool = True) -> Rollout:
    """Return the rollout of a Deployment, StatefulSet or DaemonSet.

    Set `trust_conditions` to False if the conditions in the status may still describe the previous rollout.
    """
    spec, status = mapping(raw, "spec"), mapping(raw, "status")
    if not trust_conditions:
        status = {**status, "conditions": []}
    template = crc32(orjson.dumps(spec.get("template")))
    result = replace(_PARSERS[kind](spec, status), template=template)
    observed = status.get("observedGeneration", 0) >= mapping(raw, "metadata").get("generation", 0)
    return result if observed else replace(result, stage=RolloutStage.RUNNING)


def _deployment_rollout(spec: Mapping[str, Any], status: Mapping[str, Any]) -> Rollout:
    replicas, updated, ready, available = _status_counts(
        status, "replicas", "updatedReplicas", "readyReplicas", "availableReplicas"
    )
    # A complete rollout stays complete if pods fail later, so that another release can repair them.
    conditions = [
        condition.get("reason") for condition in sequence(status, "conditions") if isinstance(condition, dict)
    ]
    done = updated >= spec.get("replicas", 1) and updated == replicas
    done = done and (available >= updated or "NewReplicaSetAvailable" in conditions)
    counts = (updated, updated - replicas, ready, available)
    return Rollout(_stage(spec, done=done), counts, spec.get("progressDeadlineSeconds"))


def _stateful_set_rollout(spec: Mapping[str, Any], status: Mapping[str, Any]) -> Rollout:
    strategy, desired = mapping(spec, "updateStrategy"), spec.get("replicas", 1)
    old, updated, ready, available = _status_counts(
        status, "currentReplicas", "updatedReplicas", "readyReplicas", "availableReplicas"
    )
    to_update = desired - mapping(strategy, "rollingUpdate").get("partition", 0)
    done = status.get("currentRevision") == status.get("updateRevision") or (ready >= desired and updated >= to_update)
    return Rollout(_stage(spec, done=done), (updated, -old, ready, available))


def _daemon_set_rollout(spec: Mapping[str, Any], status: Mapping[str, Any]) -> Rollout:
    desired, updated, ready, available = _status_counts(
        status, "desiredNumberScheduled", "updatedNumberScheduled", "numberReady", "numberAvailable"
    )
    done = min(updated, available) >= desired
    return Rollout(_stage(spec, done=done), (updated, ready, available))


def _stage(spec: Mapping[str, Any], *, done: bool) -> RolloutStage:
    """Return the stage. With the OnDelete strategy, pods change only when a user deletes them, so it is complete."""
    on_delete = mapping(spec, "updateStrategy").get("type") == "OnDelete"
    return RolloutStage.COMPLETE if done or on_delete else RolloutStage.RUNNING


def _status_counts(status: Mapping[str, Any], *names: str) -> tuple[int, ...]:
    return tuple(status.get(name, 0) for name in names)


_PARSERS = {"Deployment": _deployment_rollout, "StatefulSet": _stateful_set_rollout, "DaemonSet": _daemon_set_rollout}
KINDS = tuple(_PARSERS)
"""The kinds of workloads that have rollouts."""
