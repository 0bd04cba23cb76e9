"""Carry some edits of live Services and PodDisruptionBudgets into the manifest.

These are the edits that `kubectl apply` cannot undo after a patch: it leaves the user's field beside ours, and the API
server refuses or ignores the pair. They also stay if a manifest has made them, because this module's own output is such
a manifest. A further label of a selector stays only if a manifest has had it. `comparison` names all other edits.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from webhook.common.manifests.edit import edit_text, serialize_document
from webhook.common.manifests.nodes import read_stream, value_of
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import annotations_of, mapping, objects
from webhook.packages.generator.existing import Existing, StoredObject, StoredWorkload
from webhook.packages.generator.fields import (
    CLUSTER_IP,
)
from webhook.packages.generator.headless_service import GENERATED
from webhook.packages.generator.model import WorkloadOptions

_ROLES = (PREFIX + "leader", PREFIX + "follower")
_DESCRIPTIONS = {
    "clusterIP": "clusterIP: None",
    "minAvailable": "your minAvailable",
    "ports": "your port numbers",
    "selector": "your labels of the selector",
}


def keep_object_edits(manifest: str, workload: WorkloadOptions, existing: Existing) -> tuple[str, list[str]]:
    """Return the manifest with the edits, and notes on them."""
    if not existing.workload:
        return manifest, []
    texts, notes = [], []
    for part in read_stream(manifest, "the manifest"):
        document = value_of(part.root, "the manifest") if part.root else {}
        kind, name, spec = document["kind"], document["metadata"]["name"], mapping(document, "spec")
        stored, kept = existing.objects.get((kind, name), StoredObject()), {}
        if kind == "PodDisruptionBudget":
            kept = dict(_kept_of_budget(mapping(stored.raw, "spec"), workload, existing.workload))
        elif kind == "Service":
            kept = dict(_kept_of_service(spec, stored, workload, existing.workload.container))
        if not kept:
            texts.append(part.text)
            continue
        edited = document | {"spec": {key: value for key, value in {**spec, **kept}.items() if value is not None}}
        texts.append(edit_text(part, document, edited) or serialize_document(part, edited))
        names = ", ".join(_DESCRIPTIONS[key] for key, value in kept.items() if value is not None)
        notes.append(f"the manifest keeps {names} in {kind} {name}; use `kubectl edit` to change that")
    return "".join(texts), notes


def _kept_of_budget(
    live: Mapping[str, Any], workload: WorkloadOptions, running: StoredWorkload
) -> Iterator[tuple[str, Any]]:
    # The minimum of a larger group could refuse every eviction.
    if "minAvailable" in live and workload.replicas >= running.replicas:
        yield from (("maxUnavailable", None), ("minAvailable", live["minAvailable"]))


def _kept_of_service(
    spec: Mapping[str, Any], stored: StoredObject, workload: WorkloadOptions, container: Mapping[str, Any]
) -> Iterator[tuple[str, Any]]:
    live, selector = mapping(stored.raw, "spec"), mapping(spec, "selector")
    is_own_headless = stored.is_applied(CLUSTER_IP) and GENERATED not in annotations_of(stored.raw)
    if is_own_headless and live.get("clusterIP") == "None" and "clusterIP" not in spec:
        yield "clusterIP", "None"
    # A label that only a patch has set selects one side of a release, so it would go stale in a saved manifest.
    # A role does not go stale, but only the pods of a leader group have one.
    patched = stored.unapplied_selector().keys() - selector.keys()
    omitted = patched.difference(_ROLES) if workload.leader else patched.union(_ROLES)
    own = {key: value for key, value in mapping(live, "selector").items() if key not in omitted}
    if own.items() > selector.items():
        yield "selector", own
    printed = objects(spec, "ports")
    taken = {(port["port"], _protocol(port)) for port in printed}
    ports = [_with_own_number(port, live, container) for port in printed]
    ports = [old if (new["port"], _protocol(new)) in taken else new for old, new in zip(printed, ports, strict=True)]
    if ports != printed:
        yield "ports", ports


def _with_own_number(
    port: Mapping[str, Any], live: Mapping[str, Any], container: Mapping[str, Any]
) -> Mapping[str, Any]:
    """Keep a port that forwards to another number, such as 80 to 8080. `new` never prints that by itself."""
    declared = {entry.get("name"): entry.get("containerPort") for entry in objects(container, "ports")}
    running = declared.get(port["name"], port["port"])
    for own in objects(live, "ports"):
        target = own.get("targetPort", own["port"])
        is_same = own["name"] == port["name"] if own.get("name") else target in (running, port["name"])
        if is_same and _protocol(own) == _protocol(port) and own["port"] not in (target, running):
            return {**port, "port": own["port"], "targetPort": port["port"] if target == running else target}
    return port


def _protocol(port: Mapping[str, Any]) -> str:
    return str(port.get("protocol", "TCP"))
