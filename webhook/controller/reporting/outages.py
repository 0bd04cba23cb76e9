"""Report the groups that cannot serve. The controller reads no logs, so no output of a service reaches an Event."""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import replace

from webhook.common.commands import command
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import Workload
from webhook.controller.core.services import ServiceReconciler
from webhook.rings.core import service
from webhook.rings.leaders.record import Record, from_text
from webhook.rings.reporting import service_state
from webhook.rings.reporting.outages import Outage, find_outages

REPEAT_SECONDS = 1800.0
"""The Event is repeated while the outage lasts, because the API server deletes Events after an hour."""


class OutageReporter:
    """Looks at all rings at once, because an outage begins by the clock, and a workload can span rings."""

    def __init__(self, services: ServiceReconciler) -> None:
        self._index, self._services = services.context.index, services
        self._reported_at: dict[tuple[Ring, str, Workload], float] = {}

    def current(self) -> list[Outage]:
        """Return the outages of this moment. Call this from any thread."""
        # A pod must not count for a ring of another namespace that it merely names.
        pods = [
            replace(pod, ring=None) if ring.is_placeholder and pod.ring else pod
            for ring in self._index.rings()
            for pod in self._index.pods(ring)
        ]
        return list(find_outages(pods, self._records, self._state, time.time()))

    def _records(self, ring: Ring) -> Mapping[str, Record]:
        return from_text(self._services.annotation(ring, service.LEADER_RECORDS))

    def _state(self, ring: Ring) -> service_state.ServiceState:
        return service_state.from_text(self._services.annotation(ring, service.SERVICE_STATE))

    def write_events(self) -> None:
        """Write a Warning for each outage that has none yet."""
        now = time.monotonic()
        recent = {key: moment for key, moment in self._reported_at.items() if now - moment < REPEAT_SECONDS}
        self._reported_at = {}
        for outage in self.current():
            pod = outage.pods[0]
            ring = self._index.ring_of(pod)
            key = ring, pod.service_group, pod.workload
            self._reported_at[key] = recent.get(key, now)
            if key not in recent:
                finding = outage.describe(ring.namespace)
                note = f"{finding.message}. To see why, run: " + command("habitat-webhook status -n {}", pod.namespace)
                self._services.event(ring, outage.pods, finding.kind, note)
