"""Turn the controller's Events into the list that the dashboard shows."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from webhook.common.objects.raw import mapping
from webhook.rings.core import service

CONTROLLERS = tuple(f"habitat.sh/{part}-controller" for part in ("ring", "follow", "injection", "certificate"))
"""The reportingComponent of the Events that the page shows, as in webhook/controller/."""


@dataclass(frozen=True, slots=True)
class ControllerEvent:
    """One Event, with the field names of the page's JSON.

    `at` is in seconds since the epoch. `ring` is "namespace/name", or "" if the Event is not about a ring's Service.
    """

    at: float
    reason: str
    note: str
    warning: bool
    about: str
    ring: str


def parse_event(raw: Mapping[str, Any]) -> ControllerEvent:
    """Parse an Event of the core API group."""
    regarding = mapping(raw, "involvedObject")
    kind, name, namespace = (str(regarding.get(key) or "") for key in ("kind", "name", "namespace"))
    ring = service.ring_of({"metadata": {"name": name, "namespace": namespace}}) if kind == "Service" else None
    observed_at = mapping(raw, "series").get("lastObservedTime") or raw.get("eventTime") or raw.get("lastTimestamp")
    return ControllerEvent(
        at=datetime.fromisoformat(observed_at).timestamp() if observed_at else 0.0,
        reason=str(raw.get("reason") or ""),
        note=str(raw.get("message") or ""),
        warning=raw.get("type") == "Warning",
        about=f"{kind} {namespace}/{name}",
        ring=f"{ring.namespace}/{ring.name}" if ring else "",
    )


def newest_first(events: Iterable[ControllerEvent]) -> list[ControllerEvent]:
    """Return each event once. The controller reports some both on the ring's Service and on the owners of its pods."""
    unique: dict[tuple[str, str], ControllerEvent] = {}
    for event in sorted(events, key=lambda event: (bool(event.ring), event.at)):
        unique[event.reason, event.note] = event
    return sorted(unique.values(), key=lambda event: (-event.at, event.reason, event.note))
