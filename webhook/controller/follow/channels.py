"""Cache the latest release in each Builder channel, and refresh the cache periodically."""

import time
from collections.abc import Iterable, Mapping

from webhook.common.runtime.log import Log
from webhook.controller.follow.metrics import FollowMetrics
from webhook.controller.follow.planner import ChannelResult, QueryFailure
from webhook.controller.follow.schedule import QuerySchedule
from webhook.packages.images.habitat.builder_client import (
    BuilderClient,
    BuilderError,
    NoReleaseError,
    ReleaseQuery,
    batch_key,
)
from webhook.packages.images.habitat.release import Release

_MAX_REFRESH_SECONDS = 5.0
"""One call of `refresh` returns after this time, so that its results are used and other queries get their turn."""

_UNBATCHED_SECONDS = 3600.0
"""How long the packages of an origin are queried one by one after Builder has failed to list them."""


class ChannelCache:
    """Caches the latest release of each package in its channel, and queries it again every `interval` seconds.

    While Builder is unavailable, the last results stay valid.
    """

    def __init__(self, interval: float, metrics: FollowMetrics, log: Log) -> None:
        self._interval = interval
        self._metrics = metrics
        self._log = log
        self._results: dict[ReleaseQuery, ChannelResult] = {}
        self._failed: set[ReleaseQuery] = set()
        self._outage: QueryFailure | None = None  # Set while all queries are paused.
        self._unbatched_until: dict[ReleaseQuery, float] = {}  # Origins and channels that Builder cannot list.
        self._schedule: QuerySchedule[ReleaseQuery] = QuerySchedule(interval)

    @property
    def seconds_until_due(self) -> float:
        """The time until the next query is due."""
        return self._schedule.seconds_until_due

    def reset(self) -> None:
        """Drop all results, because another controller may have acted on newer ones."""
        self._results, self._failed, self._outage = {}, set(), None
        self._schedule = QuerySchedule(self._interval)

    def latest(self, query: ReleaseQuery) -> ChannelResult | None:
        """Return the cached result of a query, or None if it has not been sent yet."""
        return self._results.get(query, self._outage)

    def refresh(self, builder: BuilderClient, queries: Iterable[tuple[str, ReleaseQuery]]) -> bool:
        """Send some of the queries that are due. Return whether there are new results.

        `queries` has every current query, each with the namespace of a workload that needs it.
        """
        self._unbatched_until = {
            group: until for group, until in self._unbatched_until.items() if time.monotonic() < until
        }
        groups: dict[ReleaseQuery, set[ReleaseQuery]] = {}
        namespaced_groups = set()
        for namespace, query in queries:
            group = query if batch_key(query) in self._unbatched_until else batch_key(query)
            groups.setdefault(group, set()).add(query)
            namespaced_groups.add((namespace, group))
        current_queries = set().union(*groups.values())
        self._results = {query: result for query, result in self._results.items() if query in current_queries}
        self._failed &= current_queries
        schedule, errors = self._schedule, []
        deadline, requests_before = time.monotonic() + _MAX_REFRESH_SECONDS, builder.requests
        due = schedule.due(namespaced_groups)
        for group in due:
            is_single = group in groups[group]
            results = {group: builder.query_one(group)} if is_single else builder.query_batch(group, groups[group])
            if results is None:
                # Builder cannot list this origin, so the next call queries each of its packages.
                self._unbatched_until[group] = time.monotonic() + _UNBATCHED_SECONDS
            elif error := self._store(group, results):
                errors.append(error)
            self._outage = QueryFailure(str(errors[-1])) if schedule.paused else None
            if time.monotonic() >= deadline or schedule.paused:
                break
        self._metrics.requests.inc(builder.requests - requests_before)
        self._metrics.failed_queries.set(len(current_queries if schedule.paused else self._failed))
        if errors:
            self._log("warning", "Builder query failed", error=str(errors[0]), questions=len(self._failed))
        return bool(due)

    def _store(
        self, group: ReleaseQuery, results: Mapping[ReleaseQuery, Release | BuilderError]
    ) -> BuilderError | None:
        """Cache the results, and schedule the next query. Return an error of Builder if there was one."""
        failure = None
        for query, result in results.items():
            self._failed.discard(query)
            if isinstance(result, NoReleaseError):
                self._results[query] = str(result)
            elif isinstance(result, BuilderError):
                failure = result
                self._failed.add(query)
                if isinstance(self._results.get(query, QueryFailure("")), QueryFailure):
                    self._results[query] = QueryFailure(str(result))
            else:
                self._results[query] = result
        if failure is None or not failure.transient:
            self._schedule.succeeded(group)
        elif failure.throttled:
            self._schedule.pause(failure.retry_after)
        else:
            self._schedule.failed(group, failure.retry_after)
        return failure
