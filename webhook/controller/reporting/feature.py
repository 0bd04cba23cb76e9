"""Define the feature that tells users how their groups are doing, through Events and metrics."""

import time
from collections.abc import Callable, Iterable

from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.common.runtime.metrics import ComputedMetrics
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature, Steps
from webhook.controller.reporting.group_metrics import GroupMetrics
from webhook.controller.reporting.outages import OutageReporter
from webhook.controller.reporting.repeated_events import RepeatedEvents
from webhook.controller.reporting.scaled_plans import scaled_plans
from webhook.controller.reporting.unready import UnreadyTimes
from webhook.rings.core.pods import RingPod
from webhook.rings.rounds.result import RoundResult


class Reporting(Feature):
    def __init__(
        self, core: RingController, metrics: ComputedMetrics, crash_looping: Callable[[], Iterable[RingPod]]
    ) -> None:
        services = core.reconciler.services
        self._unready = UnreadyTimes(services, core.enqueue)
        self.steps = Steps(last=[self._unready.reconcile])
        self._outages = OutageReporter(services, self._unready)
        self._scaled_plans = RepeatedEvents(services, RingCode.CLUSTER_PLAN_FAILS)
        self._groups = GroupMetrics(core.context.index, crash_looping, self._outages.current, core.context.allowed)
        metrics.samples = self._groups.samples

    def clear(self) -> None:
        self._groups.clear()
        self._unready.clear()

    def tick(self) -> None:
        pods = self._outages.pods()
        self._unready.update(pods, time.time())
        self._outages.write_events(pods)
        self._scaled_plans.write(scaled_plans(pods))

    def on_round(self, ring: Ring, result: RoundResult) -> bool:
        self._groups.observe(ring, result.leadership)
        return False
