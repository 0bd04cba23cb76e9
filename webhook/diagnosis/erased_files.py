"""Recognize the hardened pods of version 0.6.0, whose launch script can lose the service's files."""

from collections.abc import Mapping
from typing import Any

from webhook.common.names.keys import LAUNCH_SCRIPT, PREFIX
from webhook.common.objects.raw import annotations_of, containers_of, mapping, string
from webhook.common.objects.volumes import data_folder, is_persistent
from webhook.inject.launch_script import SCRIPT_VOLUME
from webhook.inject.volumes import mounts_by_path

_RESTORE_COMMAND = "cp -ai ../saved/. ."


def restart_erases_files(pod: Mapping[str, Any]) -> bool:
    return _RESTORE_COMMAND in string(annotations_of(pod), LAUNCH_SCRIPT)


def may_bypass_volume(pod: Mapping[str, Any]) -> bool:
    """Return whether the script may have replaced a link to a persistent volume with a copy.

    Only the image knows where its links lead. A volume on the data folder itself was never affected.
    """
    if not restart_erases_files(pod):
        return False
    data = data_folder(string(mapping(mapping(pod, "metadata"), "labels"), PREFIX + "service"))
    for mounts in map(mounts_by_path, containers_of(pod)):
        if f"/{SCRIPT_VOLUME}" in mounts:
            writable = (mount for path, mount in mounts.items() if path != data and not mount.get("readOnly"))
            return any(is_persistent(pod, mount) for mount in writable)
    return False
