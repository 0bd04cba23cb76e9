"""Read from a controller's Lease when the controller last showed that it runs."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from webhook.common.objects.raw import mapping, objects, string


@dataclass(frozen=True, slots=True)
class ControllerLease:
    """The Lease of one installation."""

    namespace: str
    name: str
    renewed_at: float
    """When a controller last renewed or released it, in seconds since the epoch."""
    seconds: float = 0.0
    """How long a standby waits after that, until it takes over."""
    watched: frozenset[str] = frozenset()
    """The namespaces to which the installation is limited, if it is."""

    def covers(self, namespace: str) -> bool:
        return not self.watched or namespace in self.watched


def read_lease(raw: Mapping[str, Any]) -> ControllerLease:
    """Return what a Lease object says.

    The controller writes `renewTime` by the clock of its node, which may be wrong. So the API server's own time of that
    write takes precedence.
    """
    metadata, spec = mapping(raw, "metadata"), mapping(raw, "spec")
    writes = (
        string(entry, "time")
        for entry in objects(metadata, "managedFields")
        if "f:renewTime" in mapping(mapping(entry, "fieldsV1"), "f:spec")
    )
    renewed = max(writes, default="") or string(spec, "renewTime") or string(metadata, "creationTimestamp")
    return ControllerLease(
        string(metadata, "namespace"),
        string(metadata, "name"),
        renewed_at=datetime.fromisoformat(renewed).timestamp() if renewed else 0.0,
        seconds=spec.get("leaseDurationSeconds") or 0.0,
    )
