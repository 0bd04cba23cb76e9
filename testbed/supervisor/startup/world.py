"""The facts outside a pod that affect its Supervisor: the image, the node, and the Secrets and ConfigMaps.

All values are fixed, so that the same pod always gets the same verdict.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

RING_KEY = "SYM-SEC-1\nring-20260101000000\n\nGCrBOW6CCN75LMl0j2V5QqQ6nNzWm6and9hkKBSUFPI="
"""A ring key in the format that testbed/supervisor.md#ring-keys describes."""

OBSERVED_VERSION = (2, 1, 78)
"""The Habitat version on which the modeled behavior was observed."""

_SUBSCRIPT = re.compile(r"metadata\.(annotations|labels)\['(.*)'\]", re.DOTALL)


def _default_value(name: str, key: str) -> str:
    """Return a plausible value for a key of a Secret or a ConfigMap."""
    if key == "ring-key":
        return RING_KEY
    return f"# {key} of {name}\n" if key.endswith(".toml") else f"{key}-of-{name}"


@dataclass(frozen=True, slots=True)
class Image:
    """Facts about an exported image that a pod's spec does not show.

    `ident` is the exported package, which the image's CMD also names. `version` is the version of Habitat in the image.
    """

    ident: str = "core/web"
    version: tuple[int, ...] = OBSERVED_VERSION

    @property
    def subcommands(self) -> tuple[str, ...]:
        """The subcommand that starts a Supervisor: `start` up to 0.55, then `run` (testbed/supervisor.md#images)."""
        return ("start",) if self.version < (0, 56) else ("run",)

    @property
    def default_args(self) -> list[str]:
        return [self.subcommands[0], self.ident]


@dataclass(frozen=True, slots=True)
class World:
    """The cluster as the kubelet and the Supervisor see it.

    `secrets` and `config_maps` hold the data of objects by name. An object that is not listed is assumed to exist, with
    a plausible value for every key.
    """

    secrets: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    config_maps: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    pod_ip: str = "10.1.2.3"

    def secret(self, name: str, key: str) -> str:
        return self.secrets.get(name, {}).get(key, _default_value(name, key))

    def config_map(self, name: str, key: str) -> str:
        return self.config_maps.get(name, {}).get(key, _default_value(name, key))

    def env_from(self, source: Mapping[str, Any]) -> dict[str, str]:
        """Return the variables of an envFrom entry. Only keys that the test has listed are included."""
        prefix = source.get("prefix") or ""
        if source.get("secretRef"):
            data = self.secrets.get(source["secretRef"].get("name", ""), {})
        else:
            data = self.config_maps.get((source.get("configMapRef") or {}).get("name", ""), {})
        return {prefix + key: value for key, value in data.items()}

    def value_from(self, source: Mapping[str, Any], pod: Mapping[str, Any], container: Mapping[str, Any]) -> str:
        """Resolve the valueFrom of an env entry."""
        if ref := source.get("secretKeyRef"):
            return self.secret(ref.get("name", ""), ref.get("key", ""))
        if ref := source.get("configMapKeyRef"):
            return self.config_map(ref.get("name", ""), ref.get("key", ""))
        if ref := source.get("fieldRef"):
            return self.field(ref.get("fieldPath", ""), pod)
        if ref := source.get("resourceFieldRef"):
            return "1" if "cpu" in ref.get("resource", "") else "134217728"
        return f"unknown-source-in-{container.get('name')}"

    def field(self, path: str, pod: Mapping[str, Any]) -> str:
        """Resolve a downward API field. As on a kubelet, a missing annotation or label is an empty string."""
        metadata = pod.get("metadata") or {}
        if subscript := _SUBSCRIPT.fullmatch(path):
            return str((metadata.get(subscript[1]) or {}).get(subscript[2], ""))
        fixed = {
            "metadata.name": metadata.get("name") or f"{metadata.get('generateName') or 'pod-'}x7k2p",
            "metadata.namespace": metadata.get("namespace") or "default",
            "metadata.uid": metadata.get("uid") or "6f1c4a52-0000-4000-8000-1b1b1b1b1b1b",
            "spec.nodeName": "node-1",
            "spec.serviceAccountName": (pod.get("spec") or {}).get("serviceAccountName") or "default",
            "status.hostIP": "192.0.2.10",
            "status.podIP": self.pod_ip,
            "status.podIPs": self.pod_ip,
            "status.hostIPs": "192.0.2.10",
        }
        return str(fixed.get(path, f"unknown-field-{path}"))
