"""Let a hardened pod start with the files of its image, and restart with those that it has written.

Injected emptyDirs hide the image's files, so an init container copies them once (`scripts/init-image-files.sh`). A step
of the launch script removes what would keep the service from starting there (`scripts/launch-clean.sh`).
"""

import posixpath
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from webhook.common.objects.quantity import parse_quantity
from webhook.common.objects.raw import mapping, running_containers
from webhook.inject import files, init_containers
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.variables import MAX_STRING_BYTES, escape_references
from webhook.inject.filesystem import WRITABLE_PATHS, Identity
from webhook.inject.scripts import Script
from webhook.inject.shell import Shell
from webhook.inject.target import Target
from webhook.inject.volumes import Storage

CONTAINER = "habitat-image-files"

# The termination message of the init container begins with one of these, and continues with paths.
NOT_COPIED, TOO_LARGE, FAILED = "not copied:", "too large:", "the node could not store"

_FOLDER, _MARKER = "current", "copied"
"""The names of the mounted folder, and of the file that says when the copy was made, in an emptyDir of the service."""

_COPY = Script("init-image-files.sh").render(not_copied=NOT_COPIED, too_large=TOO_LARGE, failed=FAILED, folder=_FOLDER)
_CLEAN, _REPLACE_LINKS = Script("launch-clean.sh"), Script("launch-clean-links.sh")
_PID_FILES = (
    *("pid", "*.pid", "*.pid.[0-9]", "running_pid"),
    *("pidfile", "*[-_.]pidfile", "pidfile.txt", "pid[-_.]file", "*[-_.]pid[-_.]file"),
)
"""The word `pid` somewhere in a name is not enough: next_pid.txt is a counter, and pid-list.csv has a user's ids."""
_LOCKS = ("lock", "*.lock", "lockfile", "*.lck", ".x*-lock")
_NAME_TESTS = " -o ".join(f"-iname '{name}'" for name in (*_PID_FILES, *_LOCKS))

_SERVICES = WRITABLE_PATHS["habitat-svc"]
_CLEANED = (_SERVICES, WRITABLE_PATHS["habitat-tmp"])
"""The folders to which the service writes. The others belong to the Supervisor."""
_COPIED = ("/hab/sup", "/hab/cache", *_CLEANED)
_COPIED_PREFIXES = tuple(f"{folder}/" for folder in _COPIED)
_DOWNLOADS = "/hab/cache/artifacts"
"""`hab pkg install` in a Dockerfile leaves the archive of each package here. No service needs them."""

_COPIED_SHARE = 1 / 4
"""The part of a limit on storage that the copy may take."""
_REQUIRED_SHARE = 0.9
"""The part for a pod that does not start without all files."""
_LINK_SHARE = 1 / 3
"""The part for the targets of links."""

Fields = Mapping[str, Any]


class Copy(NamedTuple):
    """The init container, and the step of the launch script. The defaults describe a pod that gets neither."""

    container: dict[str, Any] | None = None
    launch_step: str = ""


def shell_for_copy(options: Options, shell: Shell, identity: Identity, storage: Storage) -> str:
    """Return the path of the init container's shell, or "" if the pod needs no copy, or cannot make one."""
    if not (
        (identity.is_hardened or options.files_secret) and init_containers.can_run(shell.path, storage.user_mounts)
    ):
        return ""
    # The init container gets the paths of the user's volumes as one word.
    if sum(len(path.encode()) + 1 for path in storage.user_mounts) >= MAX_STRING_BYTES // 2:
        return ""
    return shell.path


