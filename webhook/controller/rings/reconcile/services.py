"""Create, repair and delete the headless Services of rings."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.annotations.rings import Ring
from webhook.controller.rings import service
from webhook.controller.rings.metrics import ControllerMetrics, Result
from webhook.controller.rings.pods import Owner
from webhook.controller.rings.reconcile.steps import namespace_goes
from webhook.kube.client import ApiError, Client
from webhook.kube.election import NotLeadingError
from webhook.kube.events import EventType, Recorder
from webhook.runtime.findings import clauses

MANAGER = "habitat-webhook-controller"
FOREIGN_SECONDS = 60.0
LAG_SECONDS = 1.0
"""Within which the watch shows what was made just now."""


@dataclass(eq=False)
class Services:
    """store: "namespace/name" -> the Services with our label. allowed: asked before each write."""

    client: Client
    store: Mapping[str, dict[str, Any]]
    linger: float
    allowed: Callable[[], bool]
    metrics: ControllerMetrics
    events: Recorder

    def __post_init__(self) -> None:
        self._empty_since: dict[Ring, float] = {}
        self._made: dict[Ring, tuple[float, dict[str, Any]]] = {}  # until the watch shows it
        self._lock = threading.Lock()  # rings are looked at by several threads
        self._foreign: dict[Ring, float] = {}  # ring -> when its name was last seen to be taken

    def clear(self) -> None:
        """Forget everything, because leadership begins or ends."""
        with self._lock:
            self._empty_since, self._made, self._foreign = {}, {}, {}
            self.metrics.foreign.set(0)

    def rings(self) -> list[Ring]:
        """Those that have a Service of ours, with or without members."""
        return [ring for found in self.store.values() if (ring := service.ring_of(found)) is not None]

    def of(self, ring: Ring) -> dict[str, Any] | None:
        """Return the ring's Service as last seen, None when there is none of ours."""
        found = self.store.get(f"{ring.namespace}/{ring.service}")
        at, made = self._made.get(ring, (-LAG_SECONDS, None))
        if found is not None or time.monotonic() - at > LAG_SECONDS:
            self._made.pop(ring, None)
            return found
        return made

    def is_foreign(self, ring: Ring) -> bool:
        """Return whether the Service that has the ring's name belongs to another program."""
        return ring in self._foreign

    def needed(self, ring: Ring, owners: Iterable[Owner], revision: str | None) -> float | None:
        """Create or repair the Service of a ring that has members. Return the seconds until the next look.

        owners: (namespace of the ring) who to tell when it cannot be. revision: of the managed key, None without.
        Raises ApiError, NotLeadingError.
        """
        self._empty_since.pop(ring, None)
        found = self.of(ring)
        if found is None:
            waits = self._foreign.get(ring, -FOREIGN_SECONDS) + FOREIGN_SECONDS - time.monotonic()
            return waits if waits > 0 else self._create(ring, owners, revision)
        self._not_foreign(ring)
        if found["metadata"].get("deletionTimestamp"):
            return LAG_SECONDS
        if not service.drift(found) and (revision is None or service.key_revision(found)):
            return None
        found = self.read(ring)
        if found is None or not service.is_ours(found):
            return LAG_SECONDS
        reasons = service.drift(found)
        if service.needs_recreation(found):
            self._write(lambda: self.client.delete(_path(ring), uid=found["metadata"]["uid"]))
            made = self._write(lambda: self.client.create(_collection(ring), service.replacement(found)))
            self._say(made, "Warning", "ServiceRecreated", f"Deleted and created again, because {clauses(reasons)}.")
            return None
        mended = service.repair(found)
        if revision and service.key_revision(found) is None:
            mended = service.with_key_revision(mended or found, revision)
        if mended is not None and not self.replace(ring, mended):
            return LAG_SECONDS
        if reasons:
            self._say(found, "Warning", "ServiceRepaired", f"Repaired, because {clauses(reasons)}.")
        return None

    def empty(self, ring: Ring) -> float | None:
        """Delete the Service of a ring that has been empty for long enough. Raises ApiError, NotLeadingError."""
        self._not_foreign(ring)
        found = self.of(ring)
        if found is None or found["metadata"].get("deletionTimestamp"):
            self._empty_since.pop(ring, None)
            return None
        left = self._empty_since.setdefault(ring, time.monotonic()) + self.linger - time.monotonic()
        if left > 0:
            return left
        self._write(lambda: self.client.delete(_path(ring), uid=found["metadata"]["uid"]))
        self._empty_since.pop(ring, None)
        return None

    def note(self, ring: Ring, state: str) -> str | None:
        """Write the state of the ring on its Service. Return the one before, None when nothing was written.

        Raises ApiError, NotLeadingError.
        """
        found = self.read(ring)
        if found is None or not service.is_ours(found) or service.ring_state(found) == state:
            return None
        done = self.replace(ring, service.with_ring_state(found, state))
        return service.ring_state(found) if done else None

    def replace(self, ring: Ring, changed: Mapping[str, Any]) -> bool:
        """Return whether the Service was written; not if it has changed since it was read. Raises as `note`."""
        body = {"apiVersion": "v1", "kind": "Service"} | dict(changed)
        return self._write(lambda: self.client.replace(_path(ring), body, manager=MANAGER)) is not None

    def _create(self, ring: Ring, owners: Iterable[Owner], revision: str | None) -> float | None:
        wanted = service.desired(ring)
        if revision:
            wanted = service.with_key_revision(wanted, revision)
        try:
            made = self._write(lambda: self.client.create(_collection(ring), wanted, manager=MANAGER))
        except ApiError as error:
            if error.reason != "AlreadyExists":
                raise
            return self._taken(ring, owners)
        self._not_foreign(ring)
        self._made[ring] = (time.monotonic(), made)
        self._say(made, "Normal", "RingFormed", f"The ring {ring} has its Service.")
        return None

    def _taken(self, ring: Ring, owners: Iterable[Owner]) -> float:
        """Report a Service of another program, unless it is our own that the watch does not show yet."""
        found = self.read(ring)
        if found is None or service.is_ours(found):
            return LAG_SECONDS
        with self._lock:
            self._foreign[ring] = time.monotonic()
            self.metrics.foreign.set(len(self._foreign))
        label = f"{service.MANAGED_BY[0]}={service.MANAGED_BY[1]}"
        note = (
            f"The ring {ring} needs a Service named {ring.service}, but another program created this one: it lacks "
            f"the label {label}. Rename or delete it, or give the ring another name. Until then, pods with discovery "
            "dns cannot join, and no leader gets its label."
        )
        self._say(found, "Warning", "ForeignService", note)
        for owner in owners:
            self.events.event(owner.reference(ring.namespace), "Warning", "ForeignService", note)
        return FOREIGN_SECONDS

    def read(self, ring: Ring) -> dict[str, Any] | None:
        """Return the whole Service; the store has only what tells whether it is right."""
        pages = self.client.list(_collection(ring), fields=f"metadata.name={ring.service}")
        return next((found for page, _ in pages for found in page), None)

    def _not_foreign(self, ring: Ring) -> None:
        with self._lock:
            self._foreign.pop(ring, None)
            self.metrics.foreign.set(len(self._foreign))

    def _say(self, found: Mapping[str, Any] | None, kind: EventType, reason: str, note: str) -> None:
        if found:
            metadata = found["metadata"]
            about = {"apiVersion": "v1", "kind": "Service"} | {k: metadata[k] for k in ("namespace", "name", "uid")}
            self.events.event(about, kind, reason, note)

    def say(self, ring: Ring, kind: EventType, reason: str, note: str) -> None:
        """Write an event about the ring on its Service, if that is there."""
        self._say(self.of(ring), kind, reason, note)

    def _write(self, call: Callable[[], Any]) -> Any:
        if not self.allowed():
            raise NotLeadingError
        result: Result = "ok"
        try:
            return call()
        except ApiError as error:
            result = "conflict" if error.status == 409 else "gone" if namespace_goes(error) else "error"
            if result != "gone" and (error.status == 404 or (error.status, error.reason) == (409, "Conflict")):
                return None  # another one by now: the watch will tell, and we look again
            raise
        finally:
            self.metrics.writes["service", result].inc()


def _collection(ring: Ring) -> str:
    return f"/api/v1/namespaces/{ring.namespace}/services"


def _path(ring: Ring) -> str:
    return f"{_collection(ring)}/{ring.service}"
