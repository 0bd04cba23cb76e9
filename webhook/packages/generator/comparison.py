"""Compare the finished manifest with the live objects, and name everything that `kubectl apply` would change.

No other module reports a change, so none has to remember to. A note shows values only for the fields that cannot hold a
secret: an image, the number of replicas, and the spec of a Service or a PodDisruptionBudget.
"""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from webhook.common.commands import command
from webhook.common.names.keys import USER_TOML
from webhook.common.objects.raw import mapping, string
from webhook.packages.generator.existing import Existing, StoredObject
from webhook.packages.generator.fields import (
    CLUSTER_IP,
    CONFIG,
    POD,
    PROBE_HANDLERS,
    REPLICAS,
    SELECTOR,
    TEMPLATE,
    FieldPath,
    Fields,
    field_name,
    split_object,
)
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import parse_settings, toml_key
from webhook.packages.generator.settings import LAST_CONFIG_FLAGS

_WORKLOAD = "the running workload"
_PUBLIC_SPECS = ("Service", "PodDisruptionBudget")
_CONTENT = (("metadata", "labels"), ("metadata", "annotations"), ("spec",), ("data",))
_PODS = (TEMPLATE, REPLICAS)
_IGNORED = {
    ("metadata", "annotations", LAST_CONFIG_FLAGS),
    ("spec", "volumeClaimTemplates", "data", "spec", "resources"),  # `notes` has the steps for another size.
    CLUSTER_IP,  # The API server keeps a Service's address.
    ("spec", "clusterIPs"),
}


def change_notes(documents: Sequence[Mapping[str, Any]], workload: WorkloadOptions, existing: Existing) -> list[str]:
    """Return the notes for all documents of a manifest, of which the first is the workload."""
    notes = list(_workload_notes(documents[0], workload, existing)) if existing.workload else []
    created, unread = [], {}
    for document in documents[1:]:
        kind, name = document["kind"], document["metadata"]["name"]
        live = existing.objects.get((kind, name))
        if live:
            notes += _object_notes(document, live, f"{kind} {name}", workload)
        elif live is not None and live.error:
            unread[f"{kind} {name}"] = live.error
        elif live is not None:
            created.append(f"{kind} {name}")
    if created and existing.workload:
        notes.append(f"the manifest adds {', '.join(created)} beside {_WORKLOAD}")
    if unread and existing.workload:
        reason = next(iter(unread.values()))
        notes.append(f"the manifest may undo your edits of {', '.join(unread)}, which could not be read: {reason}")
    return notes