def prepare(
    shell: str,
    service: str,
    target: Target,
    pod: Fields,
    identity: Identity,
    storage: Storage,
    settings: EngineSettings,
) -> Copy:
    """Return the parts for the emptyDirs in `storage`, and add the mounts that they need. See `shell_for_copy`."""
    volumes = _hiding_volumes(storage) if shell else {}
    if not volumes:
        return Copy()
    folders = {path: f"/{name}" for path, name in volumes.items()}
    cleaned = [path for path in _CLEANED if path in folders]
    marker = f"{folders[cleaned[0]]}/{_MARKER}" if cleaned else ""
    skipped = sorted({_DOWNLOADS, *_in_copied_folders((*storage.user_mounts, *storage.mounts))}.difference(_COPIED))
    for path in cleaned:
        storage.add_mount(volumes[path], folders[path])
        storage.mounts[path]["subPath"] = _FOLDER
        folders[path] += f"/{_FOLDER}"

    limit = _storage_limit(mapping(pod, "spec"), settings.empty_dir_size_limit)
    command = [shell, "-c", _COPY, "copy", marker, *_limit_arguments(limit, identity)]
    command += [escape_references(f":{':'.join(skipped)}:"), *(word for pair in folders.items() for word in pair)]
    command += ["--", *([] if identity.root else _parents([*skipped, f"{_SERVICES}/{service}/hooks"], folders))]
    # With the Supervisor's own user, it reads what that could read, and as root, it keeps the owners.
    security = files.security_context(target, identity, settings, has_same_rights=identity.is_hardened)
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in volumes.values()]
    container = init_containers.build(CONTAINER, target.container, command, security, mounts)
    if not cleaned:
        return Copy(container)
    links = _REPLACE_LINKS.render(service=service, room=_kibibytes(limit, _LINK_SHARE)) if _SERVICES in cleaned else ""
    step = _CLEAN.render(
        marker=marker,
        folders=" ".join(folders[path] for path in cleaned),
        services=folders.get(_SERVICES, _SERVICES),
        service=service,
        names=_NAME_TESTS,
        links=links.rstrip(),
    )
    return Copy(container, step)


def creates_parents(mounts: Mapping[str, Fields]) -> bool:
    """Return whether an injected container that is not root owns the parents of its mount points in /hab/svc."""
    return "/habitat-svc" in mounts


def _parents(paths: Iterable[str], folders: Mapping[str, str]) -> list[str]:
    """Return the parents of mount points as the init container sees them. The runtime would create them for root."""
    return [
        escape_references(folders[covered] + parent.removeprefix(covered))
        for parent in dict.fromkeys(map(posixpath.dirname, paths))
        for covered in folders
        if parent.startswith(f"{covered}/")
    ]


def _limit_arguments(limit: float | None, identity: Identity) -> tuple[str, str]:
    """Return the script's limit, and its exit status if the files need more."""
    if limit is None:
        return "", "0"
    if identity.root or identity.needs_all_volumes:
        return _kibibytes(limit, _COPIED_SHARE), "0"
    # Without our volumes, a pod of group 0 sees the files of an image that it can write to. It may well need them.
    return _kibibytes(limit, _REQUIRED_SHARE), "1"


def _storage_limit(pod_spec: Fields, size_limit: str) -> float | None:
    """Return how many bytes an injected emptyDir can hold before the kubelet evicts the pod, or None for any amount.

    The pod's limit is the sum of those that its containers have (kubernetes/kubernetes,
    pkg/kubelet/eviction/eviction_manager.go, `podEphemeralStorageLimitEviction`).
    """
    limits = (mapping(mapping(container, "resources"), "limits") for container in running_containers(pod_spec))
    of_pod = sum(parse_quantity(limit.get("ephemeral-storage")) for limit in limits)
    return min(filter(None, (of_pod, parse_quantity(size_limit))), default=None)


def _kibibytes(limit: float | None, share: float) -> str:
    return "" if limit is None else str(int(limit * share / 1024))


def _hiding_volumes(storage: Storage) -> dict[str, str]:
    """Return the name of each injected emptyDir that can hide a file, by its path."""
    names = {path: storage.mounts[path]["name"] for path in _in_copied_folders(storage.mounts)}
    return {path: name for path, name in names.items() if "emptyDir" in storage.volumes.get(name, ())}


def _in_copied_folders(paths: Iterable[str]) -> list[str]:
    return [path for path in paths if f"{path}/".startswith(_COPIED_PREFIXES)]
