"""Restart workloads as `kubectl rollout restart` does, and recognize those that would not get new pods from it.

An obstacle is a clause for the user that says why a restart does not help and what to do instead. It is empty if there
is no obstacle.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from webhook.admission.protection import read_injected
from webhook.common.findings.links import DOCS_URL, MOVE_TO_VOLUME
from webhook.common.kube.client import Client
from webhook.common.objects.owners import Workload
from webhook.common.objects.raw import mapping
from webhook.diagnosis.explain.resources import BY_KIND, POD
from webhook.diagnosis.formatting import format_timestamp
from webhook.diagnosis.old_pods import BYPASS_ADVICE, MAY_BYPASS_VOLUME
from webhook.rings.core.pod_parser import pod_owner

RESTARTED_AT = "kubectl.kubernetes.io/restartedAt"

_FIELD_MANAGER = "habitat-webhook-doctor"
_BREAKS_ON_NEW_LEADER = "its package does not survive a change of leader: back up the data before you restart it"
_LOSES_DATA = (
    "its data is on no volume, so a restart deletes it. If it is a cache, or keeps its data elsewhere, run kubectl "
    f"rollout restart. Otherwise, first follow {MOVE_TO_VOLUME}"
)
_WOULD_MOVE = (
    "its new pods would be in another group, without its data: undo the change of the default or the policy, or follow "
    f"{DOCS_URL}/rings.md#move-a-group-to-another-ring"
)


def _obstacle_of_kind(workload: Workload) -> str:
    """Return the obstacle to restarting any workload of this kind."""
    if workload.is_restartable:
        return ""
    if workload.kind == POD.kind:
        return "it has no controller: delete it, and create it again"
    if workload.is_argo_rollout:
        return f"only Argo can replace its pods: {workload.restart_advice}"
    return f"a {workload.kind} cannot be restarted; its next pods will be up to date"


def replacement_advice(workload: Workload, default: str) -> str:
    """Return how to replace the pods of a workload. `default` is the advice for kinds that can be restarted."""
    if workload.kind == POD.kind:
        return "Delete the pod, and create it again: it has no controller that replaces it."
    return _as_sentence(_obstacle_of_kind(workload)) or default


@dataclass(slots=True)
class RestartTarget:
    """A workload that has outdated pods."""

    workload: Workload
    has_errors: bool = False
    """Whether one of the findings about its pods is an error. Otherwise they are all notes."""

    breaks_on_new_leader: bool = False
    """Whether its pods run a plan that is known to fail when the leader changes, as it does in a restart."""

    may_bypass_volume: bool = False
    """Whether one of its pods may have written past a persistent volume."""

    would_move: bool = False
    """Whether its pods have data, and their replacements would get another ring, key, group, or topology."""

    loses_data: bool = False
    """Whether one of its pods has the only copy of data that should outlive it."""

    spec_obstacle: str | None = None
    """The obstacle that was found when the workload's own object was examined, or None if it was not read."""

    @property
    def obstacle(self) -> str:
        """The obstacle to restarting this workload. A workload that could not be read is not restarted."""
        if self.may_bypass_volume:
            return MAY_BYPASS_VOLUME
        if self.would_move:
            return _WOULD_MOVE
        if obstacle := _obstacle_of_kind(self.workload):
            return obstacle
        if self.breaks_on_new_leader:
            return _BREAKS_ON_NEW_LEADER
        if self.loses_data:
            return _LOSES_DATA
        if self.spec_obstacle is None:
            return "you lack permission to read it, so it is unknown whether it would get new pods"
        return self.spec_obstacle

    def advice(self, default: str) -> str:
        """Return how to replace the pods. `default` is the advice when no obstacle is known."""
        if self.may_bypass_volume:
            return BYPASS_ADVICE
        if self.would_move:
            return _WOULD_MOVE[0].upper() + _WOULD_MOVE[1:]
        if self.loses_data:
            return _LOSES_DATA[0].upper() + _LOSES_DATA[1:]
        obstacle = _BREAKS_ON_NEW_LEADER if self.breaks_on_new_leader else self.spec_obstacle
        return replacement_advice(self.workload, _as_sentence(obstacle or "") or default)


def _as_sentence(obstacle: str) -> str:
    return f"{obstacle[0].upper()}{obstacle[1:]}." if obstacle else ""


def loses_data(pod: Mapping[str, Any]) -> bool:
    """Return whether the data of a pod, as the API server sends it, would end with it."""
    injected = read_injected(pod)
    return injected is not None and injected.protection.data.is_lost_with_pod


def restart_obstacle(workload: Mapping[str, Any]) -> str:
    """Return why a restart would not replace the pods of this workload now, or "" if it would."""
    metadata, spec, status = (mapping(workload, part) for part in ("metadata", "spec", "status"))
    strategy, owner = mapping(spec, "updateStrategy"), pod_owner(metadata)
    if owner.kind != POD.kind:  # pod_owner returns this kind for an object without a controller
        return f"{owner.kind}/{owner.name} manages it and may undo a restart: restart it there"
    if spec.get("paused"):
        return "it is paused: it gets new pods when you resume it"
    if strategy.get("type") == "OnDelete":
        return "its update strategy is OnDelete: it gets new pods when you delete the old ones"
    if mapping(strategy, "rollingUpdate").get("partition"):
        return "the partition in its update strategy keeps old pods: it gets new ones when you lower it"
    replicas = status.get("replicas", status.get("currentNumberScheduled", 0))
    if status.get("updatedReplicas", status.get("updatedNumberScheduled", 0)) < replicas:
        return "a rollout is in progress: wait until it has replaced the old pods"
    return ""


def restart(client: Client, workload: Workload) -> None:
    """Restart a workload by annotating its pod template. Raises ApiError."""
    annotations = {RESTARTED_AT: format_timestamp(datetime.now(UTC))}
    patch = {"spec": {"template": {"metadata": {"annotations": annotations}}}}
    path = BY_KIND[workload.group, workload.kind].path(workload.namespace, workload.name)
    client.patch(path, patch, manager=_FIELD_MANAGER)
