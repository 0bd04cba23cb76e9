"""Build and add the injected init containers. They use the application's image, which the node needs anyway."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping, Sequence
from typing import Any

from webhook.common.objects.quantity import parse_quantity
from webhook.common.objects.raw import annotations_of, mapping, sequence
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.patch import Patch, covers
from webhook.inject.target import Target

INHERITED_FIELDS = ("imagePullPolicy", "resources")
"""Fields that an init container copies from the target container."""

USER_FIELDS = ("runAsUser", "runAsGroup")
SECURITY_FIELDS = (
    "allowPrivilegeEscalation",
    "capabilities",
    "readOnlyRootFilesystem",
    "runAsNonRoot",
    "seccompProfile",
    *USER_FIELDS,
)
"""The fields of an init container's securityContext that the webhook decides."""

LICENSE = {"name": "HAB_LICENSE", "value": "accept-no-persist"}
"""The variable of an init container that runs `hab`, in a pod that has accepted the license."""

_ENOUGH_MILLICORES = 250
_CPU_BOOST = re.compile("startup-cpu-boost|cpustartupboost", re.IGNORECASE)
"""Part of the annotation of a pod that starts with more CPU (google/kube-startup-cpu-boost, internal/boost/pod/pod.go;
kubernetes/autoscaler, vertical-pod-autoscaler/pkg/utils/annotations/vpa_cpu_boost.go)."""

Fields = Mapping[str, Any]


def build(
    name: str, pod: Fields, target: Fields, command: list[str], security: Fields, mounts: Sequence[Fields]
) -> dict[str, Any]:
    """Return an init container. Each of its mounts must be at the path /VOLUME."""
    container = {
        "name": name,
        "image": target.get("image", ""),
        "command": command,
        "securityContext": security,
        "volumeMounts": mounts,
    }
    # Resources that differ from the target's could change the pod's QoS class, or violate a LimitRange.
    container |= {field: target[field] for field in INHERITED_FIELDS if target.get(field)}
    if "resources" in container and (target.get("resizePolicy") or any(map(_CPU_BOOST.search, annotations_of(pod)))):
        container["resources"] = _with_less_cpu(mapping(target, "resources"))
    return container


def _with_less_cpu(resources: Fields) -> Fields:
    """Return the resources for a pod that may be resized. It keeps reserving those of its init containers.

    The request and the limit keep their ratio, on which the QoS class depends.
    """
    millicores = {kind: parse_quantity(mapping(resources, kind).get("cpu")) * 1000 for kind in ("requests", "limits")}
    request = millicores["requests"] or millicores["limits"]
    if request <= _ENOUGH_MILLICORES:
        return resources
    return dict(resources) | {
        kind: {**resources[kind], "cpu": f"{math.floor(amount / request * _ENOUGH_MILLICORES)}m"}
        for kind, amount in millicores.items()
        if amount
    }


def is_injected_mount(mount: Fields) -> bool:
    """Return whether a mount of such a container is ours, and was not added by another webhook."""
    return str(mount["mountPath"]).startswith("/habitat-")


def write(
    patch: Patch, pod_spec: Fields, target: Target, containers: Sequence[Fields], collector: ProblemCollector
) -> None:
    """Add the containers that the pod does not have yet, and report those whose name is taken."""
    existing = {container.get("name"): container for container in sequence(pod_spec, "initContainers")}
    missing = []
    for container in containers:
        name = container["name"]
        if name not in existing:
            missing.append(container)
        elif not covers(existing[name], container):
            allowed = "rename it: the webhook needs the name"
            collector.add_problem("spec.initContainers", f"a container is already named {name}", allowed)
    if target.native_sidecar:  # The files must exist before the sidecar starts.
        for container in reversed(missing):
            patch.insert(target.path, container)
    else:
        patch.append(pod_spec, "/spec", "initContainers", missing)
