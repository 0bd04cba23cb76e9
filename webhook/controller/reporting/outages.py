"""Report the groups that serve no client."""

import time
from collections.abc import Mapping, Sequence
from dataclasses import replace

from webhook.common.commands import command
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.controller.core.services import ServiceReconciler
from webhook.controller.reporting.repeated_events import RepeatedEvents
from webhook.controller.reporting.unready import UnreadyTimes
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.record import Record, from_text
from webhook.rings.reporting import service_state
from webhook.rings.reporting.outages import Outage, find_outages


class OutageReporter:
    """Looks at all rings at once, because an outage begins by the clock, and a workload can span rings."""

    def __init__(self, services: ServiceReconciler, unready: UnreadyTimes) -> None:
        self._index, self._services, self._unready = services.context.index, services, unready
        self._events = RepeatedEvents(services, RingCode.NOT_SERVING)

    def pods(self) -> list[RingPod]:
        """Return all pods. A pod does not count for a ring of another namespace that it merely names."""
        return [
            replace(pod, ring=None) if ring.is_placeholder and pod.ring else pod
            for ring in self._index.rings()
            for pod in self._index.pods(ring)
        ]

    def current(self) -> list[Outage]:
        """Return the outages of this moment. Call this from any thread."""
        return self._find(self.pods())

    def _find(self, pods: Sequence[RingPod]) -> list[Outage]:
        return list(find_outages(pods, self._records, self._state, time.time(), self._unready.since))

    def _records(self, ring: Ring) -> Mapping[str, Record]:
        return from_text(self._services.annotation(ring, service.LEADER_RECORDS))

    def _state(self, ring: Ring) -> service_state.ServiceState:
        return service_state.from_text(self._services.annotation(ring, service.SERVICE_STATE))

    def write_events(self, pods: Sequence[RingPod]) -> None:
        """Write a Warning for each outage among these pods that has none yet."""
        self._events.write((outage.pods, self._describe(outage)) for outage in self._find(pods))

    def _describe(self, outage: Outage) -> str:
        pod = outage.pods[0]
        message = outage.describe(self._index.ring_of(pod).namespace).message
        return f"{message}. To see why, run: " + command("habitat-webhook status -n {}", pod.namespace)
