"""Give a hardened pod the files and modes that a root pod of its image has, at each start of its container.

Injected emptyDirs hide the image's files, and keep what the last container has left. So an init container copies the
files (`scripts/init-image-files.sh`), and a step of the launch script restores them (`scripts/launch-restore.sh`).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from webhook.common.objects.quantity import parse_quantity
from webhook.common.objects.raw import mapping, running_containers
from webhook.inject import files, init_containers
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.variables import MAX_STRING_BYTES, escape_references
from webhook.inject.filesystem import WRITABLE_PATHS, Identity, is_within
from webhook.inject.scripts import Script
from webhook.inject.shell import Shell
from webhook.inject.target import Target
from webhook.inject.volumes import Storage

CONTAINER = "habitat-image-files"

# The termination message of the init container begins with one of these, and continues with paths.
NOT_COPIED, TOO_LARGE, FAILED = "not copied:", "too large:", "the node could not store"

_BUSYBOX = ("hab", "pkg", "exec", "core/busybox-static", "sh")
"""A shell for an image that may have no /bin/sh. The Supervisor needs this package (testbed/supervisor.md#images)."""

_FOLDER, _SHELL_LINK = "current", "sh"
"""The names of the mounted folder and of a link to the init container's shell, in each emptyDir that is restored."""

_COPY = Script("init-image-files.sh").render(
    not_copied=NOT_COPIED, too_large=TOO_LARGE, failed=FAILED, folder=_FOLDER, shell=_SHELL_LINK
)
_RESTORE = Script("launch-restore.sh")

_RESTORED = ("/hab/svc", WRITABLE_PATHS["habitat-tmp"])
"""The folders to which the service writes. The others belong to the Supervisor."""
_COPIED = ("/hab/sup", "/hab/cache", *_RESTORED)
_COPIED_PREFIXES = tuple(f"{folder}/" for folder in _COPIED)
_DOWNLOADS = "/hab/cache/artifacts"
"""`hab pkg install` in a Dockerfile leaves the archive of each package here. No service needs them."""

_COPIED_SHARE, _SAVED_SHARE = 1 / 4, 1 / 3
"""The parts of a limit on storage for the copy, and for saving a folder to which an entrypoint may have added files."""

Fields = Mapping[str, Any]


class Copy(NamedTuple):
    """The parts that copy and restore the files of an image. The defaults describe a pod that gets none."""

    container: dict[str, Any] | None = None
    restore_step: str = ""
    shell_link: str = ""
    """The path at which the Supervisor's container finds the shell that the init container has used."""


def shell_for_copy(options: Options, shell: Shell, identity: Identity, storage: Storage) -> tuple[str, ...]:
    """Return the command of the init container's shell, or () if the pod needs no copy, or cannot make one."""
    if not (shell.path and (identity.is_hardened or options.files_secret)):
        return ()
    if not (shell.is_known or options.license):  # `hab` would ask for the license.
        return ()
    # The init container lacks the user's volumes, and gets their paths as one word.
    programs = (shell.path if shell.is_known else "/bin/hab", "/hab/pkgs")
    if any(is_within(path, folder) for folder in storage.user_mounts for path in programs):
        return ()
    if sum(len(path.encode()) + 1 for path in storage.user_mounts) >= MAX_STRING_BYTES // 2:
        return ()
    return (shell.path,) if shell.is_known else _BUSYBOX


def prepare(
    shell: tuple[str, ...],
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
    restored = [folders[path] for path in _RESTORED if path in folders]
    skipped = sorted({_DOWNLOADS, *_in_copied_folders((*storage.user_mounts, *storage.mounts))}.difference(_COPIED))
    for path in filter(folders.__contains__, _RESTORED):
        storage.add_mount(volumes[path], folders[path])
        storage.mounts[path]["subPath"] = _FOLDER
        folders[path] += f"/{_FOLDER}"

    limit = _storage_limit(mapping(pod, "spec"), settings.empty_dir_size_limit)
    # Without our volumes, a pod of group 0 sees the files of an image that it can write to. It may well need them.
    if_too_large = "0" if identity.root or identity.needs_all_volumes else "1"
    command = [*shell, "-c", _COPY, "copy", service, _kibibytes(limit, _COPIED_SHARE), if_too_large]
    command += [escape_references(f":{':'.join(skipped)}:"), *(word for pair in folders.items() for word in pair)]
    # With the Supervisor's own user, it reads what that could read, and as root, it keeps the owners.
    security = files.security_context(target, identity, settings, has_same_rights=identity.is_hardened)
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in volumes.values()]
    container = init_containers.build(CONTAINER, pod, target.container, command, security, mounts)
    if shell == _BUSYBOX:
        container["env"] = [dict(init_containers.LICENSE)]
    if not restored:
        return Copy(container)
    room = _kibibytes(limit, _SAVED_SHARE)
    step = _RESTORE.render(volumes=" ".join(restored), folder=_FOLDER, service=service, room=room)
    return Copy(container, step, f"{restored[0]}/{_SHELL_LINK}")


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
