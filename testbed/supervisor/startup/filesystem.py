"""Decide which paths a Supervisor can write, given its user, groups, and mounts (testbed/supervisor.md#users).

The rules follow from the ownership in an exported image. Everything belongs to root. Group 0 can write every directory
below /hab, /.hab/cache/keys is 0770 root:root, /tmp is 1777, and only root can write elsewhere. The kubelet creates an
emptyDir with mode 0777. The container runtime creates the directories that lead to a nested mount as root, with mode
0755.
"""

import posixpath
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from testbed.supervisor.startup.verdict import Exit, NeverReady, Running

REQUIRED_DIRECTORIES = ("/hab/sup", "/hab/svc", "/hab/launcher", "/hab/cache", "/tmp")
"""The directories that the Supervisor writes to, even without a ring key."""

READ_ONLY_SOURCES = ("configMap", "secret", "downwardAPI", "projected", "image")


@dataclass(frozen=True, slots=True)
class Mount:
    """A container's mount and its volume. `volume` is empty if the pod does not define it."""

    path: str
    volume: Mapping[str, Any]
    read_only: bool
    sub_path: str


@dataclass(frozen=True, slots=True)
class ContainerRuntime:
    """The user, groups, and mounts with which a container runs."""

    uid: int
    groups: frozenset[int]
    read_only_root: bool
    fs_group: int | None
    mounts: tuple[Mount, ...]
    has_service_folder: bool = False
    """Whether the init container habitat-image-files has created /hab/svc/<service> before the runtime could."""

    @property
    def root(self) -> bool:
        return self.uid == 0

    def covering(self, path: str) -> Mount | None:
        """Return the mount that contains a path, or None for the container's root file system."""
        candidates = [mount for mount in self.mounts if is_within(path, mount.path)]
        return max(candidates, key=lambda mount: len(mount.path), default=None)

    def below(self, path: str) -> Iterator[Mount]:
        """Return the mounts that are strictly below a path."""
        return (mount for mount in self.mounts if mount.path != path and is_within(mount.path, path))


def is_within(path: str, folder: str) -> bool:
    return path == folder or path.startswith(folder.rstrip("/") + "/")


def container_runtime(container: Mapping[str, Any], pod: Mapping[str, Any]) -> ContainerRuntime:
    """Return how a container runs. Its securityContext takes precedence over the pod's."""
    spec = pod.get("spec") or {}
    pod_context = spec.get("securityContext") or {}
    container_context = container.get("securityContext") or {}

    def setting(name: str) -> Any:
        return pod_context.get(name) if container_context.get(name) is None else container_context.get(name)

    uid = setting("runAsUser") or 0
    gid = setting("runAsGroup") or 0
    fs_group = pod_context.get("fsGroup")
    groups = {gid, *(pod_context.get("supplementalGroups") or ())} | ({fs_group} if fs_group is not None else set())
    volumes = {volume.get("name"): volume for volume in spec.get("volumes") or ()}
    mounts = tuple(
        Mount(
            posixpath.normpath(mount["mountPath"]),
            volumes.get(mount.get("name"), {}),
            bool(mount.get("readOnly")),
            mount.get("subPath") or mount.get("subPathExpr") or "",
        )
        for mount in container.get("volumeMounts") or ()
    )
    has_folder = any(
        "/hab/svc" in init.get("command", ()) and init.get("name") == "habitat-image-files"
        for init in spec.get("initContainers") or ()
    )
    read_only = bool(container_context.get("readOnlyRootFilesystem"))
    return ContainerRuntime(uid, frozenset(groups), read_only, fs_group, mounts, has_folder)


def mount_is_writable(mount: Mount, runtime: ContainerRuntime) -> bool:
    """Return whether the process can create files at the top of a mounted volume."""
    volume = mount.volume
    if mount.read_only or any(volume.get(source) is not None for source in READ_ONLY_SOURCES):
        return False
    if (claim := volume.get("persistentVolumeClaim")) and claim.get("readOnly"):
        return False
    if runtime.root or volume.get("emptyDir") is not None:
        return True
    # A new file system belongs to root. The kubelet gives it to fsGroup, unless it is a hostPath.
    return runtime.fs_group is not None and volume.get("hostPath") is None


def is_writable(path: str, runtime: ContainerRuntime) -> bool:
    """Return whether the process can create files in a directory of the image or of a mount."""
    if mount := runtime.covering(path):
        leads_to_mount = mount.path != path and any(True for _ in runtime.below(path))
        return mount_is_writable(mount, runtime) and (runtime.root or not leads_to_mount)
    if runtime.read_only_root:
        return False
    if runtime.root or is_within(path, "/tmp") or is_within(path, "/var/tmp"):
        return True
    # /.hab/cache/keys is known to have mode 0770. The rest of /.hab is assumed to be writable too.
    return 0 in runtime.groups and (is_within(path, "/hab") or is_within(path, "/.hab"))


