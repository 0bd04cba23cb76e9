"""Inject a pod that was injected before.

The API server calls the webhook again if another webhook has changed the pod, and users edit or copy manifests that
were injected. In both cases three things are known: the pod, the record of what was written into it, and what a new
injection into the original pod would write.

- Variables, labels and probes that were edited since belong to the user (`uninject.py`). The new injection respects
  them. This also preserves probes that a service mesh has rewritten.
- A wrapper that another webhook has put before the command stays (`wrapped.py`). Fields that it has dropped return,
  except for the `sleep` action, without which the pod is invalid (`lifecycle.py`).
- Other injected parts are updated in place. Fields that were added to them stay as long as the injection writes the
  same part as before; fields that were added to the init container always stay.
- The user's own entries do not move. New entries follow the last injected one, so that variables after it can still use
  `$(POD_IP)`.

Comparing these three also shows whether anything has to change. No list of settings has to be kept for that.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.objects.raw import mapping, sequence
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.init_containers import INHERITED_FIELDS, SECURITY_FIELDS, is_injected_mount
from webhook.inject.member_dns import searches_of
from webhook.inject.patch import Operation, Pod, covers
from webhook.inject.record import InjectionRecord
from webhook.inject.uninject import (
    LIST_KEYS,
    PROBES,
    has_edited_timing,
    injected_entry_test,
    is_injected_probe,
    is_same,
    name_of,
    split_probe,
)

_CONTAINER_FIELDS = ("containers", "initContainers")


@dataclass(frozen=True, slots=True)
class Merge:
    """Combines an injected pod, which has `old_record`, with a new injection, which has `new_record`."""

    old_record: InjectionRecord
    new_record: InjectionRecord
    collector: ProblemCollector
    pod_exists: bool

    def merge_pod(self, present: Pod, desired: Pod) -> Pod:
        """Return the pod as it should be. `desired` is the original pod with the new injection applied."""
        current_spec, spec = mapping(present, "spec"), dict(desired["spec"])
        if self.old_record.container == self.new_record.container:
            self._merge_list("initContainers", current_spec, spec)
            for kind in _CONTAINER_FIELDS:
                current_by_name = {name_of(container): container for container in sequence(current_spec, kind)}
                if isinstance(spec.get(kind), list):
                    target = self.new_record.container
                    spec[kind] = [
                        self._merge_container(current_by_name[target], container)
                        if name_of(container) == target
                        else container
                        for container in spec[kind]
                    ]
        mounted = {
            mount["name"]
            for kind in _CONTAINER_FIELDS
            for container in sequence(spec, kind)
            for mount in sequence(container, "volumeMounts")
        }
        self._merge_list("volumes", current_spec, spec, mounted)
        if "searches" in self.new_record.added and sorted(searches_of(spec)) == sorted(searches_of(current_spec)):
            spec["dnsConfig"] = current_spec["dnsConfig"]  # A domain that was added after ours stays there.
        return {**desired, "spec": spec}

    def _merge_container(self, current: Mapping[str, Any], desired: Mapping[str, Any]) -> dict[str, Any]:
        merged = dict(desired)
        for name in ("env", "ports", "volumeMounts"):
            self._merge_list(name, current, merged)
        for name in PROBES:
            if merged.get(name) is not None and is_injected_probe(current, name, self.old_record):
                merged[name] = self._merge_probe(name, current, merged[name])
        return merged

    def _merge_probe(self, name: str, container: Mapping[str, Any], desired: dict[str, Any]) -> dict[str, Any]:
        """Return the desired probe, with the user's timing if that was edited."""
        current: dict[str, Any] = container[name]
        (_, timing), (action, injected_timing) = split_probe(current), split_probe(desired)
        merged = action | (timing if has_edited_timing(container, name, self.old_record) else injected_timing)
        return current if covers(current, merged) else merged

    def _merge_list(
        self, name: str, current: Mapping[str, Any], desired: dict[str, Any], mounted: Collection[Any] = ()
    ) -> None:
        """Reorder a list in `desired` to match its current order. A volume is kept as long as it is mounted."""
        if not isinstance(current.get(name), list):
            return
        key, was_injected = LIST_KEYS[name], injected_entry_test(name, self.old_record)
        old_sums, new_sums = self.old_record.members(name), self.new_record.members(name)
        injected = {item[key]: item for item in desired.get(name) or () if item.get(key) in new_sums}
        # An injected variable can have the name of one of the user's, which it follows.
        user_entries = iter([item for item in desired.get(name) or () if item is not injected.get(item.get(key))])
        merged: list[Any] = []
        insert_at = None
        for item in current[name]:
            if not was_injected(item):
                merged.append(next(user_entries))
                continue
            if item[key] in injected:
                sums = old_sums[item[key]], new_sums[item[key]]
                merged.append(self._merge_entry(name, item, injected.pop(item[key]), sums))
            elif item[key] in mounted and item[key] not in new_sums:
                merged.append(item)
            insert_at = len(merged)
        insert_at = len(merged) if insert_at is None else insert_at
        merged[insert_at:insert_at] = injected.values()
        if name == "initContainers" and injected:  # A new one must run before a Supervisor in a native sidecar.
            places = {item.get(key): place for place, item in enumerate(desired[name])}
            merged.sort(key=lambda item: places[item.get(key)])
        if merged:
            desired[name] = merged

    def _merge_entry(
        self, name: str, current: dict[str, Any], desired: dict[str, Any], sums: tuple[int | None, int | None]
    ) -> dict[str, Any]:
        """Return the current entry if the webhook would write the same one and it still has all its fields.

        A variable must not have additional fields, either: the policy was checked without them, and the record that
        claims the variable may be forged. `sums` are the checksums of the two entries when they were written.
        """
        old_sum, new_sum = sums
        if name == "initContainers":
            if self.pod_exists:  # Its settings show in the volumes, too. The target's image and size may have changed.
                return current
            return _with_seccomp(current, desired) if old_sum == new_sum else _merge_init_container(current, desired)
        if old_sum == new_sum and "emptyDir" in current and "emptyDir" in desired:
            return current  # The API server writes a sizeLimit in its own way, and other webhooks lower it.
        is_current = is_same if name == "env" else covers
        if old_sum == new_sum and is_current(current, desired):
            return current
        if old_sum == new_sum:
            label = current[LIST_KEYS[name]]
            self.collector.warn(PodWarning.EDIT_RESTORED, field=name, name=label)
        return desired


