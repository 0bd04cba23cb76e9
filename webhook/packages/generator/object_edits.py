"""Carry those edits of live Services and PodDisruptionBudgets into the manifest that `kubectl apply` cannot undo.

kubectl would leave such a field beside ours, and the API server would refuse the pair. The manifest undoes all other
edits of these objects, and `comparison` names them.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from webhook.common.manifests.edit import edit_text, serialize_document
from webhook.common.manifests.nodes import read_stream, value_of
from webhook.common.objects.raw import mapping, objects
from webhook.packages.generator.existing import Existing, StoredObject


def keep_object_edits(manifest: str, existing: Existing) -> tuple[str, list[str]]:
    """Return the manifest with the edits, and notes on them."""
    if not existing.workload:
        return manifest, []
    texts, notes = [], []
    for part in read_stream(manifest, "the manifest"):
        document = value_of(part.root, "the manifest") if part.root else {}
        kind, name, spec = document["kind"], document["metadata"]["name"], mapping(document, "spec")
        live = mapping(existing.objects.get((kind, name), StoredObject()).raw, "spec")
        kept = dict(_kept_fields(spec, live, existing.workload.container)) if live else {}
        if not kept:
            texts.append(part.text)
            continue
        edited = document | {"spec": {key: value for key, value in {**spec, **kept}.items() if value is not None}}
        texts.append(edit_text(part, document, edited) or serialize_document(part, edited))
        names = ", ".join(key for key, value in kept.items() if value is not None)
        notes.append(f"the manifest keeps {names} of {kind} {name}; use `kubectl edit` to change that")
    return "".join(texts), notes


def _kept_fields(
    spec: Mapping[str, Any], live: Mapping[str, Any], container: Mapping[str, Any]
) -> Iterator[tuple[str, Any]]:
    if "maxUnavailable" in spec:
        if "minAvailable" in live:
            yield from (("maxUnavailable", None), ("minAvailable", live["minAvailable"]))
        return
    # Only a server-side apply would remove a further label, as in a blue/green release.
    if mapping(live, "selector").items() > mapping(spec, "selector").items():
        yield "selector", live["selector"]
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