def home_directory(env: Mapping[str, str]) -> str:
    return env.get("HOME") or "/"


def key_cache(supervisor: Running, runtime: ContainerRuntime) -> str:
    """Return the directory for ring keys. Its default depends on the user (testbed/supervisor.md#command-line)."""
    if supervisor.flags["cache-key-path"]:
        return str(supervisor.flags["cache-key-path"])
    return "/hab/cache/keys" if runtime.root else posixpath.join(home_directory(supervisor.env), ".hab/cache/keys")


def check(supervisor: Running, runtime: ContainerRuntime) -> Exit | NeverReady | None:
    """Return the failure that file permissions cause for a Supervisor, or None if there is none."""
    for folder in ("/", "/hab", "/hab/pkgs"):
        if any(mount.path == folder for mount in runtime.mounts):
            return Exit(1, f"a mount on {folder} hides the packages")
    if (
        problem := _check_required_directories(runtime)
        or _check_key_cache(supervisor, runtime)
        or _check_license(supervisor, runtime)
    ):
        return problem
    return _check_service_folder(supervisor, runtime)


def _check_required_directories(runtime: ContainerRuntime) -> Exit | NeverReady | None:
    for folder in REQUIRED_DIRECTORIES:
        if is_writable(folder, runtime):
            continue
        nested_mounts = [mount for mount in runtime.mounts if is_within(mount.path, folder) and mount.path != folder]
        if runtime.root and folder == "/hab/svc" and runtime.read_only_root and nested_mounts:
            return NeverReady("a mount below /hab/svc is not enough for root: it also changes the mode of /hab/svc")
        return Exit(1, f"{folder} cannot be written by uid {runtime.uid} with groups {sorted(runtime.groups)}")
    return None


def _check_key_cache(supervisor: Running, runtime: ContainerRuntime) -> Exit | None:
    """Check $HOME/.hab/cache/keys, which a non-root Supervisor opens at startup even without a ring key."""
    cache = key_cache(supervisor, runtime)
    needs_write = bool(supervisor.flags["ring-key"])
    if needs_write and not (is_writable(cache, runtime) or _can_create(cache, runtime)):
        return Exit(86, f"the ring key cannot be written to {cache}")
    if runtime.root or needs_write:
        return None
    image_has_it = cache == "/.hab/cache/keys" and 0 in runtime.groups
    if not (image_has_it or is_writable(cache, runtime) or _can_create(cache, runtime)):
        code = 86 if 0 in runtime.groups else 1
        return Exit(code, f"the key cache {cache} can be neither opened nor made")
    return None


def _can_create(path: str, runtime: ContainerRuntime) -> bool:
    """Return whether the process can create a path below its nearest ancestor that is known to exist."""
    existing = {"/", "/tmp", "/var/tmp", "/hab", *REQUIRED_DIRECTORIES, *(mount.path for mount in runtime.mounts)}
    ancestor = max((folder for folder in existing if is_within(path, folder)), key=len)
    return is_writable(ancestor, runtime)


def _check_license(supervisor: Running, runtime: ContainerRuntime) -> Exit | None:
    """Check the file that HAB_LICENSE=accept writes; accept-no-persist writes none.

    See testbed/supervisor.md#environment.
    """
    if supervisor.env.get("HAB_LICENSE") != "accept":
        return None
    home = posixpath.join(home_directory(supervisor.env), ".hab")
    folder = "/hab/accepted-licenses" if runtime.root else posixpath.join(home, "accepted-licenses")
    if not (is_writable(folder, runtime) or _can_create(folder, runtime)):
        return Exit(1, f"HAB_LICENSE=accept cannot write {folder}")
    return None


def _check_service_folder(supervisor: Running, runtime: ContainerRuntime) -> NeverReady | None:
    """Check /hab/svc/<service>, in which the Supervisor creates the directories for hooks, config, and logs."""
    folder = f"/hab/svc/{supervisor.package}"
    if not supervisor.package or runtime.root:
        return None
    nested = list(runtime.below(folder))
    direct_mounts = [mount for mount in runtime.mounts if mount.path == folder]
    if direct_mounts and not mount_is_writable(direct_mounts[0], runtime):
        return NeverReady(f"Can't create {folder}/hooks, Permission denied: the volume on {folder} cannot be written")
    if nested and not (direct_mounts or runtime.has_service_folder):
        return NeverReady(f"Can't create {folder}/hooks, Permission denied: the runtime makes {folder} as root 0755")
    return None
