"""Recognize a hook that fails because of the owner of its volume, or because of fsGroup, and give the cure."""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from webhook.common.commands import command
from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import SERVICE_USER
from webhook.common.objects.owner_patches import OWNER_CONTAINER, owner_patch, subfolder_container, subfolder_patch
from webhook.common.objects.raw import mapping, sequence
from webhook.common.objects.volumes import data_folder, var_folder
from webhook.common.text import join_names
from webhook.inject.filesystem import identity_of
from webhook.inject.privileges import has_capability
from webhook.inject.record import InjectionRecord
from webhook.inject.volumes import mounts_by_path
from webhook.rings.core.pods import RingPod

_LINK = f"{DOCS_URL}/data-volumes.md#hooks-that-must-own-their-directories"
_NOT_PERMITTED = "Operation not permitted"
_TOO_OPEN = re.compile(
    r"too open|group or world access|by owner only|(?:group|world)[ -](?:read|writ|access)[a-z]+ble"
    r"|(?:bad|insecure|unsafe|wrong) (?:mode|perm)|(?:mode|permissions?)\b.{0,40}\b0?66[04]\b",
    re.IGNORECASE,
)
"""OpenSSH, PostgreSQL, MongoDB, and Erlang refuse a key with one of these phrases."""
_WIDENED = (
    "If a file on the volume has wider permissions than the service allows, the kubelet has added them for fsGroup: "
    f"{DOCS_URL}/data-volumes.md#files-that-must-stay-private"
)
_LAST_LINES = 4
"""`mysql_install_db` explains its failure in three more lines."""

Fields = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class MountedFolders:
    """The folders `data` and `var` of a service that are mount points, and what a patch for them has to know."""

    mounts: Mapping[str, Fields] = field(default_factory=dict)
    container: Fields = field(default_factory=dict)
    injected_volumes: Sequence[Fields] = ()
    """A patch has to declare these, because the pod template lacks them."""
    init_containers: frozenset[str] = frozenset()
    can_change_owner: bool = False
    has_fs_group: bool = False


def read_mounted_folders(pod: Fields, container: Fields, injection: InjectionRecord, service: str) -> MountedFolders:
    """Return the facts about an injected pod, whose Supervisor runs in `container`."""
    by_path, spec = mounts_by_path(container), mapping(pod, "spec")
    folders = (data_folder(service), var_folder(service))
    mounts = {path: by_path[path] for path in folders if path in by_path and not by_path[path].get("readOnly")}
    if not mounts:
        return MountedFolders()
    injected = {mount["name"] for mount in mounts.values()}.intersection(injection.added.get("volumes", ()))
    return MountedFolders(
        mounts,
        {key: container.get(key) for key in ("name", "image", "securityContext", "resources")},
        [volume for volume in sequence(spec, "volumes") if volume["name"] in injected],
        frozenset(init["name"] for init in sequence(spec, "initContainers")),
        can_change_owner=identity_of(spec, container).root and has_capability(container, "CHOWN"),
        has_fs_group="fsGroup" in mapping(spec, "securityContext"),
    )


def owner_advice(folders: MountedFolders, errors: Sequence[str], pods: Sequence[RingPod]) -> str:
    """Return the advice for the pods of a workload, or "" unless their failing hook has printed such an error."""
    refused = [path for path in folders.mounts if any(_is_refusal(line, path) for line in errors)]
    # A hook can ignore an error, and fail later. The patch without root hides data, so it needs more proof.
    if not (refused and (folders.can_change_owner or any(_NOT_PERMITTED in line for line in errors[-_LAST_LINES:]))):
        return ""
    cause = f"The hook must own {join_names(refused)}, which a volume provides."
    if folders.can_change_owner:
        if OWNER_CONTAINER in folders.init_containers:
            return f"{cause} The init container {OWNER_CONTAINER} could not change that: read its log. See {_LINK}"
        spec = owner_patch(folders.container, list(folders.mounts.values()), SERVICE_USER)
        effect = "This patch gives the mount points to the service, and changes no file."
    else:
        mounts = [folders.mounts[path] for path in refused]
        if any(mount.get("subPathExpr") or subfolder_container(mount) in folders.init_containers for mount in mounts):
            return f"{cause} See {_LINK}"
        spec = subfolder_patch(folders.container, mounts)
        effect = (
            "This pod cannot change an owner, so this patch mounts a new, empty subdirectory. Use it only if the "
            "service has no data there yet: the old files stay on the volume, but the service no longer sees them, as "
            "kubectl will warn."
        )
    if folders.injected_volumes:
        spec["volumes"] = folders.injected_volumes
    return f"{cause} {effect} Add it to your manifest, too ({_LINK}). {_steps(spec, pods)}"


def mode_advice(folders: MountedFolders, output: Sequence[str]) -> str:
    """Return the advice for a service whose output says that it refuses the mode of a file, or ""."""
    return _WIDENED if folders.has_fs_group and any(map(_TOO_OPEN.search, output)) else ""


def _is_refusal(line: str, path: str) -> bool:
    return _NOT_PERMITTED in line and bool(re.search(rf"{re.escape(path)}(?:/lost\+found|/)?(?![\w./+-])", line))


def _steps(spec: Fields, pods: Sequence[RingPod]) -> str:
    workload = pods[0].workload
    patch = json.dumps({"spec": {"template": {"spec": spec}}}, separators=(",", ":"))
    if not workload.is_restartable:
        return f"The patch is {patch}"
    steps: str = command("kubectl patch {} -n {} -p {}", workload.argument, workload.namespace, patch)
    if workload.kind == "StatefulSet":  # Its rollout waits for pods that are not Ready.
        steps += command(" && kubectl delete pod {} -n {}", [pod.name for pod in pods], workload.namespace)
    return f"Run: {steps}"
