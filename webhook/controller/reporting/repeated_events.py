"""Write an Event about a lasting problem again before the API server deletes it."""

import time
from collections.abc import Iterable, Sequence

from webhook.common.findings.model import FindingKind
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import Workload
from webhook.controller.core.services import ServiceReconciler
from webhook.rings.core.pods import RingPod

REPEAT_SECONDS = 1800.0
"""The API server deletes Events after an hour."""


class RepeatedEvents:
    """The Events with one reason."""

    def __init__(self, services: ServiceReconciler, reason: FindingKind) -> None:
        self._services, self._reason = services, reason
        self._reported_at: dict[tuple[Ring, str, Workload], float] = {}

    def write(self, problems: Iterable[tuple[Sequence[RingPod], str]]) -> None:
        """Write the Events that are due. `problems` has the pods and the note of every problem of this moment."""
        now = time.monotonic()
        recent = {key: moment for key, moment in self._reported_at.items() if now - moment < REPEAT_SECONDS}
        self._reported_at = {}
        for pods, note in problems:
            ring = self._services.context.index.ring_of(pods[0])
            key = ring, pods[0].service_group, pods[0].workload
            self._reported_at[key] = recent.get(key, now)
            if key not in recent:
                self._services.event(ring, pods, self._reason, note)