def _with_seccomp(current: dict[str, Any], desired: Mapping[str, Any]) -> dict[str, Any]:
    """Restore the seccomp profile, which Pod Security `restricted` requires, and webhooks from before 1.19 drop."""
    security, profile = mapping(current, "securityContext"), desired["securityContext"].get("seccompProfile")
    if security.get("seccompProfile") or not profile:
        return current
    return {**current, "securityContext": {**security, "seccompProfile": profile}}


def _merge_init_container(current: Mapping[str, Any], desired: Mapping[str, Any]) -> dict[str, Any]:
    """Return the desired container with the fields, variables, and mounts that others have added."""
    kept_fields = {key: value for key, value in current.items() if key not in (*INHERITED_FIELDS, "env")}
    security = {key: value for key, value in mapping(current, "securityContext").items() if key not in SECURITY_FIELDS}
    mounts = [mount for mount in sequence(current, "volumeMounts") if not is_injected_mount(mount)]
    # Version 0.6.0 has injected this variable.
    variables = [variable for variable in sequence(current, "env") if variable.get("name") != "HAB_LICENSE"]
    return {
        **kept_fields,
        **desired,
        **({"env": variables} if variables else {}),
        "securityContext": security | desired["securityContext"],
        "volumeMounts": [*desired["volumeMounts"], *mounts],
    }


def operations_between(present: Pod, desired: Pod) -> list[Operation]:
    """Return the operations that turn the first pod into the second, except for its annotations.

    A field that must be removed is replaced by null, which the API server treats as absent. RFC 6902's `remove` is
    never used.
    """
    labels = [{"labels": mapping(pod, "metadata").get("labels")} for pod in (present, desired)]
    present_spec, desired_spec = ({**mapping(pod, "spec")} for pod in (present, desired))
    operations = [*_differences("/metadata", *labels)]
    for kind in _CONTAINER_FIELDS:
        old, new = sequence(present_spec, kind), sequence(desired_spec, kind)
        if [container.get("name") for container in old] == [container.get("name") for container in new]:
            for index, (old_container, new_container) in enumerate(zip(old, new, strict=True)):
                operations += _differences(f"/spec/{kind}/{index}", old_container, new_container)
            present_spec.pop(kind, None)
            desired_spec.pop(kind, None)
    return [*operations, *_differences("/spec", present_spec, desired_spec)]


def _differences(path: str, current: Mapping[str, Any], desired: Mapping[str, Any]) -> Iterator[Operation]:
    for name in {**current, **desired}:
        old, new = current.get(name), desired.get(name)
        if old != new and (old or new):  # empty means absent
            yield {"op": "add" if old is None else "replace", "path": f"{path}/{name}", "value": new}
