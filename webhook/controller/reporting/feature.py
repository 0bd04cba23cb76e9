"""Report outages, unready workloads, and scaled plans periodically, and the groups whenever Prometheus scrapes."""

import math
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from webhook.common.commands import command
from webhook.common.findings.model import FindingKind
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import Workload
from webhook.common.runtime.metrics import ComputedMetrics
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.services import ServiceReconciler
from webhook.controller.reporting.group_metrics import GroupMetrics
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.record import Record, from_text
from webhook.rings.reporting import service_state, unready
from webhook.rings.reporting.outages import FIRST_START_SECONDS, Outage, find_outages
from webhook.rings.rounds.result import RoundResult

REPEAT_SECONDS = 1800.0
"""The API server deletes Events after an hour."""


class Reporting(Feature):
    def __init__(
        self, core: RingController, metrics: ComputedMetrics, crash_looping: Callable[[], Iterable[RingPod]]
    ) -> None:
        services = core.reconciler.services
        self._unready = _UnreadyTimes(services, core.enqueue)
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

    def __init__(self, services: ServiceReconciler, unready: _UnreadyTimes) -> None:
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


class _Wait(NamedTuple):
    since: float
    seen_at: float
    """When the workload last had a pod."""
    ring: Ring


class _UnreadyTimes:
    """The times by `unready.workload_key`. One thread updates them, and any thread may read them."""

    def __init__(self, services: ServiceReconciler, enqueue: Callable[[set[Ring]], None]) -> None:
        self._services, self._enqueue = services, enqueue
        self.clear()

    def clear(self) -> None:
        self._waits: Mapping[str, _Wait] = {}
        self._texts: Mapping[Ring, str] | None = None  # This is None until the stored times have been taken over.

    def since(self, pod: RingPod) -> float:
        """Return since when the workload of a pod has had no Ready pod, or infinity."""
        wait = self._waits.get(unready.workload_key(pod))
        return wait.since if wait else math.inf

    def update(self, pods: Sequence[RingPod], now: float) -> None:
        """Take note of all pods, and request a reconciliation of each ring whose annotation has to change."""
        waits = {key: wait for key, wait in self._waits.items() if now - wait.seen_at <= unready.PAUSE_SECONDS}
        by_workload = defaultdict(list)
        for pod in pods if waits or not all(pod.ready for pod in pods) else ():
            if not pod.finished and pod.owner.kind != "Job":
                by_workload[unready.workload_key(pod)].append(pod)
        for key, members in by_workload.items():
            if any(pod.ready for pod in members):
                waits.pop(key, None)
            elif key in waits or not all(pod.terminating_or_finished for pod in members):
                ring = self._services.context.index.ring_of(members[0])
                earlier = waits[key].since if key in waits else self._stored(ring, now).get(key, now)
                plausible = (unready.without_future_time(pod, now, earlier) for pod in members)
                waits[key] = _Wait(unready.unready_since(earlier, plausible), now, ring)
        before, self._waits, self._texts = self._texts, waits, _long_waits(waits, now)
        rings = self._services.rings() if before is None else before.keys() | self._texts.keys()
        self._enqueue({ring for ring in rings if self._texts.get(ring, "") != self._annotation(ring)})

    def _annotation(self, ring: Ring) -> str:
        return self._services.annotation(ring, service.UNREADY_SINCE)

    def _stored(self, ring: Ring, now: float) -> Mapping[str, float]:
        """Return what the previous controller has stored. Later, the annotation only repeats this one's times."""
        return unready.from_text(self._annotation(ring), now) if self._texts is None else {}

    def reconcile(self, run: Reconciliation) -> None:
        texts = self._texts

        def write() -> None:
            self._services.annotate(run.ring, {service.UNREADY_SINCE: (texts or {}).get(run.ring, "")})

        if texts is not None:
            run.attempt("unready workloads", write)


def _long_waits(waits: Mapping[str, _Wait], now: float) -> dict[Ring, str]:
    """Return the annotation of each ring that needs one. A start or a rollout causes no write."""
    times: dict[Ring, dict[str, float]] = defaultdict(dict)
    for key, wait in waits.items():
        if now - wait.since >= FIRST_START_SECONDS and not wait.ring.is_placeholder:
            times[wait.ring][key] = wait.since
    return {ring: unready.to_text(of_ring, now) for ring, of_ring in times.items()}
