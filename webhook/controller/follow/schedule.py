"""Schedule periodic queries. Failed queries back off, and namespaces take turns so that none is starved."""

import time
from collections import Counter
from collections.abc import Hashable, Iterable

from webhook.common.runtime.backoff import backoff, jittered

MAX_DELAY_SECONDS = 900.0
"""The maximum delay before a failed query is retried, unless the server requests a longer one."""

_MAX_RETRY_AFTER_SECONDS = 3600.0
_MAX_CONSECUTIVE_FAILURES = 3
"""After this many failures in a row, all queries are paused."""

_BATCHING_SHARE = 0.1
"""A query may be sent early by this share of the interval, so that queries are sent in batches."""


class QuerySchedule[K: Hashable]:
    """Tracks when each query to one server is due. A successful query is repeated every `interval` seconds."""

    def __init__(self, interval: float) -> None:
        self._interval = interval
        self._due: dict[K, float] = {}
        self._failures: Counter[K] = Counter()
        self._healthy: set[K] = set()
        """The queries that succeeded last time. While there are any, only their failures count against the server."""

        self._consecutive_failures = 0
        self._pauses = 0
        self._paused_until = 0.0

    @property
    def seconds_until_due(self) -> float:
        """The time until the next query is due."""
        now = time.monotonic()
        return max(0.0, self._paused_until - now, min(self._due.values(), default=now + self._interval) - now)

    @property
    def paused(self) -> bool:
        """Whether all queries are paused."""
        return time.monotonic() < self._paused_until

    def due(self, queries: Iterable[tuple[str, K]]) -> list[K]:
        """Return the queries to send now, in order.

        `queries` has every current query, each with a namespace that needs it. The schedule drops all others.
        """
        now, queries = time.monotonic(), set(queries)
        self._due = {key: self._due.get(key, now) for _, key in queries}
        self._healthy &= self._due.keys()
        self._failures = Counter({key: count for key, count in self._failures.items() if key in self._due})
        if self.paused:
            return []
        soon = now + _BATCHING_SHARE * self._interval
        return round_robin(
            sorted((pair for pair in queries if self._due[pair[1]] <= soon), key=lambda pair: self._due[pair[1]])
        )

    def succeeded(self, key: K) -> None:
        """Schedule the next query after the interval, and reset the backoff."""
        self._healthy.add(key)
        del self._failures[key]
        self._consecutive_failures = self._pauses = 0
        self._due[key] = time.monotonic() + jittered(self._interval, 0.1)

    def failed(self, key: K, retry_after: float = 0.0) -> None:
        """Back off this query, and pause all of them if the server seems to be down."""
        self._due[key] = time.monotonic() + self._delay(self._failures[key], retry_after)
        self._failures[key] += 1
        if key in self._healthy or not self._healthy:
            self._consecutive_failures += 1
        self._healthy.discard(key)
        if self._consecutive_failures >= _MAX_CONSECUTIVE_FAILURES:
            self.pause(retry_after)

    def pause(self, retry_after: float = 0.0) -> None:
        """Pause all queries. They are all due when the pause ends."""
        self._paused_until = time.monotonic() + self._delay(self._pauses, retry_after)
        self._pauses += 1
        self._failures.clear()
        self._due = {key: min(due, self._paused_until) for key, due in self._due.items()}

    def _delay(self, failures: int, retry_after: float) -> float:
        delay = backoff(failures, self._interval, max(self._interval, MAX_DELAY_SECONDS))
        return max(delay, min(retry_after, _MAX_RETRY_AFTER_SECONDS))


def round_robin[K: Hashable](queries: Iterable[tuple[str, K]]) -> list[K]:
    """Return each key once, in fair order: the first of every namespace, then the second, and so on."""
    counts: Counter[str] = Counter()
    turns: dict[K, int] = {}
    for namespace, key in queries:
        turns[key] = min(counts[namespace], turns.get(key, counts[namespace]))
        counts[namespace] += 1
    return sorted(turns, key=turns.__getitem__)
