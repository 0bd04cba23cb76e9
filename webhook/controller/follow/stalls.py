"""Notice rollouts that make no progress for too long."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping

from webhook.controller.follow.rollout import Rollout, Stage
from webhook.controller.follow.workload import Workload


class Stalls:
    """Remembers since when each rollout has made no progress.

    deadline: the seconds without progress after which a rollout has failed, unless it has its own deadline.
    """

    def __init__(self, deadline: float) -> None:
        self._default = deadline
        self._seen: Mapping[str, tuple[Rollout, float]] = {}

    def forget(self) -> None:
        self._seen = {}

    def observe(self, workloads: Iterable[tuple[str, Workload]]) -> frozenset[str]:
        """Return the keys of the workloads whose rollouts have stalled. Expects all workloads each time.

        As in Kubernetes, the time begins again when a paused rollout is resumed.
        """
        now, seen = time.monotonic(), {}
        for key, found in workloads:
            rollout = found.rollout
            if rollout.stage is Stage.RUNNING and not found.paused:
                before, since = self._seen.get(key, (rollout, now))
                seen[key] = rollout, since if rollout.continues(before) else now
        self._seen = seen
        return frozenset(key for key, (rollout, since) in seen.items() if now - since >= self._deadline(rollout))

    def _deadline(self, rollout: Rollout) -> float:
        return self._default if rollout.deadline is None else rollout.deadline
