"""Create, repair and delete the headless Services of rings."""

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any

from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.model import FindingKind
from webhook.common.findings.ring_codes import RingCode
from webhook.common.findings.writes import Write
from webhook.common.kube.client import ApiError
from webhook.common.names.rings import DEFAULT_RING, Ring
from webhook.common.objects import implicit_rings
from webhook.common.text import join_clauses
from webhook.controller.core.context import RingContext, owners_of
from webhook.controller.core.metrics import Result
from webhook.controller.core.reconciliation import Reconciliation, namespace_unavailable
from webhook.controller.refusals import Reference
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod

MANAGER = "habitat-webhook-controller"
FOREIGN_RETRY_SECONDS = 60.0
WATCH_LAG_SECONDS = 1.0
"""The watch shows a write within this time."""

RESTORE_SECONDS = 120.0
"""Velero restores pods before Services, and skips an object that exists (its docs, "Restore Reference"). So the ring's
Service, which has the records and names the key, gets this long to arrive."""
_RESTORE_CHECK_SECONDS = 5.0

_MAX_OWNERS = 10
"""The Event about a refusal is repeated, so only this many of a ring's workloads get it."""


class ServiceReconciler:
    """Maintains the Services of rings. Methods that write raise ApiError or NotLeadingError.

    `store` is the cache of the Services with our label, by "namespace/name".
    """

    def __init__(self, context: RingContext, store: Mapping[str, dict[str, Any]]) -> None:
        self.context, self.client, self.store = context, context.client, store
        self.clear()
        context.metrics.foreign.set_function(lambda: len(self._foreign))

    def clear(self) -> None:
        self._just_created: dict[Ring, tuple[float, dict[str, Any]]] = {}  # An entry stays until the watch shows it.
        self._foreign: dict[Ring, float] = {}  # When the name was last seen to be taken.

    def rings(self) -> list[Ring]:
        """Return the rings that have a Service of ours, with or without members."""
        return [ring for current in self.store.values() if (ring := service.ring_of(current)) is not None]

    def cached(self, ring: Ring) -> dict[str, Any] | None:
        """Return the ring's Service as last seen, or None if the controller has none for it."""
        current = self.store.get(f"{ring.namespace}/{ring.service}")
        created_at, created = self._just_created.get(ring, (-WATCH_LAG_SECONDS, None))
        if current is not None or time.monotonic() - created_at > WATCH_LAG_SECONDS:
            self._just_created.pop(ring, None)
            return current
        return created

    def annotation(self, ring: Ring, name: str) -> str:
        """Return an annotation of the ring's Service as the watch has reported it. Call this from any thread."""
        current = self.cached(ring)
        return service.annotation(current, name) if current else ""

    def key_revision(self, ring: Ring) -> str | None:
        current = self.cached(ring)
        return service.key_revision(current) if current else None

    def created_at(self, ring: Ring) -> float:
        """Return when the ring's Service was created, or 0 if it has none. Call this from any thread."""
        created = (self.cached(ring) or {}).get("metadata", {}).get("creationTimestamp")
        return datetime.fromisoformat(created).timestamp() if created else 0.0

    def is_implicit(self, ring: Ring) -> bool:
        """Return whether the ring's Service says that the webhook has chosen the ring. Call this from any thread."""
        current = self.cached(ring)
        return current is not None and implicit_rings.is_implicit(ring, current)

    def keeps_default_ring(self, namespace: str) -> bool:
        """Return whether the pods of a namespace that name no ring share the ring `default`."""
        ring = Ring(namespace, DEFAULT_RING)
        return self.is_implicit(ring) or any(pod.has_implicit_ring for pod in self.context.index.pods(ring))

    def _becomes_implicit(self, ring: Ring, pods: Iterable[RingPod]) -> bool:
        """Ignore a pod with a ring of its own beside `default`. It has bypassed the webhook, and must move no group."""
        if self.is_implicit(ring) or not any(pod.has_implicit_ring and pod.namespace == ring.namespace for pod in pods):
            return False
        return ring.name == DEFAULT_RING or not self.keeps_default_ring(ring.namespace)

    def is_foreign(self, ring: Ring) -> bool:
        """Return whether the Service that has the ring's name belongs to another program."""
        return ring in self._foreign

    def ensure(self, ring: Ring, pods: Sequence[RingPod], revision: str | None) -> float | None:
        """Create or repair the Service of a ring that has pods, and return the seconds until the next attempt.

        `revision` is that of the ring's managed key, or None if it has none.
        """
        current = self.cached(ring)
        if current is None:
            remaining = self._foreign.get(ring, -FOREIGN_RETRY_SECONDS) + FOREIGN_RETRY_SECONDS - time.monotonic()
            return remaining if remaining > 0 else self._create(ring, pods, revision)
        self._foreign.pop(ring, None)
        if current["metadata"].get("deletionTimestamp"):
            return WATCH_LAG_SECONDS
        becomes_implicit = self._becomes_implicit(ring, pods)
        if not (service.drift(current) or becomes_implicit) and (revision is None or service.key_revision(current)):
            return None
        current = self.read(ring)
        if current is None or not service.is_ours(current):
            return WATCH_LAG_SECONDS
        reasons = service.drift(current)
        if service.needs_recreation(current):
            self._write(ring, lambda: self.client.delete(_path(ring), uid=current["metadata"]["uid"]))
            created = self._write(ring, lambda: self.client.create(_collection(ring), service.replacement(current)))
            note = f"Deleted and created again, because {join_clauses(reasons)}."
            self._event_on(created, EventReason.SERVICE_RECREATED, note)
            return None
        repaired = service.repair(current)
        if revision and service.key_revision(current) is None:
            repaired = service.with_annotation(repaired or current, service.KEY_REVISION, revision)
        if becomes_implicit:
            repaired = service.with_origin(repaired or current, ring, implicit=True)
        if repaired is not None and not self.replace(ring, repaired):
            return WATCH_LAG_SECONDS
        if reasons:
            self._event_on(current, EventReason.SERVICE_REPAIRED, f"Repaired, because {join_clauses(reasons)}.")
        return None

    def await_restore(self, run: Reconciliation) -> None:
        """Leave the ring without a Service for a while if its pods come from a backup."""
        signs = [pod.created for pod in run.active if pod.is_restored or pod.uid in run.isolated]
        if signs and self.cached(run.ring) is None and time.time() < min(signs) + RESTORE_SECONDS:
            run.awaits_service = True
            run.requeue_delays.append(_RESTORE_CHECK_SECONDS)

    def release(self, run: Reconciliation) -> None:
        """Forget that the name of an empty ring's Service is taken."""
        self._foreign.pop(run.ring, None)

    def delete(self, ring: Ring) -> None:
        if current := self.cached(ring):
            self._write(ring, lambda: self.client.delete(_path(ring), uid=current["metadata"]["uid"]))

    def annotate(self, ring: Ring, desired: Mapping[str, str]) -> tuple[service.Object, service.Object] | None:
        """Set annotations, or remove those that are "". Return the Service before and after, if that has changed it."""
        cached = self.cached(ring)
        if cached is None or service.has_annotations(cached, desired):
            return None
        before = after = self.read(ring) or {}
        if not before or not service.is_ours(before) or service.has_annotations(before, desired):
            return None
        for name, text in desired.items():
            after = service.with_annotation(after, name, text)
        return (before, after) if self.replace(ring, after) else None

    def replace(self, ring: Ring, changed: Mapping[str, Any]) -> bool:
        """Update the Service, and return False if it has changed since it was read."""
        body = {"apiVersion": "v1", "kind": "Service"} | dict(changed)
        return self._write(ring, lambda: self.client.replace(_path(ring), body, manager=MANAGER)) is not None

    def _create(self, ring: Ring, pods: Sequence[RingPod], revision: str | None) -> float | None:
        desired = service.with_origin(service.desired_service(ring), ring, implicit=self._becomes_implicit(ring, pods))
        if revision:
            desired = service.with_annotation(desired, service.KEY_REVISION, revision)
        try:
            created = self._write(ring, lambda: self.client.create(_collection(ring), desired, manager=MANAGER))
        except ApiError as error:
            if error.reason != "AlreadyExists":
                raise
            return self._report_name_taken(ring, pods)
        self._foreign.pop(ring, None)
        self._just_created[ring] = (time.monotonic(), created)
        self._event_on(created, EventReason.RING_FORMED, f"The ring {ring} has its Service.")
        return None

    def _report_name_taken(self, ring: Ring, pods: Iterable[RingPod]) -> float:
        """Report a Service of another program, unless it is our own that the watch does not show yet."""
        current = self.read(ring)
        if current is None or service.is_ours(current):
            return WATCH_LAG_SECONDS
        self._foreign[ring] = time.monotonic()
        label = "=".join(service.MANAGED_BY)
        note = (
            f"The ring {ring} needs a Service named {ring.service}, but another program created this one: it lacks "
            f"the label {label}. Rename or delete it, or give the ring another name. Until then, pods with discovery "
            "dns cannot join, and no leader gets its label."
        )
        self._event_on(current, RingCode.SERVICE_FOREIGN, note)
        own = [pod for pod in pods if pod.namespace == ring.namespace]
        self.context.event_on_owners(own, RingCode.SERVICE_FOREIGN, note)
        return FOREIGN_RETRY_SECONDS

    def read(self, ring: Ring) -> dict[str, Any] | None:
        """Read the whole Service from the API server. The cache has only the fields that can drift."""
        pages = self.client.list(_collection(ring), fields=f"metadata.name={ring.service}")
        return next((current for page, _ in pages for current in page), None)

    def _event_on(self, current: Mapping[str, Any] | None, reason: FindingKind, note: str) -> None:
        if current:
            self.context.events.event(_reference(current), reason, note)

    def event(self, ring: Ring, pods: Iterable[RingPod], reason: FindingKind, note: str) -> None:
        """Write an Event where people look for it: on the ring's Service, and on the owners of these pods."""
        self._event_on(self.cached(ring), reason, note)
        self.context.event_on_owners(pods, reason, note)

    def refusal_targets(self, ring: Ring, pods: Iterable[RingPod]) -> list[Reference]:
        """Return the objects that get the Event about a refusal: the ring's Service, and owners of these pods."""
        current = self.cached(ring)
        return [*([_reference(current)] if current else []), *owners_of(pods)[:_MAX_OWNERS]]

    def _write(self, ring: Ring, call: Callable[[], Any]) -> Any:
        """Return the response, or None if the Service has changed or was deleted. The watch then reports that."""
        try:
            response = self.context.write("service", call, _write_result)
        except ApiError as error:
            stale = error.not_found or (error.conflict and error.reason == "Conflict")
            if stale and not namespace_unavailable(error):
                return None
            if error.refused:
                self._report_refusal(ring, error)
            raise
        self.context.refusals.end(ring, Write.SERVICE, "")
        return response

    def _report_refusal(self, ring: Ring, error: ApiError) -> None:
        """Report a refused write, unless the ring has no pods that need it."""
        pods = [pod for pod in self.context.index.pods(ring) if not pod.terminating_or_finished]
        if pods:
            own = [pod for pod in pods if pod.namespace == ring.namespace]
            verb = "update" if self.cached(ring) else "create"
            note = f"The API server refuses to {verb} the Service {ring.namespace}/{ring.service}: {error.message}"
            self.context.refusals.report(ring, Write.SERVICE, "", self.refusal_targets(ring, own or pods), note)


def _reference(current: Mapping[str, Any]) -> Reference:
    metadata = current["metadata"]
    return {"apiVersion": "v1", "kind": "Service"} | {key: metadata[key] for key in ("namespace", "name", "uid")}


def _write_result(error: ApiError) -> Result:
    return "conflict" if error.conflict else "gone" if namespace_unavailable(error) else "error"


def _collection(ring: Ring) -> str:
    return f"/api/v1/namespaces/{ring.namespace}/services"


def _path(ring: Ring) -> str:
    return f"{_collection(ring)}/{ring.service}"
