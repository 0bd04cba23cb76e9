"""Warn about an update after which the new pods would not have the data of the old ones.

The two versions of the workload are compared after their injection, so that defaults, the policy, and flags in `args`
count, and another spelling of the same setting does not. Only old pods with evidence of data are considered.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.admission.storage import (
    CLAIM,
    CLAIM_TEMPLATE,
    DataLocation,
    data_location,
    deletes_data_when_scaled,
    first_ordinal,
    location_of,
    recreates_pods,
)
from webhook.admission.warnings import Detector, ReviewedWorkload
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.names.keys import INJECTED, PREFIX
from webhook.common.objects.raw import annotations_of, mapping, sequence
from webhook.common.objects.volumes import outlives_pod, var_folder
from webhook.common.text import truncate
from webhook.inject.annotations.container import OWN_KEY_FLAGS, OWN_KEY_VARIABLES
from webhook.inject.annotations.spec import SupervisorSpec

_BACK_UP = "back it up, or undo the edit"
_MAX_NAME_LENGTH = 36


@dataclass(frozen=True, slots=True)
class _Edit:
    """Two versions of a workload that are both injected. The old pods keep data, and the new ones are not stateless."""

    old: ReviewedWorkload
    old_spec: SupervisorSpec
    new: ReviewedWorkload
    new_spec: SupervisorSpec

    @classmethod
    def of(cls, new: ReviewedWorkload) -> _Edit | None:
        old, new_spec = _previous_with_data(new), new.outcome.spec
        if old is None or old.outcome.spec is None or new_spec is None or new_spec.options.stateless:
            return None
        return cls(old, old.outcome.spec, new, new_spec)

    @property
    def keeps_volume(self) -> bool:
        """Whether the new pods find the data of the old ones on their volumes."""
        location = data_location(self.old)
        return location is not None and location == data_location(self.new)

    @property
    def stops_all_pods(self) -> bool:
        """Whether no old pod runs when the first new one starts."""
        return self.old.replicas == 0 or self.new.replicas == 0 or recreates_pods(self.new)

    def advice(self, safe_way: str) -> str:
        """Return what to do. During a rollout, the pods with the data may already have the new settings."""
        return "safe only if this undoes an edit" if self.old.is_rolling_out else safe_way


def _previous_with_data(reviewed: ReviewedWorkload) -> ReviewedWorkload | None:
    """Return the previous version if its pods show evidence of data, and that data still exists."""
    old = reviewed.before
    if old is None or old.protection is None or not old.protection.data.is_evident:
        return None
    return old if old.replicas != 0 or old.protection.data.is_persistent else None


def _changed_membership(edit: _Edit) -> Iterator[str]:
    """Yield the settings that keep the new pods from joining the group of the old ones."""
    old, new = edit.old_spec, edit.new_spec
    if old.in_ring != new.in_ring:
        yield "discovery"
    elif old.in_ring and old.options.ring != new.options.ring:
        if "ring" in old.sources or "ring" in new.sources or old.group_path == new.group_path:
            yield "ring"  # Otherwise, it only follows the service group.
    elif _ring_key(edit.old, old) != _ring_key(edit.new, new):  # Another ring has another managed key anyway.
        yield "ring-key"
    if old.service != new.service:
        yield "package" if new.options.package else "service"
    yield from (name for name in ("group", "org") if getattr(old.options, name) != getattr(new.options, name))


def _ring_key(reviewed: ReviewedWorkload, spec: SupervisorSpec) -> dict[str, object]:
    """Return the flags and variables that give the Supervisor its key, whether the webhook or the user has set them."""
    sources: dict[str, object] = {flag: spec.command.value(flag) for flag in OWN_KEY_FLAGS}
    for variable in sequence(reviewed.injected_container, "env"):
        if variable.get("name") in OWN_KEY_VARIABLES:
            secret = mapping(mapping(variable, "valueFrom"), "secretKeyRef")
            sources[variable["name"]] = (variable.get("value") or "", secret.get("name"), secret.get("key"))
    return sources


def _check_group(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    edit = _Edit.of(reviewed)
    if edit is None or not (edit.old.has_leader_topology and edit.new.has_leader_topology):
        return
    location = data_location(edit.old)
    can_move = edit.keeps_volume and not deletes_data_when_scaled(edit.new)
    if edit.stops_all_pods and (can_move or (location and not edit.keeps_volume)):
        return  # The data moves with its volumes, or the warning about the volume says that it does not.
    is_on_claims = can_move and location is not None and location.kind in (CLAIM, CLAIM_TEMPLATE)
    advice = edit.advice("scale to 0 and back, or undo it" if is_on_claims else _BACK_UP)
    yield from ({"setting": PREFIX + name, "advice": advice} for name in _changed_membership(edit))


def _check_topology(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    edit = _Edit.of(reviewed)
    if edit is None or edit.old.has_leader_topology == edit.new.has_leader_topology:
        return
    if data_location(edit.old) is None:
        yield {"risk": "the data is lost with the old pods", "advice": edit.advice(_BACK_UP)}
    elif edit.new.has_leader_topology:
        if edit.old.replicas not in (0, 1):
            yield {"risk": "the data of one pod replaces that of the others", "advice": edit.advice(_BACK_UP)}
    elif {edit.old.replicas, edit.new.replicas} - {0, 1}:
        yield {
            "risk": "the pods no longer share their data",
            "advice": edit.advice("run new with --replicas 1 first, or undo it"),
        }


def _check_stalled_rollout(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a standalone pod that still runs when the first member of its new leader group starts."""
    edit = _Edit.of(reviewed)
    if edit is None or edit.old.has_leader_topology or not edit.new.has_leader_topology:
        return
    if edit.stops_all_pods or not edit.keeps_volume or edit.old.replicas != 1:
        return  # With several pods or another volume, the other warnings say what is lost.
    if reviewed.workload.kind != "StatefulSet":
        yield {"step": "scale to 0 and back"}
    elif edit.new.replicas != 1:
        yield {"step": f"delete the old pod, whose name ends in -{first_ordinal(edit.old)}"}


