"""The Pod Security Standard `restricted`, for comparing a pod before and after its injection.

It is stricter than the standard (testbed/admission.md#pod-security): each setting of a securityContext counts as a
violation unless it is known to be allowed.
"""

import json
from collections.abc import Iterator, Mapping
from typing import Any

_VOLUMES = {"configMap", "downwardAPI", "emptyDir", "persistentVolumeClaim", "secret"}
_OWN = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
_INHERITED = {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}
_REQUIRED = _OWN | _INHERITED
_FREE = {"fsGroup", "fsGroupChangePolicy", "runAsGroup", "readOnlyRootFilesystem"}


def violations(pod: Mapping[str, Any]) -> set[str]:
    """Return the place and the value of each violation."""
    spec = pod["spec"]
    shared = spec.get("securityContext") or {}
    result = {name for name in ("hostNetwork", "hostPID", "hostIPC") if spec.get(name)} | set(_context(shared))
    result |= {key for key in pod["metadata"].get("annotations") or () if "apparmor" in key}
    result |= {f"volume {volume}" for volume in spec.get("volumes") or () if _VOLUMES.isdisjoint(volume)}
    for container in (*spec["containers"], *(spec.get("initContainers") or ())):
        name = container["name"]
        if name == "habitat-image-files":  # It has to read what the Supervisor can, so it may have the same rights.
            name = json.loads(pod["metadata"]["annotations"]["habitat.sh/injected"])["container"]
        result |= {f"container {name}: {text}" for text in _container(container, shared)}
    return result


def _context(context: Mapping[str, Any]) -> Iterator[str]:
    for name, value in context.items():
        if name == "capabilities" and list(value or ()) == ["drop"] and "ALL" in value["drop"]:
            continue
        if not (name in _FREE or value == _REQUIRED.get(name) or (name == "runAsUser" and value != 0)):
            yield f"{name}={value}"


def _container(container: Mapping[str, Any], shared: Mapping[str, Any]) -> Iterator[str]:
    unset = dict.fromkeys(_OWN) | {name: shared.get(name) for name in _INHERITED}
    yield from _context(unset | (container.get("securityContext") or {}))
    yield from (f"port {port}" for port in container.get("ports") or () if port.get("hostPort"))
    probes = {name: probe for name, probe in container.items() if name.endswith("Probe") and probe}
    for name, handler in (probes | (container.get("lifecycle") or {})).items():
        if any(handler.get(kind, {}).get("host") for kind in ("httpGet", "tcpSocket")):
            yield f"{name} has a host"
