"""The metrics about workloads that follow a channel."""

from collections import Counter
from typing import Literal

from webhook.common.runtime.metrics import MetricsRegistry
from webhook.controller.follow.planner import FollowState

WriteResult = Literal["started", "undone", "noted", "conflict", "error"]
WRITE_RESULTS: dict[WriteResult, str] = {
    "started": "The image was changed to the release in the channel.",
    "undone": "The image was changed back, because the rollout failed or the release was demoted during it.",
    "noted": "Only the state was written.",
    "conflict": "The workload was changed or deleted in the meantime. The controller retries.",
    "error": "The API server refused the write or did not respond.",
}


class FollowMetrics:
    def __init__(self, registry: MetricsRegistry) -> None:
        workloads = registry.gauge(
            "following_workloads",
            "Workloads with the annotation habitat.sh/follow, by state. 0 unless this controller is active.",
            state={state.code: state.meaning for state in FollowState},
        )
        self._workloads = {state: workloads.labels(state.code) for state in FollowState}
        writes = registry.counter(
            "workload_writes", "Writes to workloads that follow a channel, by result.", result=WRITE_RESULTS
        )
        self.writes = {result: writes.labels(result) for result in WRITE_RESULTS}
        self.requests = registry.counter("builder_requests", "Requests to Builder.")
        self.failed_queries = registry.gauge(
            "builder_unanswered", "Packages for which the last request to Builder failed."
        )

    def set_workload_states(self, states: Counter[FollowState]) -> None:
        for state, gauge in self._workloads.items():
            gauge.set(states[state])

    def reset(self) -> None:
        """Reset the gauges, because another controller is active."""
        self.set_workload_states(Counter())
        self.failed_queries.set(0)
