"""Give an empty volume to the service's user, who owns the same directories in a pod without a volume.

Only a pod with the marker of `habitat-webhook new` gets this step, so that no workload changes by an upgrade. It is no
init container, because that would need its own resources, securityContext, and image in every later edit.
"""

from collections.abc import Mapping
from typing import Any

from webhook.common.names.keys import PRIVATE_FILES, RECOMMENDED, RECOMMENDED_VALUES
from webhook.common.objects.raw import annotations_of, containers_of, mapping, sequence
from webhook.common.objects.volumes import data_folder, var_folder
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.filesystem import identity_of
from webhook.inject.pod_data import is_known_database
from webhook.inject.privileges import can_change_user
from webhook.inject.scripts import Script
from webhook.inject.volumes import Storage

_SCRIPT, _PRIVATE_SCRIPT = Script("launch-own-volume.sh"), Script("launch-private-files.sh")
_ALWAYS_FROM_TERRAFORM = ("automountServiceAccountToken", "shareProcessNamespace")

Fields = Mapping[str, Any]


def step(pod: Fields, container: Fields, spec: SupervisorSpec, storage: Storage) -> str:
    """Return the step of the launch script, or ""."""
    if not (folders := " ".join(_folders(pod, container, spec.service, storage))):
        return ""
    is_private = _keeps_files_private(pod, container, spec, storage)
    last_step = _PRIVATE_SCRIPT.render(folder=data_folder(spec.service)) if is_private else ""
    return _SCRIPT.render(service=spec.service, folders=folders, last_step=last_step)


def _keeps_files_private(pod: Fields, container: Fields, spec: SupervisorSpec, storage: Storage) -> bool:
    """Return whether the pod has the marker that asks to undo fsGroup, and nothing in it needs the group's access."""
    has_first_marker = _first_marker(spec) in storage.user_mounts.values() and not _is_from_terraform(pod)
    if annotations_of(pod)[RECOMMENDED] != PRIVATE_FILES and not has_first_marker:
        return False
    name = {**storage.mounts, **storage.user_mounts}[data_folder(spec.service)].get("name")
    others = [mount for each in containers_of(pod) if each is not container for mount in sequence(each, "volumeMounts")]
    has_own_group = mapping(mapping(pod, "spec"), "securityContext").get("fsGroup") is not None
    return not has_own_group and all(mount.get("name") != name for mount in others)


def _first_marker(spec: SupervisorSpec) -> Fields:
    """Return the mount that `new` of 0.11.0 has printed for private files."""
    return {"name": spec.options.data_volume, "mountPath": data_folder(spec.service), "mountPropagation": "None"}


def _is_from_terraform(pod: Fields) -> bool:
    """Return whether each mount of a pod looks like that marker.

    Terraform gives every mount that `mountPropagation`. It also gives every pod two fields that neither `new` nor the
    API server sets (hashicorp/terraform-provider-kubernetes 3.6.0: `expandContainerVolumeMounts` in
    kubernetes/structures_container.go, and `expandPodSpec` in kubernetes/structures_pod.go).
    """
    return all(mapping(pod, "spec").get(name) is not None for name in _ALWAYS_FROM_TERRAFORM)


def _folders(pod: Fields, container: Fields, service: str, storage: Storage) -> list[str]:
    """Return the folders to give away. Known databases have the marker for other reasons."""
    if annotations_of(pod).get(RECOMMENDED) not in RECOMMENDED_VALUES or is_known_database(service):
        return []
    if not (identity_of(mapping(pod, "spec"), container).root and can_change_user(container)):
        return []
    mounts = {**storage.user_mounts, **storage.mounts}
    if data_folder(service) not in mounts:
        return []
    folders = (data_folder(service), var_folder(service))
    return [path for path in folders if path in mounts and not mounts[path].get("readOnly")]
