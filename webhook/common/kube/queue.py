"""A work queue of keys for a level-triggered controller: a key says what to reconcile, not what has changed.

It follows the rules of client-go's workqueue:

- A waiting key is not queued twice, so any number of changes causes one reconciliation.
- Only one worker handles a key at a time. If the key is added in the meantime, it is queued again afterwards.
- A failed key is retried with exponential backoff, independently of other keys.

Unlike there, the tenants that the keys belong to take turns.
"""

import heapq
import itertools
import math
import threading
import time
from collections import Counter, OrderedDict
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field

from webhook.common.runtime.backoff import backoff


class WorkQueue[K: Hashable]:
    """A queue of keys for any number of workers, of which one tenant gets at most `max_per_tenant`."""

    def __init__(
        self,
        tenant_of: Callable[[K], Hashable] = lambda _: None,
        max_per_tenant: float = math.inf,
        *,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._clock = clock
        self._condition = threading.Condition()
        self._ready = _Turns(tenant_of, max_per_tenant)
        self._urgent: set[K] = set()
        self._dirty: set[K] = set()  # These keys are in `_ready`, or will be when their worker is done.
        self._processing: set[K] = set()
        self._due: dict[K, float] = {}
        self._timers: list[tuple[float, int, K]] = []  # A heap. Entries that differ from `_due` are obsolete.
        self._order = itertools.count()  # Breaks ties in the heap, because keys may not be comparable.
        self._timers_watched = False
        self._failures: dict[K, int] = {}
        self._closed = False

    def __len__(self) -> int:
        """Return how many keys are ready."""
        with self._condition:
            self._add_due_keys()
            return len(self._ready)

    def add(self, key: K) -> None:
        """Queue the key, unless it is already waiting."""
        with self._condition:
            if self._closed or key in self._dirty:
                return
            self._dirty.add(key)
            self._put_if_waiting(key)

    def expedite(self, key: K) -> None:
        """Let a key go first, now if it is waiting, and otherwise when it is queued next."""
        with self._condition:
            self._urgent.add(key)
            self._put_if_waiting(key)

    def _put_if_waiting(self, key: K) -> None:
        if key in self._dirty and key not in self._processing:
            self._ready.put(key, is_urgent=key in self._urgent)
            self._condition.notify()

    def add_after(self, key: K, seconds: float) -> None:
        """Queue the key after this many seconds, or earlier if it is already due earlier."""
        with self._condition:
            due = self._clock() + seconds
            if seconds <= 0:
                self.add(key)
            elif not self._closed and due < self._due.get(key, math.inf):
                self._due[key] = due
                heapq.heappush(self._timers, (due, next(self._order), key))
                if self._timers[0][0] == due:
                    self._condition.notify_all()  # The worker that watches the timers has to wake up earlier.

    def get(self, timeout: float | None = None) -> K | None:
        """Return the next key, which must be passed to `done`. Return None after a timeout or after `shutdown`."""
        deadline = math.inf if timeout is None else self._clock() + timeout
        with self._condition:
            key = self._next_key(deadline)
            if self._timers and not self._timers_watched:
                self._condition.notify()  # Another worker takes over the timers.
            return key

    def _next_key(self, deadline: float) -> K | None:
        while not self._closed:
            self._add_due_keys()
            if (key := self._ready.begin()) is not None:
                self._urgent.discard(key)
                self._dirty.discard(key)
                self._processing.add(key)
                return key
            if self._clock() >= deadline:
                return None
            # Only one idle worker waits for the next timer. Otherwise each timer would wake all of them.
            if self._timers and not self._timers_watched:
                self._timers_watched = True
                self._wait_until(min(deadline, self._timers[0][0]))
                self._timers_watched = False
            else:
                self._wait_until(deadline)
        return None

    def _wait_until(self, deadline: float) -> None:
        self._condition.wait(None if deadline == math.inf else deadline - self._clock())

    def done(self, key: K) -> None:
        """Release a key that `get` has returned, and queue it again if it was added in the meantime."""
        with self._condition:
            if key in self._processing:
                self._processing.remove(key)
                self._ready.end(key)
                self._put_if_waiting(key)
                self._condition.notify()  # The key's tenant may have been at its limit.

    def retry(self, key: K) -> float:
        """Queue a failed key with backoff, and return the delay. `done` is still required."""
        with self._condition:
            failures = self._failures.get(key, 0)
            self._failures[key] = failures + 1
            delay = backoff(failures)
            self.add_after(key, delay)
            return delay

    def forget(self, key: K) -> None:
        """Reset the backoff of a key that succeeded or no longer exists."""
        with self._condition:
            self._failures.pop(key, None)

    def shutdown(self) -> None:
        """Make every `get` return None, and drop waiting keys. The next start queues everything."""
        with self._condition:
            self._closed = True
            self._condition.notify_all()

    def _add_due_keys(self) -> None:
        """Queue the keys that are due."""
        now = self._clock()
        while self._timers and self._timers[0][0] <= now:
            due, _, key = heapq.heappop(self._timers)
            if self._due.get(key) == due:
                del self._due[key]
                self.add(key)


@dataclass(slots=True)
class _Line[K: Hashable]:
    """The waiting keys of one tenant, in the order of their arrival."""

    urgent: OrderedDict[K, None] = field(default_factory=OrderedDict)
    ordinary: OrderedDict[K, None] = field(default_factory=OrderedDict)

    def __len__(self) -> int:
        return len(self.urgent) + len(self.ordinary)


class _Turns[K: Hashable]:
    """Serves tenants in rotation, each with at most `limit` workers at a time. It is not thread-safe."""

    def __init__(self, tenant_of: Callable[[K], Hashable], limit: float) -> None:
        self._tenant_of, self._limit = tenant_of, limit
        self._lines: OrderedDict[Hashable, _Line[K]] = OrderedDict()
        self._running: Counter[Hashable] = Counter()

    def __len__(self) -> int:
        return sum(map(len, self._lines.values()))

    def put(self, key: K, *, is_urgent: bool) -> None:
        """Add a key, or make a waiting one urgent.

        Urgent keys precede the other keys of their tenant. Only the first of them also moves the tenant to the front,
        so a tenant gains nothing from having many.
        """
        tenant = self._tenant_of(key)
        line = self._lines.setdefault(tenant, _Line())
        if not is_urgent:
            line.ordinary[key] = None
            return
        if not line.urgent:
            self._lines.move_to_end(tenant, last=False)
        line.ordinary.pop(key, None)
        line.urgent[key] = None

    def begin(self) -> K | None:
        """Remove and return the key whose turn it is, or None if no key may run. The key must be passed to `end`."""
        for tenant, line in self._lines.items():
            if self._running[tenant] < self._limit:
                key, _ = (line.urgent or line.ordinary).popitem(last=False)
                self._running[tenant] += 1
                if line:
                    self._lines.move_to_end(tenant)
                else:
                    del self._lines[tenant]
                return key
        return None

    def end(self, key: K) -> None:
        tenant = self._tenant_of(key)
        self._running[tenant] -= 1
        if not self._running[tenant]:
            del self._running[tenant]
