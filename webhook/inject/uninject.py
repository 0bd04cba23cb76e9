"""Remove an injection: `uninject(apply(pod, inject(pod).operations))` is `pod` again.

Variables, labels, probes, hooks and mounts that were edited since the injection belong to the user and stay. Ports,
volumes and the init container have names that are reserved for the webhook, so they are always removed. So is the
injected action of a hook or a probe that has got a second one, because the API server accepts only one.
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from webhook.common.names.keys import EVICTABLE_VOLUMES, WRITTEN
from webhook.common.objects.raw import annotations_of, containers_of, mapping, sequence
from webhook.inject.annotations.kinds import PROBE_NAMES
from webhook.inject.member_dns import searches_of
from webhook.inject.membership import ROLE_LABELS
from webhook.inject.patch import Pod
from webhook.inject.record import NULL_SUFFIX, USERS_ARGS, InjectionRecord, checksums, read

PROBES = tuple(f"{name}Probe" for name in PROBE_NAMES)
LIST_KEYS = {"env": "name", "ports": "name", "volumeMounts": "mountPath", "volumes": "name", "initContainers": "name"}
"""The field that identifies the entries of each list."""

_ACTIONS = ("exec", "grpc", "httpGet", "tcpSocket")
_HOOK_ACTIONS = ("exec", "httpGet", "sleep", "tcpSocket")
_SERVER_DEFAULTS = {"apiVersion": "v1", "successThreshold": 1, "protocol": "HTTP1"}
"""From Kubernetes 1.38, the API server adds the protocol to each httpGet of a pod."""


def uninject(pod: Pod) -> Pod:
    """Return a new pod without the injection, or the same pod if it has no record of one."""
    record = read(annotations_of(pod))
    return pod if record is None else without_injection(pod, with_current_container(record, pod))


def with_current_container(record: InjectionRecord, pod: Pod) -> InjectionRecord:
    """Return the record with the present name of its container. A renamed container is recognized by its variables."""
    containers = containers_of(pod)
    if any(name_of(container) == record.container for container in containers):
        return record
    injected = record.members("env").keys()
    for container in containers:
        if injected and injected <= {variable.get("name") for variable in sequence(container, "env")}:
            return replace(record, container=name_of(container))
    return record


def name_of(container: Mapping[str, Any]) -> str:
    """Return the container's name. Containers of a Knative Service may have none."""
    return container.get("name") or ""


def without_injection(pod: Pod, record: InjectionRecord) -> Pod:
    """Return a new pod without what the record lists. Everything else is shared with `pod`."""
    metadata = dict(pod["metadata"])
    bare = {**pod, "metadata": metadata}
    if isinstance(pod.get("spec"), dict):
        spec = bare["spec"] = dict(pod["spec"])
        _remove_list_entries(spec, "initContainers", record)
        for kind in ("containers", "initContainers"):
            if isinstance(spec.get(kind), list):
                spec[kind] = [
                    _without_injected_parts(container, record) if name_of(container) == record.container else container
                    for container in spec[kind]
                ]
        _remove_list_entries(spec, "volumes", record)
        _remove_search_domain(spec, record)
        _remove_map_entries(spec, "securityContext", record.members("securityContext"), record)
    _remove_map_entries(metadata, "labels", record.members("labels") | dict.fromkeys(ROLE_LABELS), record)
    # A forged record must not hide other annotations, such as those that a policy checks.
    evictable = {key: checksum for key, checksum in record.members("annotations").items() if key == EVICTABLE_VOLUMES}
    _remove_map_entries(metadata, "annotations", dict.fromkeys(WRITTEN) | evictable, record)
    if "metadata" in record.created and not metadata:
        del bare["metadata"]
    return bare


def injected_entry_test(collection: str, record: InjectionRecord) -> Callable[[Any], bool]:
    """Return a predicate for whether an entry of a list was injected."""
    key, injected = LIST_KEYS[collection], record.members(collection)
    if collection == "env":
        return lambda item: item.get(key) in injected and is_unchanged(item, injected[item[key]])
    if collection == "volumeMounts":
        volumes = record.members("volumes")
        return lambda item: (
            item.get(key) in injected and (item.get("name") in volumes or is_unchanged(item, injected[item[key]]))
        )
    return lambda item: item.get(key) in injected


def is_unchanged(part: Any, checksum: int | None) -> bool:
    """Return whether a part still has the checksum that it was written with. None matches any part."""
    # A part that was copied from the user's probe may have been written with a default.
    return checksum is None or checksums([_without_defaults(part)]) == [checksum] or checksums([part]) == [checksum]


def is_emptied(part: Any) -> bool:
    """Return whether a part has lost all its fields, as a hook does in a webhook that does not know its action."""
    return isinstance(part, dict) and not any(part.values())


