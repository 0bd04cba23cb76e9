"""Store the records of a ring's leader groups on its Service, and write the Warnings about these groups."""

from __future__ import annotations

from collections.abc import Mapping

from webhook.annotations.rings import Ring
from webhook.controller.rings.reconcile.context import RingContext
from webhook.controller.rings.reconcile.services import ServiceReconciler
from webhook.rings import service
from webhook.rings.leadership.record import Record, updated_text
from webhook.rings.leadership.state import Leadership

_CONFLICT_RETRY_SECONDS = 0.2


class RecordReconciler:
    """Writes a record when it has changed, and when the Service has lost it."""

    def __init__(self, context: RingContext, services: ServiceReconciler) -> None:
        self.context, self.services = context, services
        self.clear()

    def clear(self) -> None:
        self._records: dict[Ring, Mapping[str, Record | None]] = {}

    def stored(self, ring: Ring) -> str:
        """Return the annotation as the watch has reported it. Call this from any thread."""
        current = self.services.cached(ring)
        return service.annotation(current, service.LEADER_RECORDS) if current else ""

    def record(self, ring: Ring, leadership: Mapping[str, Leadership]) -> bool:
        """Keep the records that a round has decided, and return whether they have changed."""
        for name, group in leadership.items():
            for notice in group.notices:
                pods = [pod for pod in self.context.index.pods(ring) if pod.service_group == name]
                self.services.event(ring, pods, "Warning", notice.reason, notice.note)
                self.context.log("warning", notice.note, ring=str(ring), group=name)
        records = {name: group.record for name, group in leadership.items()}
        changed = records != self._records.get(ring, {})
        if records:
            self._records[ring] = records
        else:
            self._records.pop(ring, None)
        return changed

    def reconcile(self, ring: Ring) -> float | None:
        """Write the records unless the Service has them. Return the seconds until the next attempt."""
        records, stored = self._records.get(ring), self.stored(ring)
        if not records or self.services.cached(ring) is None or updated_text(stored, records) == stored:
            return None
        current = self.services.read(ring)
        if current is None or not service.is_ours(current):
            return None
        stored = service.annotation(current, service.LEADER_RECORDS)
        text = updated_text(stored, records)
        if text == stored or self.services.replace(
            ring, service.with_annotation(current, service.LEADER_RECORDS, text)
        ):
            return None
        return _CONFLICT_RETRY_SECONDS
