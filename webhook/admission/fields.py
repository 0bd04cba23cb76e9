"""Warn about fields of a pod that stop at the Supervisor, so that the service would fail in silence.

The scenarios `fields` of `make test-services` compare each field with its effect on an ordinary program. A manifest
shows neither the user of its image nor that of its package, so these checks assume the usual ones: root, and 42.
The exception is a public plan that is known to run its service as root.
"""

import stat
from collections.abc import Iterator, Mapping
from typing import Any

from webhook.admission.warnings import Detector, ReviewedWorkload
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.findings.warning import kinds_of
from webhook.common.names.keys import SERVICE_USER
from webhook.common.objects.raw import mapping, objects, sequence, string
from webhook.common.objects.volumes import PROJECTIONS, has_credentials, projected_modes, var_folder
from webhook.common.text import truncate
from webhook.inject import image_files
from webhook.inject.filesystem import identity_of, runs_only_as_root
from webhook.inject.privileges import can_change_user, capabilities_in, has_capability
from webhook.inject.volumes import mounts_by_path

Fields = Mapping[str, Any]

_MAX_NAME_LENGTH = 24
_TOKEN = "its ServiceAccount's token"  # noqa: S105 -- a part of a message

_FOR_THE_SUPERVISOR = frozenset({"CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "SETGID", "SETUID"})
"""The capabilities that a pod adds back after it has dropped all, so that the Supervisor can change the user."""

_FIRST_UNPRIVILEGED_PORT = 1024
_PORT_SYSCTL = "net.ipv4.ip_unprivileged_port_start"


def _pod_spec(reviewed: ReviewedWorkload) -> Fields:
    return mapping(reviewed.injected, "spec")


def _changes_user(reviewed: ReviewedWorkload) -> bool:
    if reviewed.outcome.spec is None or (reviewed.protection and reviewed.protection.plan.runs_as_root):
        return False
    return identity_of(_pod_spec(reviewed), reviewed.container).root and can_change_user(reviewed.container)


def _check_groups(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find the groups that the Supervisor drops. fsGroup matters only if it guards a file."""
    if not _changes_user(reviewed):
        return
    spec, container = _pod_spec(reviewed), reviewed.injected_container
    security, cure = mapping(spec, "securityContext"), f"runAsUser: {SERVICE_USER}"
    group = security.get("fsGroup")
    is_reported = PodWarning.DATA_NOT_WRITABLE in kinds_of(reviewed.outcome.warnings)
    if group not in (None, SERVICE_USER) and not is_reported and _needs_fs_group(spec, container):
        yield {"field": "fsGroup", "group": group, "cure": f"{cure}, or fsGroup: {SERVICE_USER}"}
    if others := [group for group in sequence(security, "supplementalGroups") if group != SERVICE_USER]:
        yield {"field": "supplementalGroups", "group": others[0], "cure": cure}
    if (group := identity_of(spec, container).group) not in (None, 0, SERVICE_USER):
        yield {"field": "runAsGroup", "group": group, "cure": f"{cure}, or it may not even start"}


def _check_private_files(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find files that only root can read. Any fsGroup lets its members read them, which `_check_groups` judges."""
    if _changes_user(reviewed) and mapping(_pod_spec(reviewed), "securityContext").get("fsGroup") is None:
        spec = _pod_spec(reviewed)
        if files := _private_files(spec, reviewed.injected_container, has_owner=runs_only_as_root(spec)):
            yield {"files": files}


def _needs_fs_group(spec: Fields, container: Fields) -> bool:
    """Return whether the container has private files, or storage whose permissions the manifest does not show."""
    has_storage = any(
        len(volume) > 1 and volume.keys().isdisjoint((*PROJECTIONS, "emptyDir", "image"))
        for volume in _mounted_volumes(spec, container)
    )
    return has_storage or bool(_private_files(spec, container, has_owner=True))


def _mounted_volumes(spec: Fields, container: Fields) -> Iterator[Fields]:
    """Yield the volume of each name that the container mounts. An unknown name is a StatefulSet's claim template."""
    volumes = {string(volume, "name"): volume for volume in objects(spec, "volumes")}
    for name in dict.fromkeys(string(mount, "name") for mount in objects(container, "volumeMounts")):
        yield volumes.get(name, {"name": name, "persistentVolumeClaim": {}})


def _private_files(spec: Fields, container: Fields, *, has_owner: bool) -> str:
    """Describe the first mounted files that other users cannot read, or return "" if there are none."""
    for volume in _mounted_volumes(spec, container):
        is_closed = any(not mode & stat.S_IROTH for mode in projected_modes(volume, SERVICE_USER))
        if is_closed or (has_owner and has_credentials(volume)):
            return f"the volume {truncate(string(volume, 'name'), _MAX_NAME_LENGTH)}"
    return _TOKEN if has_owner and spec.get("automountServiceAccountToken") is not False else ""


def _check_capabilities(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find privileges that are meant for the service. Linux clears them when a process gives up root."""
    if not _changes_user(reviewed):
        return
    container = reviewed.container
    added = capabilities_in(container, "add") - _FOR_THE_SUPERVISOR
    if mapping(container, "securityContext").get("privileged") is True:
        yield {"privilege": "privileged", "cure": "set pkg_svc_user=root in its plan"}
    elif others := added - {"NET_BIND_SERVICE"}:
        yield {"privilege": truncate(min(others), _MAX_NAME_LENGTH), "cure": "drop SETUID to run it as root"}
    elif added and _has_privileged_port(_pod_spec(reviewed), container):
        yield {"privilege": "NET_BIND_SERVICE", "cure": f"set {_PORT_SYSCTL}"}


def _has_privileged_port(spec: Fields, container: Fields) -> bool:
    if any(sysctl.get("name") == _PORT_SYSCTL for sysctl in objects(mapping(spec, "securityContext"), "sysctls")):
        return False
    ports = (port.get("containerPort") for port in objects(container, "ports"))
    return any(isinstance(port, int) and port < _FIRST_UNPRIVILEGED_PORT for port in ports)


def _check_signals(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    if _changes_user(reviewed) and not has_capability(reviewed.container, "KILL"):
        yield {}


def _check_parent_of_mounts(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a folder var that the runtime creates, so that the Supervisor does not set its owner.

    See habitat-sh/habitat, components/core/src/fs.rs, `create_svc_owned_dir`. That harms only a service that writes
    beside the volume, as one that stores something in var usually does with its pid file or its log.
    """
    if reviewed.outcome.spec is None:
        return
    spec, folder = _pod_spec(reviewed), var_folder(reviewed.outcome.spec.service)
    mounts = mounts_by_path(reviewed.injected_container)
    below = [mount for path, mount in mounts.items() if path.startswith(f"{folder}/") and not mount.get("readOnly")]
    if not below or folder in mounts:
        return
    is_root = identity_of(spec, reviewed.container).root
    is_affected = _changes_user(reviewed) if is_root else not image_files.creates_parents(mounts)
    volumes = _mounted_volumes(spec, {"volumeMounts": below})
    if is_affected and any(volume.keys().isdisjoint((*PROJECTIONS, "image")) for volume in volumes):
        yield {}


def _check_container_fields(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find fields that apply to the container's first process, which is not the service."""
    if reviewed.outcome.spec is None:
        return
    container, no_exit = reviewed.container, "its exit does not end the container"
    if container.get("stdin") is True:
        yield {"field": "stdin", "advice": "it reads /dev/null, so give it a file or a port"}
    sets_path = any(variable.get("name") == "PATH" for variable in objects(container, "env"))
    if sets_path and reviewed.outcome.spec.options.entrypoint != "custom":
        yield {"field": "env PATH", "advice": "the image's entrypoint replaces it, so set it in the run hook"}
    if string(mapping(container, "lifecycle"), "stopSignal") not in ("", "SIGTERM"):
        yield {"field": "lifecycle.stopSignal", "advice": "remove it, and set pkg_shutdown_signal in the plan"}
    if container.get("restartPolicyRules"):
        yield {"field": "restartPolicyRules", "advice": no_exit}
    elif container.get("restartPolicy") in ("Never", "OnFailure"):
        yield {"field": "the container's restartPolicy", "advice": no_exit}
    if string(container, "terminationMessagePath") not in ("", "/dev/termination-log"):
        yield {"field": "terminationMessagePath", "advice": no_exit}


FIELD_CHECKS: Mapping[ApplyWarning, Detector] = {
    ApplyWarning.GROUP_DROPPED: _check_groups,
    ApplyWarning.FILES_UNREADABLE: _check_private_files,
    ApplyWarning.CAPABILITY_DROPPED: _check_capabilities,
    ApplyWarning.SERVICE_NOT_SIGNALED: _check_signals,
    ApplyWarning.FOLDER_LEFT_TO_ROOT: _check_parent_of_mounts,
    ApplyWarning.FIELD_IGNORED: _check_container_fields,
}
