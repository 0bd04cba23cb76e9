"""Keep the image's own files visible below the injected emptyDirs, with an init container that copies them.

The copy needs a shell, and the webhook cannot look into an image. So only a pod that needs a shell anyway gets it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from webhook.common.objects.quantity import parse_quantity
from webhook.common.objects.raw import mapping, running_containers
from webhook.inject import files, init_containers, launch_script
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.variables import MAX_STRING_BYTES, escape_references
from webhook.inject.filesystem import WRITABLE_PATHS, Identity, is_within
from webhook.inject.scripts import Script
from webhook.inject.target import Target
from webhook.inject.volumes import Storage

CONTAINER = "habitat-image-files"
NOT_COPIED = "not copied:"
"""The start of the termination message, which continues with paths."""

_SCRIPT = Script("init-image-files.sh").render(not_copied=NOT_COPIED)

_COPIED = ("/hab/sup", "/hab/svc", "/hab/cache", WRITABLE_PATHS["habitat-tmp"])
_DOWNLOADS = "/hab/cache/artifacts"
"""`hab pkg install` in a Dockerfile leaves the archive of each package here. No service needs them."""

_SHARE_OF_LIMIT = 0.1
"""The copies may take this much of a limit on storage, which was chosen without them."""

Fields = Mapping[str, Any]


def prepare(
    options: Options,
    target: Target,
    pod_spec: Fields,
    injected_probes: Iterable[Fields],
    identity: Identity,
    storage: Storage,
    settings: EngineSettings,
) -> dict[str, Any] | None:
    """Add the emptyDirs that are safe only with a copy, and return the init container, if the pod gets one."""
    is_hardened = identity.read_only or not identity.root
    if not (is_hardened or options.files_secret):
        return None
    uses_default_shell = options.config_from_env or files.needs_copier(options)
    shell = "/bin/sh" if uses_default_shell else launch_script.needed_shell(target.container, injected_probes)
    if not (shell and _can_copy(shell, storage)):
        return None
    limit = storage_limit(pod_spec, settings.empty_dir_size_limit)
    # An install hook or a Dockerfile can leave these folders to root (testbed/supervisor.md#images). Other images work
    # without the volumes, so they are added only if all files fit into them.
    if not identity.root and limit is None:
        if launch_script.can_run(target.container):  # Without that script, a restarted leader would resume its role.
            storage.add_empty_dir("habitat-sup", "/hab/sup")
        storage.add_empty_dir("habitat-svc", "/hab/svc")
    volumes = _hiding_volumes(storage)
    if not volumes:
        return None
    # With the Supervisor's own user, it reads what that could read, and as root, it keeps the owners.
    security = files.security_context(target, identity, inherits=is_hardened or settings.inherits_security_context)
    command = [shell, "-c", _SCRIPT, "copy", *_arguments(volumes, storage, limit)]
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in volumes.values()]
    return init_containers.build(CONTAINER, target.container, command, security, mounts)


def _can_copy(shell: str, storage: Storage) -> bool:
    """Return whether the init container would start. It lacks the user's volumes, and gets their paths as one word."""
    programs = (shell, "/hab/pkgs")
    is_mounted = any(is_within(path, folder) for folder in storage.user_mounts for path in programs)
    return not is_mounted and sum(len(path.encode()) + 1 for path in storage.user_mounts) < MAX_STRING_BYTES // 2


def storage_limit(pod_spec: Fields, size_limit: str) -> float | None:
    """Return how many bytes an injected emptyDir can hold before the kubelet evicts the pod, or None for any amount.

    The pod's limit is the sum of those that its containers have (kubernetes/kubernetes,
    pkg/kubelet/eviction/eviction_manager.go, `podEphemeralStorageLimitEviction`).
    """
    limits = (mapping(mapping(container, "resources"), "limits") for container in running_containers(pod_spec))
    of_pod = sum(parse_quantity(limit.get("ephemeral-storage")) for limit in limits)
    return min(filter(None, (of_pod, parse_quantity(size_limit))), default=None)


def _hiding_volumes(storage: Storage) -> dict[str, str]:
    """Return the name of each injected emptyDir that can hide a file, by its path."""
    names = {path: storage.mounts[path]["name"] for path in _in_copied_folders(storage.mounts)}
    return {path: name for path, name in names.items() if "emptyDir" in storage.volumes.get(name, ())}


def _arguments(volumes: Mapping[str, str], storage: Storage, limit: float | None) -> list[str]:
    room = "" if limit is None else str(int(limit * _SHARE_OF_LIMIT / 1024))
    skipped = sorted({_DOWNLOADS, *_in_copied_folders((*storage.user_mounts, *storage.mounts))}.difference(_COPIED))
    pairs = (word for path, name in volumes.items() for word in (path, f"/{name}"))
    return [room, escape_references(f":{':'.join(skipped)}:"), *pairs]


def _in_copied_folders(paths: Iterable[str]) -> list[str]:
    return [path for path in paths if any(is_within(path, folder) for folder in _COPIED)]
