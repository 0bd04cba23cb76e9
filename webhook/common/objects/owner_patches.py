"""Build the patches with which a user lets a service own the folders that its volumes provide.

The Supervisor gives `data` and `var` to the service only if it creates them (habitat-sh/habitat,
components/core/src/fs.rs, `create_svc_owned_dir`). A mount point belongs to root, so a hook's `chown` or `chmod` fails.
"""

import posixpath
from collections.abc import Mapping, Sequence
from typing import Any

OWNER_CONTAINER = "data-owner"
PATCH_CONTAINERS = (OWNER_CONTAINER, "create-data", "create-var")
"""The init containers that the patches add. They use the image of the service."""

SUBFOLDER = "service"
_COPIED_FIELDS = ("image", "securityContext", "resources")

Fields = Mapping[str, Any]


def owner_patch(container: Fields, mounts: Sequence[Fields], user: int) -> dict[str, Any]:
    """Return the pod spec that changes the owner of some mount points, but of no file in them. It needs root."""
    command = ["/bin/sh", "-c", f"chown {user} /volume/* /volume/*/lost+found || true"]
    mounts = [{**mount, "mountPath": f"/volume/{_folder(mount)}"} for mount in mounts]
    return {"initContainers": [_init_container(OWNER_CONTAINER, container, command, mounts)]}


def subfolder_patch(container: Fields, mounts: Sequence[Fields]) -> dict[str, Any]:
    """Return the pod spec that mounts new folders of the pod's own user. The service no longer sees the old files."""
    command = ["mkdir", "-p", f"/volume/{SUBFOLDER}"]
    return {
        "initContainers": [
            _init_container(subfolder_container(mount), container, command, [{**mount, "mountPath": "/volume"}])
            for mount in mounts
        ],
        "containers": [{"name": container["name"], "volumeMounts": list(map(_with_subfolder, mounts))}],
    }


def subfolder_container(mount: Fields) -> str:
    """Return the name of the init container that creates the new folder for a mount."""
    return f"create-{_folder(mount)}"


def _folder(mount: Fields) -> str:
    return posixpath.basename(posixpath.normpath(str(mount["mountPath"])))


def _with_subfolder(mount: Fields) -> Fields:
    return {**mount, "subPath": posixpath.join(mount.get("subPath") or "", SUBFOLDER)}


def _init_container(name: str, container: Fields, command: list[str], mounts: Sequence[Fields]) -> dict[str, Any]:
    """Copy the fields without which Pod Security or a quota would refuse the pod."""
    copied = {field: container[field] for field in _COPIED_FIELDS if container.get(field)}
    return {"name": name, **copied, "command": command, "volumeMounts": mounts}