def _check_volume(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    edit = _Edit.of(reviewed)
    if edit is None or data_location(edit.old) is None:
        return
    old, new = edit.old_spec, edit.new_spec
    if edit.keeps_volume:
        paths = {mount.get("mountPath") for mount in sequence(edit.old.injected_container, "volumeMounts")}
        before, after = _var_location(edit.old, old), _var_location(edit.new, new)
        if var_folder(old.service) in paths and before and before != after:
            advice = "copy the data, or undo the edit" if after else "if it has data, run new with --keep-var"
            has_data = bool(edit.old.protection and edit.old.protection.plan.data_in_var)
            yield {"setting": "the mount of var", "advice": edit.advice(advice), "is_sure": has_data}
        return
    changes = {
        PREFIX + "data-claim": old.options.data_claim != new.options.data_claim,
        PREFIX + "data-volume": old.options.data_volume != new.options.data_volume,
        PREFIX + "service": old.service != new.service,
        "ordinals.start": first_ordinal(edit.old) != first_ordinal(edit.new),
    }
    setting = next((name for name, has_changed in changes.items() if has_changed), "the data folder's mount")
    before, after = data_location(edit.old), data_location(edit.new)
    # Another path on the same volume repairs a service that could not write to the old one.
    is_same_volume = before and after and (before.kind, before.source) == (after.kind, after.source)
    yield {"setting": setting, "advice": edit.advice("copy the data, or undo the edit"), "is_sure": not is_same_volume}


def _var_location(reviewed: ReviewedWorkload, spec: SupervisorSpec) -> DataLocation | None:
    folder = var_folder(spec.service)
    is_persistent = outlives_pod(reviewed.injected, reviewed.injected_container, folder)
    return location_of(reviewed, folder) if is_persistent else None


def _check_injection(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find pods that lose what the webhook has given them: their group, or the mount of their data."""
    outcome = reviewed.outcome
    if outcome.spec or outcome.problems or INJECTED in annotations_of(reviewed.template):
        return
    old = _previous_with_data(reviewed)
    if old and old.outcome.spec:
        options = old.outcome.spec.options
        if old.has_leader_topology or (data_location(old) and (options.data_claim or options.data_volume)):
            yield {"reason": outcome.reason.code}


def _check_password(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find another Secret for the password with which members log in to each other, as a generator names one."""
    edit = _Edit.of(reviewed)
    if edit and edit.old.has_leader_topology and edit.new.has_leader_topology and not edit.stops_all_pods:
        old, new = (each.protection and each.protection.password_secret for each in (edit.old, edit.new))
        if old and new and old != new:
            yield {"secret": truncate(old, _MAX_NAME_LENGTH)}


def _sure_unless_stopped(detect: Detector) -> Detector:
    """Let an edit pass if all pods are stopped, which is the step by which a user moves data on purpose."""

    def check(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
        is_stopped = 0 in (reviewed.replicas, reviewed.before and reviewed.before.replicas)
        return (values | {"is_sure": False} if is_stopped else values for values in detect(reviewed))

    return check


EDIT_CHECKS: Mapping[ApplyWarning, Detector] = {
    ApplyWarning.EDIT_SPLITS_GROUP: _sure_unless_stopped(_check_group),
    ApplyWarning.EDIT_CHANGES_TOPOLOGY: _sure_unless_stopped(_check_topology),
    ApplyWarning.EDIT_STALLS_ROLLOUT: _check_stalled_rollout,
    ApplyWarning.EDIT_LEAVES_VOLUME: _sure_unless_stopped(_check_volume),
    ApplyWarning.EDIT_ENDS_INJECTION: _sure_unless_stopped(_check_injection),
    ApplyWarning.EDIT_CHANGES_PASSWORD: _check_password,
}