def _workload_notes(document: Mapping[str, Any], workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    running = existing.workload
    subject = _WORKLOAD if running.kind in ("", document["kind"]) else f"the pods, compared with the {running.kind}'s"
    before = parse_settings(running.option("config"))
    if not workload.has_unknown_settings:
        before |= parse_settings(existing.config.values.get(USER_TOML, ""))
    after = workload.own_settings
    before = workload.env_settings | before  # `own_edits` keeps the variables.
    differing = [path for path in before | after if before.get(path) != after.get(path)]
    inline = parse_settings(running.option("config"))
    dropped = [path for path in differing if path in inline and path not in after]
    if dropped:
        yield (
            f"the manifest removes {', '.join(map(toml_key, dropped))} from the settings of {_WORKLOAD}: to keep a "
            "setting, repeat it with --config"
        )
    others = [path for path in differing if path in after or path not in inline]
    yield from _describe(others, before, after, toml_key, f"the settings of {_WORKLOAD}")
    # The annotation is named only if no setting explains its change, as for an edited comment.
    yield from _object_notes(document, running, subject, workload, ignored={CONFIG} if differing else set())


def _object_notes(
    document: Mapping[str, Any],
    stored: StoredObject,
    subject: str,
    workload: WorkloadOptions,
    ignored: Iterable[FieldPath] = (),
) -> Iterator[str]:
    printed, live = _below(split_object(document), _CONTENT), _below(stored.fields, _CONTENT)
    if string(stored.raw, "kind") == document["kind"]:
        remaining = {path: live[path] for path in stored.left_by_apply(printed) if path in live}
    else:  # The pods move to another workload, which inherits nothing.
        printed, live, remaining = _below(printed, _PODS), _below(live, _PODS), {}
    if document["kind"] == "Service" and (labels := _omitted_labels(printed[SELECTOR], stored)):
        # Their fate depends on how the user applies the manifest, so they count as no change.
        live[SELECTOR] = {key: value for key, value in live[SELECTOR].items() if key not in labels}
        yield _selector_note(labels, subject)
    result, skipped = remaining | printed, {*_IGNORED, *ignored}
    changed = [path for path in live | result if live.get(path) != result.get(path)]
    differing = [path for path in changed if path not in skipped]
    public = {REPLICAS, (*POD, "containers", workload.name, "image")}

    def values(path: FieldPath) -> str:
        is_public = path in public or (path[0] == "spec" and document["kind"] in _PUBLIC_SPECS)
        is_shown = is_public and path in live and path in result
        part = f"{path[-1]} " if path[1] == "ports" else ""
        return f" ({part}from {_text(live[path])} to {_text(result[path])})" if is_shown else ""

    yield from _refusal_notes(printed, remaining, stored.raw, subject, workload)
    yield from _describe(differing, live, result, lambda path: field_name(path, workload.name), subject, values)
    if subject == _WORKLOAD and _starts_rollout(changed, live, result):
        yield "the manifest has another pod template, so applying it starts a rollout, which replaces each pod"


def replaces_pods(document: Mapping[str, Any], running: StoredObject) -> bool:
    """Return whether applying a workload of the same kind starts a rollout, at the latest when it is resumed."""
    printed, live = split_object(document), running.fields
    result = {path: live[path] for path in running.left_by_apply(printed)} | printed | {("spec", "paused"): False}
    return _starts_rollout((path for path in live | result if live.get(path) != result.get(path)), live, result)


def _starts_rollout(changed: Iterable[FieldPath], before: Fields, after: Fields) -> bool:
    """Return whether Kubernetes replaces running pods by itself after these changes of a workload."""
    has_pods = 0 not in (before.get(REPLICAS), after.get(REPLICAS))
    is_held = after.get(("spec", "paused")) or after.get(("spec", "updateStrategy"), {}).get("type") == "OnDelete"
    return has_pods and not is_held and any(path[: len(TEMPLATE)] == TEMPLATE for path in changed)


def _omitted_labels(selector: Mapping[str, str], service: StoredObject) -> dict[str, str]:
    return {key: value for key, value in service.unapplied_selector().items() if key not in selector}


def _selector_note(labels: Mapping[str, str], subject: str) -> str:
    listed = ",".join(f"{key}={value}" for key, value in labels.items())
    return (
        f"the manifest lacks {listed} in the selector of {subject}: `kubectl apply` leaves that in the Service, but a "
        "server-side apply reports a conflict, or removes it if forced. To make it permanent, add it to the manifest"
    )


def _below(fields: Fields, parents: Sequence[FieldPath]) -> Fields:
    return {path: value for path, value in fields.items() if any(path[: len(parent)] == parent for parent in parents)}


def _describe(
    differing: Iterable[FieldPath],
    before: Fields,
    after: Fields,
    name_of: Callable[[FieldPath], str],
    subject: str,
    values: Callable[[FieldPath], str] = lambda _path: "",
) -> Iterator[str]:
    """Yield up to three notes. Several fields can share a name, such as those of a probe. No list is shortened."""
    names_before, names_after = set(map(name_of, before)), set(map(name_of, after))
    details: dict[str, str] = {}
    for path in differing:
        details[name_of(path)] = details.get(name_of(path), "") + values(path)
    for verb, preposition, names in (
        ("changes", "in", names_before & names_after),
        ("removes", "from", names_before - names_after),
        ("adds", "to", names_after - names_before),
    ):
        if listed := [name + detail for name, detail in details.items() if name in names]:
            yield f"the manifest {verb} {', '.join(listed)} {preposition} {subject}"


def _text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value)


def _refusal_notes(
    printed: Fields, remaining: Fields, live: Mapping[str, Any], subject: str, workload: WorkloadOptions
) -> Iterator[str]:
    """Yield a note for each conflict. `remaining` has the live fields that kubectl would leave beside the printed."""
    refused = f"kubectl apply refuses this manifest, because {subject} has"
    ports = _port_numbers(printed)
    for (parent, name), number in _port_numbers(remaining).items():
        if wanted := ports.get((parent, name)):
            keys = "port and targetPort" if parent == ("spec",) else "containerPort"
            step = f"first change its {keys} to {wanted} with `kubectl edit`"
            yield f"{refused} the name {name} for the port {number}: {step}"
    for path in remaining:
        if path[-1] in PROBE_HANDLERS and path[-2] == "readinessProbe" and (*path[:-1], "exec") in printed:
            yield f"{refused} a readiness probe with {path[-1]}: remove --ready-command, or first remove that probe"
    if ("spec", "minAvailable") in remaining and ("spec", "maxUnavailable") in printed:
        yield f"{refused} minAvailable: first replace that with maxUnavailable: 1 in `kubectl edit`"
    address = mapping(live, "spec").get("clusterIP")
    if address and (address == "None") != (printed.get(CLUSTER_IP) == "None"):
        yield service_address_note(live["metadata"]["name"], workload, is_headless=address == "None")


def service_address_note(name: str, workload: WorkloadOptions, *, is_headless: bool) -> str:
    """Return the steps for a Service whose clusterIP would have to change, which the API server never allows."""
    problem = (
        f"the Service {name} stays headless, so a bind cannot use it. To give it an address"
        if is_headless
        else f"kubectl apply refuses this manifest, because the Service {name} has an address. To make it headless"
    )
    delete = command("{} delete service {}", workload.kubectl, name)
    return f"{problem}, delete it, and then apply it again. Its name does not resolve in between: {delete}"


def _port_numbers(fields: Fields) -> dict[tuple[FieldPath, str], str]:
    """Return the number of each named port, by the path of its container or Service, and by its name."""
    numbers = {}
    for path, value in fields.items():
        if path[: len(POD)] == POD and path[len(POD) + 2 : -1] == ("ports",) and "name" in value:
            numbers[path[:-2], value["name"]] = path[-1].partition("/")[0]
        elif path[:2] == ("spec", "ports") and path[-1] == "name":
            numbers[path[:1], value] = path[2].partition("/")[0]
    return numbers
