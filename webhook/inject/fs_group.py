"""Let the service write to its volume, and keep the private keys of other containers usable.

fsGroup applies to every volume of a pod. It turns a Secret's file of mode 0400 into one of 0440, which OpenSSH refuses
if the file belongs to its own user. The kubelet writes those files as root, so that harms only a container that runs as
root. A pod with such a container gets these parts instead:

| fsGroup | instead |
|---|---|
| makes each container a member of the group | supplementalGroups |
| opens the data volume and shared emptyDirs to the group | an init container as root, since the image may have a USER |

If anything else in the pod may rely on fsGroup, the pod keeps it, and gets a warning.
"""

import stat
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import SERVICE_USER
from webhook.common.objects.raw import containers_of, mapping, objects, string
from webhook.common.objects.volumes import PROJECTIONS, data_folder, has_credentials, projected_modes
from webhook.common.text import truncate
from webhook.inject import init_containers
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.filesystem import identity_of, runs_only_as_root
from webhook.inject.patch import Patch
from webhook.inject.privileges import has_capability
from webhook.inject.scripts import Script
from webhook.inject.volumes import Storage

CONTAINER = "habitat-volumes"

_SCRIPT = Script("init-volumes.sh").render(user=SERVICE_USER, group=SERVICE_USER)
_CAPABILITIES = ("CHOWN", "DAC_OVERRIDE", "FOWNER")
_IGNORE_FS_GROUP = ("hostPath", "image", "nfs")
_MAX_NAME_LENGTH = 20
_NOT_OWNER = stat.S_IRWXG | stat.S_IRWXO

Fields = Mapping[str, Any]


class _Use(NamedTuple):
    """A volume that a container mounts. `volume` is empty for an injected one, and for a claim template."""

    name: str
    volume: Fields
    modes: frozenset[int]
    """The permissions that its files give to their group and to others."""
    is_by_root: bool
    """Whether the program that uses the volume runs as root, as far as the pod shows. The service does not."""

    @property
    def has_private_key(self) -> bool:
        return self.is_by_root and 0 in self.modes

    @property
    def needs_group(self) -> bool:
        """Whether a file is closed to other users, unless that is a private key."""
        return any(not (mode & stat.S_IROTH or (self.is_by_root and mode == 0)) for mode in self.modes)


def write(
    patch: Patch,
    pod_spec: Fields,
    container: Fields,
    spec: SupervisorSpec,
    storage: Storage,
    collector: ProblemCollector,
    *,
    shell: str,
    settings: EngineSettings,
) -> dict[str, Any] | None:
    """Give the pod a group if it needs one and has none. Return the init container that it then needs, if any."""
    security, identity = mapping(pod_spec, "securityContext"), identity_of(pod_spec, container)
    has_data = spec.options.data_claim or spec.options.data_volume
    if security.get("fsGroup") is not None or not (has_data or identity.has_other_group):
        return None
    uses = list(_uses(pod_spec, container))
    if key := next((use for use in uses if use.has_private_key), None):
        data = storage.mounts[data_folder(spec.service)]["name"] if has_data else ""
        # In a governed cluster, a rule may refuse an init container that names root.
        can_prepare = shell and identity.root and not settings.inherits_security_context
        if can_prepare and not _relies_on_fs_group(pod_spec, container, uses, data):
            if security.get("supplementalGroups") is None:
                patch.update(pod_spec, "/spec", "securityContext", {"supplementalGroups": [SERVICE_USER]})
            return _build_container(container, _volumes_to_open(pod_spec, uses, data), shell)
        collector.advise(PodWarning.KEY_OPENED_TO_GROUP, volume=truncate(key.name, _MAX_NAME_LENGTH))
    fields: dict[str, Any] = {"fsGroup": identity.group if identity.has_other_group else SERVICE_USER}
    if security.get("fsGroupChangePolicy") is None:  # By default, each start visits every file of a claim.
        fields["fsGroupChangePolicy"] = "OnRootMismatch"
    patch.update(pod_spec, "/spec", "securityContext", fields)
    return None


def _uses(pod_spec: Fields, target: Fields) -> Iterator[_Use]:
    volumes = {string(volume, "name"): volume for volume in objects(pod_spec, "volumes")}
    modes = {
        name: frozenset(mode & _NOT_OWNER for mode in projected_modes(volume, SERVICE_USER))
        for name, volume in volumes.items()
    }
    for container in containers_of({"spec": pod_spec}):
        is_root = container is not target and identity_of(pod_spec, container).root
        for name in dict.fromkeys(string(mount, "name") for mount in objects(container, "volumeMounts")):
            yield _Use(name, volumes.get(name, {}), modes.get(name, frozenset()), is_root)


def _relies_on_fs_group(pod_spec: Fields, target: Fields, uses: list[_Use], data: str) -> bool:
    """Return whether supplementalGroups and the init container could not do all that fsGroup does for a pod."""
    groups = mapping(pod_spec, "securityContext").get("supplementalGroups")
    volumes = {use.name: use.volume for use in uses if use.name != data}.values()
    has_token = pod_spec.get("automountServiceAccountToken") is not False or any(map(has_credentials, volumes))
    return (
        not all(has_capability(target, name) for name in _CAPABILITIES)
        or (groups is not None and SERVICE_USER not in groups)
        or (has_token and runs_only_as_root(pod_spec))
        or any(use.needs_group for use in uses)
        or any(volume.keys().isdisjoint((*PROJECTIONS, *_IGNORE_FS_GROUP, "emptyDir")) for volume in volumes)
    )


def _volumes_to_open(pod_spec: Fields, uses: list[_Use], data: str) -> list[str]:
    """Return the data volume, and the shared emptyDirs, in which each container's new files then get the group."""
    source: Fields = next((volume for volume in objects(pod_spec, "volumes") if volume.get("name") == data), {})
    users = Counter(use.name for use in uses if "emptyDir" in use.volume and use.name != data)
    shared = [name for name, count in users.items() if count > 1]
    return [data, *shared] if source.keys().isdisjoint(_IGNORE_FS_GROUP) else shared


def _build_container(target: Fields, volumes: list[str], shell: str) -> dict[str, Any] | None:
    if not volumes:
        return None
    own = mapping(target, "securityContext")
    security = {name: own[name] for name in init_containers.SECURITY_FIELDS if own.get(name) is not None}
    mounts = [{"name": name, "mountPath": f"/{CONTAINER}/{name}"} for name in volumes]
    command = [shell, "-c", _SCRIPT, "open", *(mount["mountPath"] for mount in mounts)]
    return init_containers.build(CONTAINER, target, command, security | {"runAsUser": 0}, mounts)
