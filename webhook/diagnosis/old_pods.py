"""Recognize the pods of earlier versions that `status` and `doctor` report, because they still run as they did then."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.findings.doctor_codes import DoctorCode
from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.model import Finding
from webhook.common.names.keys import LAUNCH_SCRIPT, PREFIX
from webhook.common.objects.raw import annotations_of, containers_of, mapping, string
from webhook.common.objects.volumes import data_folder, is_persistent
from webhook.inject.launch_obstacles import SCRIPT_VOLUME
from webhook.inject.record import InjectionRecord
from webhook.inject.script_facts import ScriptFacts
from webhook.inject.volumes import mounts_by_path

_RESTORE_COMMAND = "cp -ai ../saved/. ."
"""The launch script of the hardened pods of version 0.6.0 has this. It can lose the service's files."""

MAY_BYPASS_VOLUME = (
    "its newest data may be in an emptyDir instead of its volume, and a rollout would discard that: "
    f"first follow {DOCS_URL}/upgrade-uninstall.md#save-the-data-behind-a-replaced-link"
)
BYPASS_ADVICE = MAY_BYPASS_VOLUME[0].upper() + MAY_BYPASS_VOLUME[1:]


@dataclass(frozen=True, slots=True)
class OldTraits:
    """What only a pod of an earlier version has."""

    may_bypass_volume: bool = False
    """Whether version 0.6.0 may have made it write past its volume."""

    lacks_ordered_ids: bool = False
    """Whether it has the restart script of a version before 0.10.0, which leaves the first member id to chance."""

    ignores_gateway_default: bool = False
    """Whether a version before 0.12.0 has ignored a default that closes the gateway."""

    @classmethod
    def read(cls, pod: Mapping[str, Any], injection: InjectionRecord, launch: ScriptFacts) -> OldTraits:
        lacks_ordered_ids = launch.rejoins and not launch.orders_member_ids
        return cls(may_bypass_volume(pod), lacks_ordered_ids, injection.ignores_gateway_default)


def erased_files(pod: Mapping[str, Any]) -> Finding | None:
    """Return the finding about a pod whose restart erases files."""
    if not _restart_erases_files(pod):
        return None
    message = "a restart of the container erases what the service has written to /hab/svc or /tmp, except in data"
    return Finding(DoctorCode.RESTART_ERASES_FILES, message, advice=BYPASS_ADVICE if may_bypass_volume(pod) else "")


def _restart_erases_files(pod: Mapping[str, Any]) -> bool:
    return _RESTORE_COMMAND in string(annotations_of(pod), LAUNCH_SCRIPT)


def may_bypass_volume(pod: Mapping[str, Any]) -> bool:
    """Return whether the script may have replaced a link to a persistent volume with a copy.

    Only the image knows where its links lead. A volume on the data folder itself was never affected.
    """
    if not _restart_erases_files(pod):
        return False
    data = data_folder(string(mapping(mapping(pod, "metadata"), "labels"), PREFIX + "service"))
    for mounts in map(mounts_by_path, containers_of(pod)):
        if f"/{SCRIPT_VOLUME}" in mounts:
            writable = (mount for path, mount in mounts.items() if path != data and not mount.get("readOnly"))
            return any(is_persistent(pod, mount) for mount in writable)
    return False
