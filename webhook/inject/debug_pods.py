"""Recognize copies that `kubectl debug --copy-to` makes of injected pods, and keep them out of the ring.

A copy has the annotations of its original, but not the labels, so that no Service selects it. It may run a shell
instead of the Supervisor.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from webhook.common.names.keys import PEERS, PREFIX
from webhook.common.objects.raw import mapping, sequence
from webhook.inject.patch import Operation, Patch, Pod
from webhook.inject.record import InjectionRecord
from webhook.inject.uninject import PROBES, is_injected_probe, name_of

_RING_FLAGS = ("--peer=", "--peer-watch-file=", "--topology=")


def is_debug_copy(pod: Pod, record: InjectionRecord) -> bool:
    """Return whether a pod without an owner has injected variables, but none of the injected labels."""
    metadata, injected_labels = mapping(pod, "metadata"), record.members("labels")
    if not metadata.get("name") or metadata.get("ownerReferences"):
        return False
    if not injected_labels or not injected_labels.keys().isdisjoint(mapping(metadata, "labels")):
        return False
    variables = record.members("env")
    return any(
        variable.get("name") in variables
        for _, container in _containers_named(pod, record.container)
        for variable in sequence(container, "env")
    )


def leave_ring(pod: Pod, record: InjectionRecord) -> list[Operation]:
    """Return operations that remove injected probes, peers and the topology, and opt the copy out.

    The probes would make the kubelet restart a copy that runs a shell. The topology would make a lone Supervisor wait
    for a leader.
    """
    patch = Patch()
    for path, container in _containers_named(pod, record.container):
        injected_flags = {text for text in record.added.get("args", ()) if text.startswith(_RING_FLAGS)}
        present = sequence(container, "args")
        if not injected_flags.isdisjoint(present):
            patch.replace(f"{path}/args", [text for text in present if text not in injected_flags])
        for name in PROBES:
            if is_injected_probe(container, name, record):
                patch.replace(f"{path}/{name}", None)  # null means absent to the API server
    metadata = mapping(pod, "metadata")
    cleared = {PEERS: ""} if mapping(metadata, "annotations").get(PEERS) else {}
    patch.update(metadata, "/metadata", "annotations", {PREFIX + "inject": "false"} | cleared)
    return patch.operations


def _containers_named(pod: Pod, name: str) -> Iterator[tuple[str, Mapping[str, Any]]]:
    for kind in ("containers", "initContainers"):
        for index, container in enumerate(sequence(mapping(pod, "spec"), kind)):
            if name_of(container) == name:
                yield f"/spec/{kind}/{index}", container
