"""Find the volume that contains a folder, and distinguish volumes that outlive a pod from those that do not."""

from __future__ import annotations

import posixpath
from collections.abc import Mapping, Sequence
from typing import Any

from webhook.common.objects.raw import mapping, sequence, string

_EPHEMERAL = ("emptyDir", "ephemeral", "configMap", "secret", "downwardAPI", "projected", "image", "gitRepo")


def data_folder(service: str) -> str:
    """Return the folder that Habitat gives a service for its data."""
    return f"/hab/svc/{service}/data"


def var_folder(service: str) -> str:
    """Return the folder that Habitat gives a service for logs and other files that change. Some keep data there."""
    return f"/hab/svc/{service}/var"


def outlives_pod(pod: Mapping[str, Any], container: Mapping[str, Any], folder: str) -> bool:
    """Return whether a folder of a container is on a persistent volume."""
    mount = mount_containing(container, folder)
    return bool(mount) and is_persistent(pod, mount)


def has_persistent_mount(pod: Mapping[str, Any], container: Mapping[str, Any]) -> bool:
    """Return whether a container can write to any volume that outlives its pod."""
    writable = {mount.get("name") for mount in sequence(container, "volumeMounts") if not mount.get("readOnly")}
    return bool(writable) and not writable <= {v.get("name") for v in _volumes(pod) if _is_ephemeral(v)}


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
    return not any(volume.get("name") == mount.get("name") and _is_ephemeral(volume) for volume in _volumes(pod))


def _volumes(pod: Mapping[str, Any]) -> Sequence[Any]:
    return sequence(mapping(pod, "spec"), "volumes")


def _is_ephemeral(volume: Mapping[str, Any]) -> bool:
    return len(volume) == 1 or any(volume.get(source) is not None for source in _EPHEMERAL)
