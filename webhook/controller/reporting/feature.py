"""Report outages periodically, and the groups whenever Prometheus scrapes."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from webhook.common.names.rings import Ring
from webhook.common.runtime.metrics import ComputedMetrics
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature
from webhook.controller.reporting.group_metrics import GroupMetrics
from webhook.controller.reporting.outages import OutageReporter
from webhook.rings.core.pods import RingPod
from webhook.rings.rounds.result import RoundResult


class Reporting(Feature):
    def __init__(
        self, core: RingController, metrics: ComputedMetrics, crash_looping: Callable[[], Iterable[RingPod]]
    ) -> None:
        self._outages = OutageReporter(core.reconciler.services)
        self._groups = GroupMetrics(core.context.index, crash_looping, self._outages.current, core.context.allowed)
        metrics.samples = self._groups.samples

    def clear(self) -> None:
        self._groups.clear()

    def tick(self) -> None:
        self._outages.write_events()

    def on_round(self, ring: Ring, result: RoundResult) -> bool:
        self._groups.observe(ring, result.leadership)
        return False
