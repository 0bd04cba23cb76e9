"""Detect the rollouts that make no progress."""

import time
from collections.abc import Iterable, Mapping

from webhook.common.objects.rollout import Rollout, RolloutStage
from webhook.controller.follow.workload import Workload


class StallDetector:
    """Tracks since when each rollout has made no progress.

    A rollout has stalled after `deadline` seconds without progress, unless it has a deadline of its own.
    """

    def __init__(self, deadline: float) -> None:
        self._default_deadline = deadline
        self._running: Mapping[str, tuple[Rollout, float]] = {}

    def reset(self) -> None:
        self._running = {}

    def observe(self, workloads: Iterable[tuple[str, Workload]]) -> frozenset[str]:
        """Return the keys of the workloads whose rollouts have stalled. Pass all workloads on every call.

        As in Kubernetes, the timer restarts when a paused rollout is resumed.
        """
        now, running = time.monotonic(), {}
        for key, workload in workloads:
            rollout = workload.rollout
            if rollout.stage is RolloutStage.RUNNING and not workload.paused:
                previous, since = self._running.get(key, (rollout, now))
                running[key] = rollout, since if rollout.is_unchanged_since(previous) else now
        self._running = running
        return frozenset(key for key, (rollout, since) in running.items() if now - since >= self._deadline(rollout))

    def _deadline(self, rollout: Rollout) -> float:
        return self._default_deadline if rollout.deadline is None else rollout.deadline