def is_same(part: Any, desired: Any) -> bool:
    """Return whether two parts are equal, apart from the defaults that the API server adds."""
    return bool(_without_defaults(part) == _without_defaults(desired))


def _without_defaults(value: Any) -> Any:
    """Return a value without the defaults that the API server adds."""
    if not isinstance(value, dict):
        return value
    return {
        key: _without_defaults(child)
        for key, child in value.items()
        if key not in _SERVER_DEFAULTS or _SERVER_DEFAULTS[key] != child
    }


def split_probe(probe: Mapping[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return a probe's action and its timing."""
    action = {key: value for key, value in probe.items() if key in _ACTIONS}
    return action, {key: value for key, value in probe.items() if key not in _ACTIONS}


def is_injected_probe(container: Mapping[str, Any], name: str, record: InjectionRecord) -> bool:
    """Return whether a probe was injected. Its timing may have been edited."""
    probe = container.get(name)
    if not isinstance(probe, dict) or not record.has_created(name):
        return False
    action, _timing = split_probe(probe)
    return is_unchanged(action, next(iter(record.sums.get(name, ())), None))


def has_edited_timing(container: Mapping[str, Any], name: str, record: InjectionRecord) -> bool:
    """Return whether the timing of an injected probe has changed since it was written."""
    probe, sums = container.get(name), record.sums.get(name)
    return isinstance(probe, dict) and bool(sums and not is_unchanged(split_probe(probe)[1], sums[-1]))


def _without_injected_parts(container: Mapping[str, Any], record: InjectionRecord) -> dict[str, Any]:
    bare = dict(container)
    _remove_args(bare, record)
    for name in ("env", "ports", "volumeMounts"):
        _remove_list_entries(bare, name, record)
    _remove_map_entries(bare, "lifecycle", record.members("lifecycle"), record)
    for name, checksum in record.members("lifecycle").items():
        if hook := mapping(mapping(bare, "lifecycle"), name):
            bare["lifecycle"][name] = _without_injected_action(hook, _HOOK_ACTIONS, checksum)
    for probe in PROBES:
        if is_injected_probe(container, probe, record):
            bare[probe] = {}
            _restore_empty_field(bare, probe, record)
        elif (sums := record.sums.get(probe)) and mapping(container, probe):
            bare[probe] = _without_injected_action(container[probe], _ACTIONS, sums[0])
    return bare


def _without_injected_action(part: Mapping[str, Any], kinds: Sequence[str], checksum: int | None) -> dict[str, Any]:
    """Return a hook or a probe without the injected action, if another one was merged into it."""
    actions = [kind for kind in kinds if part.get(kind) is not None]
    injected = next((kind for kind in actions if is_unchanged({kind: part[kind]}, checksum)), None)
    return {key: value for key, value in part.items() if key != injected or len(actions) == 1}


def _remove_args(container: dict[str, Any], record: InjectionRecord) -> None:
    """Remove injected args. Of several equal ones, the first was injected, unless the record says otherwise."""
    if isinstance(container.get("args"), list):
        user_counts, injected = (Counter(record.added.get(name, ())) for name in (USERS_ARGS, "args"))
        seen: Counter[str] = Counter()
        kept = []
        for text in container["args"]:
            if not user_counts[text] <= seen[text] < user_counts[text] + injected[text]:
                kept.append(text)
            seen[text] += 1
        container["args"] = kept
    _restore_empty_field(container, "args", record)


def _remove_search_domain(spec: dict[str, Any], record: InjectionRecord) -> None:
    if (injected := record.members("searches")) and (searches := searches_of(spec)):
        spec["dnsConfig"] = {**spec["dnsConfig"], "searches": [name for name in searches if name not in injected]}
        _restore_empty_field(spec["dnsConfig"], "searches", record)
        _restore_empty_field(spec, "dnsConfig", record)


def _remove_list_entries(parent: dict[str, Any], name: str, record: InjectionRecord) -> None:
    if isinstance(parent.get(name), list) and name in record.added:
        was_injected = injected_entry_test(name, record)
        parent[name] = [item for item in parent[name] if not was_injected(item)]
    _restore_empty_field(parent, name, record)


def _remove_map_entries(
    parent: dict[str, Any], name: str, injected: Mapping[str, int | None], record: InjectionRecord
) -> None:
    if isinstance(parent.get(name), dict):
        parent[name] = {
            key: value
            for key, value in parent[name].items()
            if key not in injected or not (is_unchanged(value, injected[key]) or is_emptied(value))
        }
    _restore_empty_field(parent, name, record)


def _restore_empty_field(parent: dict[str, Any], name: str, record: InjectionRecord) -> None:
    """Make an empty collection absent, null or empty, as it was before the injection."""
    if parent.get(name) in ([], {}):
        if name in record.created:
            del parent[name]
        elif name + NULL_SUFFIX in record.created:
            parent[name] = None
