"""Find out how far a rollout is, like `kubectl rollout status` (kubectl, pkg/polymorphichelpers/rollout_status.go)."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any
from zlib import crc32

import orjson

from webhook.objects.raw import mapping, sequence


class Stage(Enum):
    """How far a rollout is. STALLED: it makes no progress, as far as the controller has seen."""

    RUNNING = "running"
    COMPLETE = "complete"
    STALLED = "stalled"


@dataclass(frozen=True, slots=True)
class Rollout:
    """The rollout of the current pod template.

    Kubernetes reports stalled rollouts only for Deployments. Even there, the report of one rollout stays until the next
    makes progress, and a rollout back to an old ReplicaSet is never reported. So the controller compares these numbers.

    counts: numbers of pods, of which one rises whenever the rollout makes progress.
    deadline: the seconds without progress after which the rollout has failed, None for the controller's default.
    template: a checksum of the pod template.
    """

    stage: Stage
    counts: tuple[int, ...] = ()
    deadline: float | None = None
    template: int = 0

    def continues(self, before: Rollout) -> bool:
        """Return whether this is the same rollout as before, without progress.

        The same rules as in the controller of Deployments (DeploymentProgressing in
        pkg/controller/deployment/util/deployment_util.go).
        """
        rises = any(now > then for now, then in zip(self.counts, before.counts, strict=True))
        return self.template == before.template and not rises


def rollout(kind: str, raw: Mapping[str, Any], *, reported: bool = True) -> Rollout:
    """Return the rollout of a Deployment, StatefulSet or DaemonSet.

    reported: False if Kubernetes may still report the rollout before it.
    """
    spec, status = mapping(raw, "spec"), mapping(raw, "status")
    if not reported:
        status = {**status, "conditions": []}
    template = crc32(orjson.dumps(spec.get("template")))
    made = replace(_READERS[kind](spec, status), template=template)
    observed = status.get("observedGeneration", 0) >= mapping(raw, "metadata").get("generation", 0)
    return made if observed else replace(made, stage=Stage.RUNNING)


def _deployment(spec: Mapping[str, Any], status: Mapping[str, Any]) -> Rollout:
    replicas, updated, ready, available = _numbers(
        status, "replicas", "updatedReplicas", "readyReplicas", "availableReplicas"
    )
    # A complete rollout stays complete if pods fail later, so that another release can repair them.
    conditions = [c.get("reason") for c in sequence(status, "conditions") if isinstance(c, dict)]
    done = updated >= spec.get("replicas", 1) and updated == replicas
    done = done and (available >= updated or "NewReplicaSetAvailable" in conditions)
    counts = (updated, updated - replicas, ready, available)
    return Rollout(_stage(spec, done=done), counts, spec.get("progressDeadlineSeconds"))


def _stateful_set(spec: Mapping[str, Any], status: Mapping[str, Any]) -> Rollout:
    strategy, wanted = mapping(spec, "updateStrategy"), spec.get("replicas", 1)
    old, updated, ready, available = _numbers(
        status, "currentReplicas", "updatedReplicas", "readyReplicas", "availableReplicas"
    )
    to_update = wanted - mapping(strategy, "rollingUpdate").get("partition", 0)
    done = status.get("currentRevision") == status.get("updateRevision") or (ready >= wanted and updated >= to_update)
    return Rollout(_stage(spec, done=done), (updated, -old, ready, available))


def _daemon_set(spec: Mapping[str, Any], status: Mapping[str, Any]) -> Rollout:
    wanted, updated, ready, available = _numbers(
        status, "desiredNumberScheduled", "updatedNumberScheduled", "numberReady", "numberAvailable"
    )
    done = min(updated, available) >= wanted
    return Rollout(_stage(spec, done=done), (updated, ready, available))


def _stage(spec: Mapping[str, Any], *, done: bool) -> Stage:
    """Count a rollout as complete also if pods only change when the user deletes them."""
    return Stage.COMPLETE if done or mapping(spec, "updateStrategy").get("type") == "OnDelete" else Stage.RUNNING


def _numbers(status: Mapping[str, Any], *names: str) -> tuple[int, ...]:
    return tuple(status.get(name, 0) for name in names)


_READERS = {"Deployment": _deployment, "StatefulSet": _stateful_set, "DaemonSet": _daemon_set}
KINDS = tuple(_READERS)
"""The kinds of workloads that have rollouts."""
