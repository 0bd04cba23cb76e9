"""Store the records of a ring's leader groups on its Service, and write the Warnings about these groups."""

from collections.abc import Mapping, Sequence

from webhook.common.kube.election import NotLeadingError
from webhook.common.kube.errors import ApiError
from webhook.common.names.rings import DEFAULT_RING, Ring
from webhook.controller.core.context import RingContext
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.services import ServiceReconciler
from webhook.controller.leaders.staleness import read_claim
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.data.edits import Records
from webhook.rings.leaders.record import Record, from_text, updated_text
from webhook.rings.leaders.state import Leadership

_CONFLICT_RETRY_SECONDS = 0.2
_MAX_ATTEMPTS = 3
_REFUSALS = (400, 403, 422)
"""The statuses with which permissions, admission policies, and webhooks refuse a write."""


class RecordReconciler:
    """Writes a record when it has changed, and when the Service has lost it."""

    def __init__(self, context: RingContext, services: ServiceReconciler) -> None:
        self.context, self.services = context, services
        self.clear()

    def clear(self) -> None:
        self._records: dict[Ring, Mapping[str, Record | None]] = {}

    def stored(self, ring: Ring) -> str:
        """Return the annotation as the watch has reported it. Call this from any thread."""
        return self.services.annotation(ring, service.LEADER_RECORDS)

    def observe(self, ring: Ring, leadership: Mapping[str, Leadership]) -> bool:
        """Keep the records that a round has decided, and return whether they have changed."""
        for name, group in leadership.items():
            for notice in group.notices:
                pods = [pod for pod in self.context.index.pods(ring) if pod.service_group == name]
                self.services.event(ring, pods, notice.kind, notice.note)
                self.context.log("warning", notice.note, ring=str(ring), group=name)
        records = {name: group.record for name, group in leadership.items()}
        changed = records != self._records.get(ring, {})
        if records:
            self._records[ring] = records
        else:
            self._records.pop(ring, None)
        return changed

    def related(self, pods: Sequence[RingPod]) -> tuple[Sequence[RingPod], Records]:
        """Return the pods that share a workload with those of a group, and the records that may name its data."""
        index, own = self.context.index, (pods[0].ring, pods[0].service_group)
        first_pods = {pod.workload: pod for pod in pods}.values()
        others = [other for pod in first_pods for other in index.in_other_groups(pod)]
        rings = {other.ring for other in others if other.ring and other.has_leader_topology}
        for pod in (pod for pod in first_pods if pod.keeps_data):  # The old pods may be gone.
            claims = [f'"claim":"{pod.data_volume.claim}"'] if pod.data_volume and pod.data_volume.claim else []
            for text in (f'"pod":"{pod.workload.name}-', *claims):
                rings |= {ring for ring in self._rings_with_record(text) if index.admits(ring, pod.namespace)}
        found = (
            (ring, name, record) for ring in sorted(rings) for name, record in from_text(self.stored(ring)).items()
        )
        return others, {(ring, name): record for ring, name, record in found if (ring, name) != own}

    def _rings_with_record(self, text: str) -> list[Ring]:
        services = list(self.services.store.values())  # Another thread changes the cache.
        found = (each for each in services if text in service.annotation(each, service.LEADER_RECORDS))
        return list(filter(None, map(service.ring_of, found)))

    def store(self, ring: Ring, group: str, record: Record) -> bool:
        """Write the record of one group now, from the thread that runs its round. Return False to try again later.

        A group still fails over if its ring has no Service of ours, or if the cluster refuses the write.
        """
        self._records[ring] = {**self._records.get(ring, {}), group: record}
        try:
            return any(self._write(ring) for _ in range(_MAX_ATTEMPTS))
        except NotLeadingError:
            return False
        except ApiError as error:
            self.context.log("warning", "record not stored", ring=str(ring), group=group, error=str(error))
            return error.status in _REFUSALS

    def reconcile(self, run: Reconciliation) -> None:
        run.attempt("records", lambda: self._write_if_changed(run.ring))

    def _write_if_changed(self, ring: Ring) -> float | None:
        """Write the records unless the Service has them. Return the seconds until the next attempt."""
        records, stored = self._records.get(ring), self.stored(ring)
        if not records or updated_text(stored, records) == stored or self._write(ring):
            return None
        return _CONFLICT_RETRY_SECONDS

    def _write(self, ring: Ring) -> bool:
        """Return False after a conflict. The records are read after the Service, so that a late write has one."""
        current = self.services.read(ring) if self.services.cached(ring) else None
        if current is None or not service.is_ours(current):
            return True
        stored = service.annotation(current, service.LEADER_RECORDS)
        text = updated_text(stored, self._records.get(ring, {}))
        changed = service.with_annotation(current, service.LEADER_RECORDS, text)
        return text == stored or self.services.replace(ring, changed)


def keep_service(services: ServiceReconciler, run: Reconciliation, *, reads_claims: bool) -> None:
    """Keep the Service of an empty ring if it says which claims have the data of a leader group.

    An implicit ring is not kept for claims that were deleted, so that a deleted workload leaves nothing behind.
    """
    if run.active:
        return
    context, records = services.context, from_text(services.annotation(run.ring, service.LEADER_RECORDS)).values()
    copies = [copy for record in records for copy in (*record.in_sync, *record.behind) if copy.claim]
    if reads_claims and run.ring.name != DEFAULT_RING and services.is_implicit(run.ring):
        claims = (read_claim(context.client, context.log, copy.namespace, copy.claim) for copy in copies)
        run.keeps_service = any(claim.created is not None for claim in claims)
    else:
        run.keeps_service = bool(copies)
