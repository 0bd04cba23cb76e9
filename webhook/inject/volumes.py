"""Add volumes and mounts, and report conflicts with those of the user.

The user's own volumes and mounts are never overwritten. If a name or a path is already used, that is a problem, unless
the content is the same.
"""

import posixpath
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from webhook.common.objects.raw import sequence
from webhook.common.text import quote_value
from webhook.inject.annotations.container import Mounts
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.patch import Patch, covers
from webhook.inject.target import Target

_CONFLICT_ADVICE = "use another name or path, or remove the annotation that needs this one"


@dataclass(slots=True)
class Storage:
    """The volumes to inject, by name, and the mounts to inject into the target container, by path.

    `user_mounts` has the user's own mounts, by normalized path.
    """

    user_mounts: Mounts
    volumes: dict[str, dict[str, Any]] = field(default_factory=dict)
    mounts: dict[str, dict[str, Any]] = field(default_factory=dict)

    def add_volume(self, name: str, source: dict[str, Any]) -> None:
        self.volumes[name] = {"name": name, **source}

    def add_mount(self, name: str, path: str, *, read_only: bool = False) -> None:
        self.mounts[path] = {"name": name, "mountPath": path} | ({"readOnly": True} if read_only else {})

    def add_empty_dir(self, name: str, path: str) -> None:
        """Mount an emptyDir at a path, unless the user has mounted something there."""
        if path not in self.user_mounts:
            self.add_volume(name, {"emptyDir": {}})
            self.add_mount(name, path)

    def has_mount_below(self, folder: str) -> bool:
        """Return whether anything is mounted inside a folder."""
        return _has_path_below(folder, (*self.user_mounts, *self.mounts))


def mounts_by_path(container: Mapping[str, Any]) -> Mounts:
    """Return the container's own mounts by their normalized path."""
    mounts = {mount.get("mountPath"): mount for mount in sequence(container, "volumeMounts")}
    return {normalize_path(path): mount for path, mount in mounts.items() if isinstance(path, str)}


def normalize_path(path: str) -> str:
    """Normalize a path as the kubelet does, which reads `hab` as `/hab`.

    Most paths are already normalized, and `normpath` is slow, so it is called only when needed.
    """
    needs_work = not path.startswith("/") or path.endswith("/") or "//" in path or "/." in path
    return posixpath.normpath("/" + path.lstrip("/")) if needs_work else path


def write(
    patch: Patch,
    target: Target,
    spec: Mapping[str, Any],
    storage: Storage,
    collector: ProblemCollector,
    *,
    size_limit: str,
) -> None:
    """Add operations for the volumes and mounts that the pod does not have yet. `size_limit` is that of emptyDirs."""
    missing = _missing_volumes(spec, storage, collector)
    if size_limit:
        missing = [
            volume | {"emptyDir": {"sizeLimit": size_limit}} if "emptyDir" in volume else volume for volume in missing
        ]
    patch.append(spec, "/spec", "volumes", missing)
    patch.append(target.container, target.path, "volumeMounts", _missing_mounts(target, storage, collector))


def _missing_volumes(spec: Mapping[str, Any], storage: Storage, collector: ProblemCollector) -> list[Any]:
    """Return the volumes to add, and report those whose name is used for a different volume."""
    existing = {volume.get("name"): volume for volume in sequence(spec, "volumes")}
    missing = []
    for name, volume in storage.volumes.items():
        if name not in existing:
            missing.append(volume)
        elif not covers(existing[name], volume):
            collector.add_problem("spec.volumes", f"{quote_value(name)} already exists", _CONFLICT_ADVICE)
    return missing


def _missing_mounts(target: Target, storage: Storage, collector: ProblemCollector) -> list[Any]:
    """Return the mounts to add, and report those that conflict with a mount of the user."""
    missing = []
    for path, mount in storage.mounts.items():
        if conflict := _mount_conflict(path, mount, storage.user_mounts):
            collector.add_problem(f"{target.field}.volumeMounts", conflict, _CONFLICT_ADVICE)
        elif path not in storage.user_mounts:
            missing.append(mount)
    return missing


def _mount_conflict(path: str, mount: Mapping[str, Any], user_mounts: Mounts) -> str:
    """Return how a mount conflicts with those of the user, or "" if it does not."""
    if path in user_mounts and not covers({**user_mounts[path], "mountPath": path}, mount):
        return f"another volume is mounted at {quote_value(path)}"
    if mount.get("readOnly") and _has_path_below(path, user_mounts):  # That could only hide an injected file.
        return f"another volume is mounted inside {quote_value(path)}"
    return ""


def _has_path_below(folder: str, paths: Iterable[str]) -> bool:
    prefix = folder + "/"
    return any(path.startswith(prefix) for path in paths)
