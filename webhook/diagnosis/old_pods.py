"""Recognize the pods of earlier versions that `status` and `doctor` report, because they still run as they did then."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.findings.doctor_codes import DoctorCode
from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.model import Finding
from webhook.common.names.keys import LAUNCH_SCRIPT, PREFIX, PRIVATE_FILES, RECOMMENDED, SERVICE_USER
from webhook.common.objects.raw import annotations_of, containers_of, mapping, sequence, string
from webhook.common.objects.volumes import data_folder, is_persistent
from webhook.inject import Outcome, files, fs_group, volume_owner
from webhook.inject.annotations.spec import Gateway, SupervisorSpec
from webhook.inject.gateway import GATEWAY_AUTH, cannot_close
from webhook.inject.launch_script import SCRIPT_VOLUME
from webhook.inject.lifecycle import DEFAULT_GRACE_SECONDS, STOP_SECONDS
from webhook.inject.record import InjectionRecord
from webhook.inject.record import read as read_record
from webhook.inject.script_facts import NO_SCRIPT, ScriptFacts
from webhook.inject.shell import FROM_ENTRYPOINT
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


def changed_defaults(pod: Mapping[str, Any], outcome: Outcome) -> tuple[DoctorCode, str] | None:
    """Say how a pod or a template of a version before 0.12.0 would differ now, because a default has changed."""
    if cannot_close(outcome.problems):
        conflicts = "; ".join(problem.what for problem in outcome.problems)
        return DoctorCode.REFUSED_AFTER_UPGRADE, f"{conflicts}. To keep the gateway open, set {GATEWAY_AUTH}: none"
    changes = [f"{change} ({step})" for change, step in _changes(pod, outcome)]
    return (DoctorCode.NEXT_POD_DIFFERS, f"from version 0.12.0, a new pod {'; '.join(changes)}") if changes else None


def _changes(pod: Mapping[str, Any], outcome: Outcome) -> Iterator[tuple[str, str]]:
    """Yield each change, and the step that keeps the earlier behavior."""
    spec, record = outcome.spec, outcome.record
    if spec is None or record is None:
        return
    options, scripts = spec.options, [ScriptFacts.from_json(entry) or NO_SCRIPT for entry in record.scripts.values()]
    if spec.gateway.is_closed_by_webhook and _was_open(pod, spec):
        yield "closes its gateway", f"undo with {GATEWAY_AUTH}: none"
    if files.CONFIG_COPY_VOLUME in record.added.get("volumes", ()) and "config_update" not in spec.sources:
        yield "keeps the configuration that an init container copies", f"undo with {PREFIX}config-update: live"
    seconds = max((facts.stop_seconds for facts in scripts), default=0)
    is_new = seconds <= DEFAULT_GRACE_SECONDS or "preStop" not in record.added.get("lifecycle", ())
    if options.shutdown_timeout is None and seconds > STOP_SECONDS and is_new:
        yield f"gives its service {seconds} s to stop", f'undo with {PREFIX}shutdown-timeout: "{STOP_SECONDS}"'
    if options.topology != "leader" and any(facts.ports and not facts.requires_ports for facts in scripts):
        step = f"only if it opens none, set {PREFIX}ready-port: none"
        yield "is not Ready before other pods can reach one of its ports", step
    has_group = "supplementalGroups" in record.added.get("securityContext", ())
    if has_group or fs_group.CONTAINER in record.added.get("initContainers", ()):
        yield "has no fsGroup", f"undo with securityContext: {{fsGroup: {SERVICE_USER}}}"
    mounts = (mount for container in containers_of(pod) for mount in sequence(container, "volumeMounts"))
    has_marker = annotations_of(pod).get(RECOMMENDED) == "true" and volume_owner.first_marker(spec) in mounts
    if has_marker and volume_owner.is_from_terraform(pod):
        yield "opens private files to its group", f"after the upgrade, set {RECOMMENDED}: {PRIVATE_FILES}"
    waits_by_script = any(facts.checks_process and not facts.requires_ports for facts in scripts)
    if outcome.shell == FROM_ENTRYPOINT and not (waits_by_script or options.config_from_env or options.files_secret):
        line = f"command: [hab, sup, run, {options.package or 'ORIGIN/' + spec.service}], {PREFIX}entrypoint: custom"
        yield "needs /bin/sh in its image", f"only if it has none, set {line}"


def _was_open(pod: Mapping[str, Any], spec: SupervisorSpec) -> bool:
    """Return whether nothing has asked to close the gateway, or the earlier version has ignored that default."""
    earlier = read_record(annotations_of(pod))
    was_ignored = spec.gateway is Gateway.LOOPBACK or (earlier is not None and earlier.ignores_gateway_default)
    return was_ignored or "gateway_auth" not in spec.sources
