"""Connect a pod to its ring: labels that the ring's Service selects, and the file with its peers.

The controller writes the peers into the annotation habitat.sh/peers, and the kubelet updates the file from it within a
second. A ConfigMap would take about a minute (testbed/supervisor.md#kubelet). The file is mounted in a directory,
because a subPath is never updated.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from webhook.common.names.keys import PEERS, PREFIX, RESTORE_LABEL
from webhook.common.names.rings import DEFAULT_RING
from webhook.common.objects.raw import mapping, string
from webhook.common.text import quote_value
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.annotations.flags import PEERS_DIRECTORY
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.patch import Patch, Pod
from webhook.inject.record import InjectionRecord
from webhook.inject.volumes import Storage

PEERS_VOLUME = "habitat-peers"
RING_LABEL = PREFIX + "ring"
JOINS_LABEL = PREFIX + "joins"
"""The label that names the ring of a pod with discovery dns or services.

The ring's Service selects habitat.sh/ring, so its name never resolves to such a pod itself. This matters because a
Supervisor that contacts its own address first contacts no other (testbed/supervisor.md#peers).
"""

DISCOVERY_LABEL = PREFIX + "discovery"
"""The label, with the value "services", of a pod that the controller must not introduce to its ring."""

LEADER_LABEL = PREFIX + "leader"
"""The label that the controller sets to "true" on the pod that leads its group."""
FOLLOWER_LABEL = PREFIX + "follower"
"""The label that the controller sets to "true" on the other Ready members of a leader group."""
ROLE_LABELS = {LEADER_LABEL: "the pod that leads", FOLLOWER_LABEL: "the pods that follow a leader"}
APPOINTMENT_LABEL = PREFIX + "leader-appointment"
UNHEALTHY_AFTER_LABEL = PREFIX + "leader-unhealthy-after"
FENCED_AFTER_LABEL = PREFIX + "leader-fenced-after"

_OPTION_LABELS = {
    APPOINTMENT_LABEL: "leader_appointment",
    UNHEALTHY_AFTER_LABEL: "leader_unhealthy_after",
    FENCED_AFTER_LABEL: "leader_fenced_after",
}
"""The labels that pass a field of `Options` to the controller. A pod gets one only if the value is not the default."""

INJECTED_LABELS = frozenset(
    {RING_LABEL, JOINS_LABEL, DISCOVERY_LABEL, *_OPTION_LABELS, *(PREFIX + n for n in ("service", "group", "topology"))}
)
"""All labels that `desired_labels` may return."""


def dns_peer(spec: SupervisorSpec, service: str) -> str:
    """Return the ring's Service as a value for `--peer`."""
    port = spec.options.gossip_port
    return service if port == Options.gossip_port else f"{service}:{port}"


def with_earlier_ring(context: InjectionContext, pod: Pod, earlier: InjectionRecord) -> InjectionContext:
    """Keep a pod in its implicit ring if it exists, or comes from a backup, which restores Services after pods."""
    labels = mapping(mapping(pod, "metadata"), "labels")
    ring = string(labels, RING_LABEL) or string(labels, JOINS_LABEL)
    if not (context.pod_exists or RESTORE_LABEL in labels) or not earlier.has_implicit_ring(ring):
        return context
    others = () if ring == DEFAULT_RING else context.implicit_rings or ()
    return replace(context, implicit_rings=frozenset({ring, *others}))


def prepare(spec: SupervisorSpec, storage: Storage) -> None:
    """Add the volume with the peers file, for discovery managed."""
    if spec.options.discovery == "managed":
        item = {"path": "peers", "fieldRef": {"fieldPath": f"metadata.annotations['{PEERS}']"}}
        storage.add_volume(PEERS_VOLUME, {"downwardAPI": {"items": [item]}})
        storage.add_mount(PEERS_VOLUME, PEERS_DIRECTORY, read_only=True)


def desired_labels(spec: SupervisorSpec) -> dict[str, str]:
    """Return the pod's labels.

    Only pods in a managed ring get its name, because the controller connects all pods that have it.
    """
    labels = {
        PREFIX + "service": spec.service,
        PREFIX + "group": spec.options.group,
        PREFIX + "topology": spec.options.topology,
    }
    for label, field in _OPTION_LABELS.items():
        if (value := getattr(spec.options, field)) != getattr(Options, field):
            labels[label] = str(value)
    if spec.options.discovery == "services":
        labels[DISCOVERY_LABEL] = "services"
    ring_label = RING_LABEL if spec.options.discovery == "managed" else JOINS_LABEL
    return {ring_label: spec.options.ring} | labels if spec.in_ring else labels


def write_labels(
    patch: Patch, metadata: Mapping[str, Any], desired: Mapping[str, str], collector: ProblemCollector
) -> None:
    """Add operations for the labels. Report a problem if the user has set one of them to another value."""
    present = mapping(metadata, "labels")
    missing = {}
    for name, value in desired.items():
        existing = present.get(name)
        if existing is None:
            missing[name] = value
        elif existing != value:
            what = f"it is {quote_value(existing)}, and the webhook must set it to {quote_value(value)}"
            collector.add_problem(
                f"metadata.labels[{name}]", what, f"remove the label, or set the annotation {name} to the same value"
            )
    for name in _OPTION_LABELS:
        if name in present and name not in desired:
            what = "the webhook sets this label from the annotation of the same name"
            collector.add_problem(f"metadata.labels[{name}]", what, f"remove the label, or set the annotation {name}")
    for name, pods in ROLE_LABELS.items():
        if name in present:
            what = f"the controller sets this label on {pods}, so a new pod must not have it"
            collector.add_problem(f"metadata.labels[{name}]", what, "remove the label")
    patch.update(metadata, "/metadata", "labels", missing)
