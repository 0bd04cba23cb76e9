"""Render the volumes and mounts: our hooks with their passwords and shared memory, a cluster's files, and var."""

from collections.abc import Iterator, Mapping
from typing import Any

from webhook.common.manifests.write import flow_text
from webhook.common.names.keys import HOOKS_FOLDER
from webhook.common.objects.owner_patches import SUBFOLDER
from webhook.common.objects.volumes import data_folder
from webhook.common.plans.model import FILES_FOLDER
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.var_folder import var_mount
from webhook.packages.hooks import hook_files
from webhook.packages.images.habitat.description import Description

SHARED_MEMORY_FOLDER = "/dev/shm"  # noqa: S108 - this is a path in the pod
SHARED_MEMORY_VOLUME = {"name": "shared-memory", "emptyDir": {"medium": "Memory"}}


def config_map_key(path: str) -> str:
    """Return the key of a file in a ConfigMap, which cannot contain a slash."""
    return path.replace("/", ".")


def mount_lines(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield the last fields of the container, and then the volumes of the pod."""
    volumes = _volumes_by_folder(workload)
    if workload.setup.hooks:
        reason = "the Supervisor uses these hooks instead of the package's"
        yield f"          args: [--config-from={HOOKS_FOLDER}]  # {reason}"
    if volumes or workload.keeps_var or workload.has_subfolder:
        yield "          volumeMounts:"
    if workload.has_subfolder:
        mount = {"name": "data", "mountPath": data_folder(description.package.name), "subPath": SUBFOLDER}
        yield f"            - {flow_text(mount)}"
    if workload.keeps_var:
        yield f"            - {flow_text(var_mount(description))}  # the volume also keeps this folder"
    for folder, volume in volumes.items():
        access = {} if folder == SHARED_MEMORY_FOLDER else {"readOnly": True}
        yield f"            - {flow_text({'name': volume['name'], 'mountPath': folder, **access})}"
    if volumes:
        yield "      volumes:"
    for folder, volume in volumes.items():
        if folder == HOOKS_FOLDER and not workload.own_hooks_volume:
            yield from _hooks_volume(workload)
        else:
            yield f"        - {flow_text(volume)}"


def _volumes_by_folder(workload: WorkloadOptions) -> Mapping[str, Mapping[str, Any]]:
    volumes: dict[str, Mapping[str, Any]] = {}
    if workload.setup.files:
        volumes[FILES_FOLDER] = {"name": "cluster", "configMap": {"name": workload.cluster_files_name}}
    if workload.setup.hooks:
        volumes[HOOKS_FOLDER] = workload.own_hooks_volume or {"name": "hooks"}
    for password, secret in workload.passwords.items():
        if password.folder:
            default = {"name": "passwords", "secret": {"secretName": secret}}
            volumes[password.folder] = workload.password_volumes.get(password, default)
    if workload.shared_memory_volume:
        volumes[SHARED_MEMORY_FOLDER] = workload.shared_memory_volume
    return volumes


def _hooks_volume(workload: WorkloadOptions) -> Iterator[str]:
    yield "        - name: hooks"
    yield "          configMap:"
    yield f"            name: {workload.hooks_name}"
    yield "            items:"
    for path in hook_files(workload.setup.hooks):
        yield f"              - {{key: {config_map_key(path)}, path: {path}}}"
