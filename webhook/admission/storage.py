"""Find where the pods of a workload keep their data, and warn about workloads that endanger it there."""

import posixpath
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.admission.warnings import Detector, ReviewedWorkload, max_unavailable
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.objects.owners import KINDS_WITH_REPLICA_SETS
from webhook.common.objects.raw import mapping, sequence, string
from webhook.common.objects.volumes import mount_containing

CLAIM, CLAIM_TEMPLATE = "persistentVolumeClaim", "volumeClaimTemplate"

_ACCESS_FIELDS = ("readOnly", "type")
"""The fields of a volume's source that do not say which storage it is."""


@dataclass(frozen=True, slots=True)
class DataLocation:
    """The persistent storage behind a data folder. Pods with equal locations find the same files there."""

    kind: str
    """The name of the volume's source, such as CLAIM or "hostPath", or else CLAIM_TEMPLATE."""
    source: Mapping[str, Any]
    path: str
    """The data folder within the volume."""


def data_location(reviewed: ReviewedWorkload) -> DataLocation | None:
    """Return where the data folder is stored, or None if it does not outlive the pod."""
    protection = reviewed.protection
    if protection is None or not protection.data.is_persistent:
        return None
    return location_of(reviewed, protection.data.folder)


def location_of(reviewed: ReviewedWorkload, folder: str) -> DataLocation:
    """Return where a folder that outlives the pod is stored."""
    mount = mount_containing(reviewed.injected_container, folder)
    below_mount = posixpath.relpath(folder, "/" + string(mount, "mountPath"))
    path = posixpath.normpath(posixpath.join(string(mount, "subPath") or string(mount, "subPathExpr"), below_mount))
    name = string(mount, "name")
    if name in reviewed.context.claim_templates:  # The names of its claims end in the ordinals of the pods.
        return DataLocation(CLAIM_TEMPLATE, {"name": name, "start": first_ordinal(reviewed)}, path)
    volumes = sequence(mapping(reviewed.injected, "spec"), "volumes")
    volume: Mapping[str, Any] = next((volume for volume in volumes if volume.get("name") == name), {})
    kind = next((key for key in volume if isinstance(volume[key], dict)), "")
    return DataLocation(kind, {k: v for k, v in mapping(volume, kind).items() if k not in _ACCESS_FIELDS}, path)


def first_ordinal(reviewed: ReviewedWorkload) -> Any:
    """Return the number of a StatefulSet's first pod."""
    return mapping(reviewed.spec, "ordinals").get("start") or 0


def recreates_pods(reviewed: ReviewedWorkload) -> bool:
    """Return whether all old pods stop before a new one starts."""
    field = "strategy" if reviewed.workload.kind == "Deployment" else "updateStrategy"
    return mapping(reviewed.spec, field).get("type") == "Recreate"


def deletes_data_when_scaled(reviewed: ReviewedWorkload) -> bool:
    """Return whether the data is on claims that Kubernetes deletes with the pods that a scale-down removes."""
    if mapping(reviewed.spec, "persistentVolumeClaimRetentionPolicy").get("whenScaled") != "Delete":
        return False
    location = data_location(reviewed)
    return location is not None and location.kind == CLAIM_TEMPLATE


def _check_shared_claim(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find pods that use one claim at the same time.

    `maxSurge: 0` does not prevent that, because a Deployment does not wait for terminating pods (kubernetes.io,
    "Deployments", the note on availableReplicas in "Rollover").
    """
    overlaps = reviewed.workload.kind in KINDS_WITH_REPLICA_SETS and not recreates_pods(reviewed)
    protection = reviewed.protection if overlaps or (reviewed.replicas or 0) > 1 else None
    if protection is None or not protection.data.is_evident:
        return
    location = data_location(reviewed)
    if location and location.kind == CLAIM and "$(" not in location.path:  # A variable gives each pod its own folder.
        advice = "run one replica with the strategy Recreate, or use volumeClaimTemplates"
        advice = "use a StatefulSet instead of a Rollout" if reviewed.workload.kind == "Rollout" else advice
        yield {"advice": advice, "is_sure": protection.data.is_database}  # Other services may share their files.


def _check_claim_retention(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    if deletes_data_when_scaled(reviewed) and reviewed.protection and reviewed.protection.data.is_evident:
        yield {}


def _check_copies_survive_rollout(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a leader group that has its data only in its pods, and whose rollouts stop all of them at once."""
    if not (reviewed.has_leader_topology and reviewed.replicas):
        return
    protection = reviewed.protection
    if protection is None or not protection.data.is_evident or protection.data.is_persistent:
        return
    if recreates_pods(reviewed):
        yield {"advice": "use the strategy RollingUpdate"}
    elif max_unavailable(reviewed, reviewed.replicas) >= reviewed.replicas:
        yield {"advice": "run more pods" if reviewed.replicas == 1 else "lower maxUnavailable"}


STORAGE_CHECKS: Mapping[ApplyWarning, Detector] = {
    ApplyWarning.SHARED_DATA_FOLDER: _check_shared_claim,
    ApplyWarning.SCALING_DELETES_DATA: _check_claim_retention,
    ApplyWarning.ROLLOUT_STOPS_ALL_COPIES: _check_copies_survive_rollout,
}
