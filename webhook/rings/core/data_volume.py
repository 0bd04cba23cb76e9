"""Find the volume on which a pod keeps the data of its service."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.objects.raw import mapping, sequence
from webhook.common.objects.volumes import data_folder, writable_mounts

_MAX_NAME_LENGTH = 253


@dataclass(frozen=True, slots=True)
class DataVolume:
    """A volume that outlives the container. It also outlives the pod if it has a claim."""

    claim: str = ""
    """The name of its PersistentVolumeClaim, or "" for another kind of volume, such as an emptyDir."""


def data_volume(pod_spec: Mapping[str, Any], container: Mapping[str, Any], service: str) -> DataVolume | None:
    """Return the volume with the data, or None if the data is lost with the container.

    A package may be configured to use another folder than Habitat's, so a claim counts wherever it is mounted: waiting
    for a claim without data can be undone, but ignoring one with data cannot. What users are told is stricter
    (webhook/inject/pod_data.py).
    """
    writable = list(writable_mounts({"spec": pod_spec}, sequence(container, "volumeMounts")))
    claims = {
        mount.get("name"): mapping(volume, "persistentVolumeClaim").get("claimName") for mount, volume in writable
    }
    folder, mounts = f"{data_folder(service)}/", [mount for mount, _ in writable]
    at_folder = [mount for mount in mounts if folder.startswith(f"{str(mount.get('mountPath')).rstrip('/')}/")]
    for mount in (*at_folder, *mounts):
        if (claim := claims.get(mount.get("name"))) and len(str(claim)) <= _MAX_NAME_LENGTH:
            return DataVolume(str(claim))
    return DataVolume() if at_folder else None
