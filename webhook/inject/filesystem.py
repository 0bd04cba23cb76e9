"""Make the folders that the Supervisor writes to writable for the container's user and group.

These rules follow from observations (testbed/supervisor.md#users):

| user | needs |
|---|---|
| root; writable root file system | nothing |
| another user with group 0 | emptyDirs on /hab/sup and /hab/svc, if the image leaves them to root |
| any user; read-only root file system | an emptyDir on each of the five paths |
| user and group both not 0, or the image's own user 42 | the same, and HOME in a writable folder |
| not root, with a mount below /hab/svc/<service> | that folder, which the runtime would create for root |
| not root, with a mount below /hab/sup/default | the same there |
| a volume for data, or a group that is not 0 | a group for the volumes, which `fs_group.py` adds |
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX, SERVICE_USER
from webhook.common.objects.raw import containers_of, mapping, sequence
from webhook.common.objects.volumes import READ_ONLY_KINDS, data_folder
from webhook.common.text import quote_value
from webhook.inject.annotations.container import Mounts
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import KEY_CACHE, SupervisorSpec
from webhook.inject.privileges import can_change_user, capabilities_in
from webhook.inject.target import Target
from webhook.inject.volumes import Storage, normalize_path

WRITABLE_PATHS = {
    "habitat-sup": "/hab/sup",
    "habitat-svc": "/hab/svc",
    "habitat-launcher": "/hab/launcher",
    "habitat-cache": "/hab/cache",
    "habitat-tmp": "/tmp",  # noqa: S108 -- a path in the container
}
"""The five paths that the Supervisor writes to, by name of the volume (testbed/supervisor.md#users)."""

_KEY_CACHE_AND_PARENTS = ("/hab", "/hab/cache", KEY_CACHE)
_LICENSES = "/hab/accepted-licenses"
_HOME = "/tmp"  # noqa: S108 -- a path in the container


class Identity(NamedTuple):
    """The user and group of a container's process.

    `user` and `group` are None if the pod does not set them. `root` says whether the process runs as root, as far as
    the pod shows. `read_only` refers to the root file system.
    """

    user: int | None
    group: int | None
    root: bool
    read_only: bool

    @property
    def has_other_group(self) -> bool:
        """Whether the group is other than 0, which is the default for a user that the image does not know."""
        return not self.root and self.group not in (None, 0)

    @property
    def is_hardened(self) -> bool:
        return self.read_only or not self.root

    @property
    def needs_all_volumes(self) -> bool:
        """Whether the process cannot write to the folders of any exported image."""
        return self.read_only or self.has_other_group


def identity_of(spec: Mapping[str, Any], container: Mapping[str, Any]) -> Identity:
    """Return the identity from the container's securityContext, or else the pod's. The image's default is root."""
    container_security = mapping(container, "securityContext")
    effective = mapping(spec, "securityContext")
    if container_security:
        effective = {**effective, **{name: value for name, value in container_security.items() if value is not None}}
    user, group = effective.get("runAsUser"), effective.get("runAsGroup")
    if user == SERVICE_USER and group is None:
        group = SERVICE_USER  # the runtime looks up the user's group in the image's /etc/passwd
    root = user == 0 or (user is None and effective.get("runAsNonRoot") is not True)
    return Identity(user, group, root, container_security.get("readOnlyRootFilesystem") is True)


def runs_only_as_root(spec: Mapping[str, Any]) -> bool:
    """Return whether all containers name the user 0, which the kubelet then makes the owner of credentials."""
    containers = (container for container in containers_of({"spec": spec}) if isinstance(container, dict))
    return all(identity_of(spec, container).user == 0 for container in containers)


def prepare(
    identity: Identity, service: str, storage: Storage, *, has_copy: bool = False, has_launch_script: bool = False
) -> str | None:
    """Add the emptyDirs that this user needs. Return the HOME to set, or None.

    Group 0 needs its emptyDirs only for some images, so it gets them only if they do the others no harm: with a copy of
    the image's files, and with the script that keeps a restarted leader from resuming its role.
    """
    if identity.needs_all_volumes:
        for name, path in WRITABLE_PATHS.items():
            storage.add_empty_dir(name, path)
    if identity.root:
        return None
    if has_copy and has_launch_script:
        storage.add_empty_dir("habitat-sup", "/hab/sup")
    if has_copy:
        storage.add_empty_dir("habitat-svc", "/hab/svc")
    if storage.has_mount_below("/hab/sup/default"):
        storage.add_empty_dir("habitat-sup-default", "/hab/sup/default")
    copy_creates_folder = has_copy and "/hab/svc" in storage.mounts
    if storage.has_mount_below(f"/hab/svc/{service}") and not copy_creates_folder:
        storage.add_empty_dir("habitat-service", f"/hab/svc/{service}")
    if "/hab/sup/default" in storage.mounts:
        storage.add_empty_dir("habitat-sup", "/hab/sup")
    # For users other than root, the key cache is in HOME (testbed/supervisor.md#command-line).
    return _HOME if identity.needs_all_volumes else None


def check_mounts(
    target: Target,
    pod_spec: Mapping[str, Any],
    spec: SupervisorSpec,
    identity: Identity,
    storage: Storage,
    collector: ProblemCollector,
) -> None:
    """Report what cannot work, or has side effects, because of the user's mounts and security context."""
    mounts = storage.user_mounts
    if spec.options.license == "accept" and identity.root and identity.read_only and _LICENSES not in mounts:
        what = f"accept writes a file to {_LICENSES}, and the root file system is read-only"
        collector.add_problem(PREFIX + "license", what, "set accept-no-persist")
    if identity.root and (spec.options.data_claim or spec.options.data_volume):
        volume = _volume_of(_mount_for(data_folder(spec.service), storage) or {}, pod_spec, storage)
        _check_data_group(target.container, pod_spec, volume, collector)
    for path in ("/hab", "/hab/pkgs"):
        if path in mounts:
            collector.warn(PodWarning.PACKAGES_HIDDEN, path=path)
    if "/hab/sup" in mounts:
        collector.warn(PodWarning.OLD_PEERS_KEPT)


def check_home(
    target: Target, pod_spec: Mapping[str, Any], storage: Storage, needed_home: str | None, collector: ProblemCollector
) -> None:
    """Report a problem if a container that does not run as root sets HOME to a directory where it cannot write."""
    env = reversed(sequence(target.container, "env"))
    home = next((variable.get("value") for variable in env if variable.get("name") == "HOME"), None)
    if not home or "$(" in home or writable_volume(normalize_path(home), pod_spec, storage) is not None:
        return
    if is_within(normalize_path(home), "/root"):
        what = "HOME is in /root, and the container does not run as root"
        collector.add_problem(f"{target.field}.env", what, "set HOME to /tmp, or remove it")
    elif needed_home:
        what = f"HOME is {quote_value(home)}, and the container's user cannot write there"
        allowed = f"set HOME to {needed_home} or to a folder on a writable volume, or remove it"
        collector.add_problem(f"{target.field}.env", what, allowed)


def _check_data_group(
    container: Mapping[str, Any], pod_spec: Mapping[str, Any], volume: Mapping[str, Any], collector: ProblemCollector
) -> None:
    """Warn if the service cannot write to its data. A Supervisor with root's capabilities starts it as another user."""
    group = mapping(pod_spec, "securityContext").get("fsGroup")
    if group in (None, SERVICE_USER) or "emptyDir" in volume:  # every user can write to an emptyDir
        return
    # Pods that drop all capabilities have never had this warning, so users' policy tests do not expect it.
    if can_change_user(container) and "ALL" not in capabilities_in(container, "drop"):
        collector.warn(PodWarning.DATA_NOT_WRITABLE, group=group, user=SERVICE_USER)


def can_store_key(mounts: Mounts, container: Mapping[str, Any], pod_spec: Mapping[str, Any]) -> bool:
    """Return whether the Supervisor can write the ring key, given the container's own mounts."""
    if mounts.keys().isdisjoint(_KEY_CACHE_AND_PARENTS):
        return True
    identity, storage = identity_of(pod_spec, container), Storage(mounts)
    prepare(identity, "", storage)
    return not identity.root or writable_volume(KEY_CACHE, pod_spec, storage) is not None


def writable_volume(path: str, pod_spec: Mapping[str, Any], storage: Storage) -> Mapping[str, Any] | None:
    """Return the writable volume that contains a normalized path, or None if there is none."""
    mount = _mount_for(path, storage)
    if mount is None or mount.get("readOnly"):
        return None
    volume = _volume_of(mount, pod_spec, storage)
    return volume if volume.keys().isdisjoint(READ_ONLY_KINDS) else None


def _mount_for(path: str, storage: Storage) -> Mapping[str, Any] | None:
    """Return the injected or the user's mount that contains a path, or None for the image's own file system."""
    mounts = {**storage.user_mounts, **storage.mounts}
    folders = [folder for folder in mounts if path.startswith(folder) and is_within(path, folder)]
    return mounts[max(folders, key=len)] if folders else None


def _volume_of(mount: Mapping[str, Any], pod_spec: Mapping[str, Any], storage: Storage) -> Mapping[str, Any]:
    """Return the volume of a mount. It is empty if the pod does not have it yet."""
    name = mount.get("name", "")
    own = (volume for volume in reversed(sequence(pod_spec, "volumes")) if volume.get("name") == name)
    return storage.volumes.get(name) or next(own, {})


def is_within(path: str, folder: str) -> bool:
    """Return whether a path is a folder or is inside it. Both must be normalized."""
    return path == folder or path.startswith(folder + "/")
