"""Report outages and scaled plans periodically, and the groups whenever Prometheus scrapes."""

import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from webhook.common.commands import command
from webhook.common.findings.model import FindingKind
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import Workload
from webhook.common.runtime.metrics import ComputedMetrics
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature
from webhook.controller.core.services import ServiceReconciler
from webhook.controller.reporting.group_metrics import GroupMetrics
from webhook.controller.reporting.unready import UnreadyTimes
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.record import Record, from_text
from webhook.rings.reporting import service_state
from webhook.rings.reporting.outages import Outage, find_outages
from webhook.rings.rounds.result import RoundResult

REPEAT_SECONDS = 1800.0
"""The API server deletes Events after an hour."""


class Reporting(Feature):
    def __init__(
        self, core: RingController, metrics: ComputedMetrics, crash_looping: Callable[[], Iterable[RingPod]]
    ) -> None:
        services = core.reconciler.services
        self._unready = UnreadyTimes(services, core.enqueue)
        core.reconciler.added.last.append(self._unready.reconcile)
        self._outages = _OutageReporter(services, self._unready)
        self._scaled_plans = _RepeatedEvents(services, RingCode.CLUSTER_PLAN_FAILS)
        self._groups = GroupMetrics(core.context.index, crash_looping, self._outages.current, core.context.allowed)
        metrics.samples = self._groups.samples

    def clear(self) -> None:
        self._groups.clear()
        self._unready.clear()

    def tick(self) -> None:
        pods = self._outages.pods()
        self._unready.update(pods, time.time())
        self._outages.write_events(pods)
        self._scaled_plans.write(_scaled_plans(pods))

    def on_round(self, ring: Ring, result: RoundResult) -> bool:
        self._groups.observe(ring, result.leadership)
        return False


class _OutageReporter:
    """Looks at all rings at once, because an outage begins by the clock, and a workload can span rings."""

    def __init__(self, services: ServiceReconciler, unready: UnreadyTimes) -> None:
        self._index, self._services, self._unready = services.context.index, services, unready
        self._events = _RepeatedEvents(services, RingCode.NOT_SERVING)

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


def _scaled_plans(pods: Iterable[RingPod]) -> Iterator[tuple[Sequence[RingPod], str]]:
    """Yield the pods of each such workload, and the note of its Event."""
    by_owner = defaultdict(list)  # The old and the new pod of a Deployment with one replica have different owners.
    for pod in pods:
        if pod.cluster_defect and not pod.terminating_or_finished and pod.owner.kind != "DaemonSet":
            by_owner[pod.namespace, pod.owner].append(pod)
    for first, *others in by_owner.values():
        if others:
            count = f"{first.workload} has {len(others) + 1} pods"
            yield [first], f"{count}, but {first.cluster_defect}. {RingCode.CLUSTER_PLAN_FAILS.advice}"


class _RepeatedEvents:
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
