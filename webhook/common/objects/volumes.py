"""Find the volume that contains a folder, and distinguish volumes that outlive a pod from those that do not."""

import posixpath
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from webhook.common.objects.raw import mapping, objects, sequence, string

PROJECTIONS = ("configMap", "secret", "downwardAPI", "projected")
"""The kinds of volumes whose files the kubelet writes, with the modes that the manifest names."""

READ_ONLY_KINDS = (*PROJECTIONS, "image")
"""The kubelet mounts these volumes read-only, whatever the mount says."""

_CREDENTIALS = ("serviceAccountToken", "clusterTrustBundle", "podCertificate")
_EPHEMERAL = ("emptyDir", "ephemeral", "gitRepo", *READ_ONLY_KINDS)
_CLAIM_TEMPLATE: Mapping[str, Any] = {"name": "", "persistentVolumeClaim": {}}


def data_folder(service: str) -> str:
    """Return the folder that Habitat gives a service for its data."""
    return f"/hab/svc/{service}/data"


def var_folder(service: str) -> str:
    """Return the folder that Habitat gives a service for logs and other files that change. Some keep data there."""
    return f"/hab/svc/{service}/var"


def projected_modes(volume: Mapping[str, Any], user: int) -> Iterator[int]:
    """Yield each mode that a volume names for a file that does not belong to a user."""
    for projection in (mapping(volume, kind) for kind in PROJECTIONS if kind in volume):
        parts = [mapping(source, kind) for source in objects(projection, "sources") for kind in source] or [projection]
        for item in (item for part in parts for item in objects(part, "items") or [{}]):
            mode = item.get("mode", projection.get("defaultMode"))
            if isinstance(mode, int) and item.get("user", projection.get("defaultUser")) != user:
                yield mode


def has_credentials(volume: Mapping[str, Any]) -> bool:
    """Return whether the kubelet lowers a volume's modes if it knows the owner (testbed/supervisor.md#users)."""
    return any(kind in source for source in objects(mapping(volume, "projected"), "sources") for kind in _CREDENTIALS)


def outlives_pod(pod: Mapping[str, Any], container: Mapping[str, Any], folder: str) -> bool:
    """Return whether a folder of a container is on a persistent volume."""
    mount = mount_containing(container, folder)
    return bool(mount) and is_persistent(pod, mount)


def writable_mounts(
    pod: Mapping[str, Any], mounts: Sequence[Mapping[str, Any]]
) -> Iterator[tuple[Mapping[str, Any], Mapping[str, Any]]]:
    """Yield those of some mounts to which a container can write, each with its volume."""
    volumes = {volume.get("name"): volume for volume in _volumes(pod)} if mounts else {}
    for mount in mounts:
        volume = volumes.get(mount.get("name"), _CLAIM_TEMPLATE)
        if not (mount.get("readOnly") or _is_read_only(volume)):
            yield mount, volume


def mount_containing(container: Mapping[str, Any], folder: str) -> Mapping[str, Any]:
    """Return the innermost mount at or above a folder, or {} if the folder is on the container's own file system."""
    mounts = {
        posixpath.normpath("/" + string(mount, "mountPath").lstrip("/")).rstrip("/") + "/": mount
        for mount in sequence(container, "volumeMounts")
    }
    paths = [path for path in mounts if f"{folder}/".startswith(path)]
    return mounts[max(paths, key=len)] if paths else {}


def is_persistent(pod: Mapping[str, Any], mount: Mapping[str, Any]) -> bool:
    """Return whether the volume of a mount outlives the pod.

    A name that the pod does not declare is a StatefulSet's claim template. A volume without a source is an emptyDir.
    """
    return not any(volume.get("name") == mount.get("name") and is_ephemeral(volume) for volume in _volumes(pod))


def _volumes(pod: Mapping[str, Any]) -> Sequence[Any]:
    return sequence(mapping(pod, "spec"), "volumes")


def _is_read_only(volume: Mapping[str, Any]) -> bool:
    sources = ((kind, source) for kind, source in volume.items() if isinstance(source, dict))
    return any(kind in READ_ONLY_KINDS or source.get("readOnly") is True for kind, source in sources)


def is_ephemeral(volume: Mapping[str, Any]) -> bool:
    """Return whether a volume ends with its pod."""
    return len(volume) == 1 or any(volume.get(source) is not None for source in _EPHEMERAL)
