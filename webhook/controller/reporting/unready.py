"""Track since when each workload has had no Ready pod, in a form that survives a restart of the controller."""

import math
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from webhook.common.names.rings import Ring
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.services import ServiceReconciler
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod
from webhook.rings.reporting import unready
from webhook.rings.reporting.outages import FIRST_START_SECONDS


class _Wait(NamedTuple):
    since: float
    seen_at: float
    """When the workload last had a pod."""
    ring: Ring


class UnreadyTimes:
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
