"""Replace the clock, the work queues, and the watches of a controller by ones that run in virtual time."""

import contextlib
import sys
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from datetime import datetime, tzinfo
from functools import cache
from random import Random
from types import ModuleType
from typing import Any
from uuid import UUID

from testbed.rings.model.apiserver import ApiServer, WatchEvent
from testbed.supervisor.running.clock import Clock
from webhook.common.kube import election
from webhook.common.kube.informer import Informer
from webhook.common.kube.queue import WorkQueue
from webhook.common.names.rings import Ring
from webhook.common.runtime import backoff
from webhook.controller.leaders import labels

MAX_LAG_SECONDS = 0.5
"""The maximum delay of a watch event. Each has its own delay, so the events of two pods can arrive out of order."""
CATCH_UP_SECONDS = 3.0
"""How long a controller works with a list from a stale replica."""


class VirtualTime:
    """Stands in for the module `time`."""

    def __init__(self, clock: Clock, random: Random) -> None:
        self.clock, self.random = clock, random
        self.skew = ContextVar("skew", default=0.0)
        """The clock skew of the controller whose code is running. Each task has its own value."""

    def monotonic(self) -> float:
        return self.clock.now

    def time(self) -> float:
        return self.clock.epoch + self.clock.now + self.skew.get()

    def now(self, zone: tzinfo) -> datetime:
        """Stand in for `datetime.now`."""
        return datetime.fromtimestamp(self.time(), zone)

    def uuid4(self) -> UUID:
        return UUID(int=self.random.getrandbits(128))

    @contextlib.contextmanager
    def installed(self) -> Iterator[None]:
        """Make the ring controller take its times and its random numbers from here. Other code is not affected."""
        replacements: list[tuple[ModuleType, str, object]] = [
            (election, "boot_clock", self.monotonic),
            (election, "datetime", self),
            (backoff, "_generator", self.random),
            (labels, "uuid4", self.uuid4),
            *[(module, "time", self) for module in _modules_that_read_the_clock()],
        ]
        originals = [(module, name, getattr(module, name)) for module, name, _ in replacements]
        for replacement in replacements:
            setattr(*replacement)
        try:
            yield
        finally:
            for original in originals:
                setattr(*original)


@cache
def _modules_that_read_the_clock() -> list[ModuleType]:
    folders = ("core", "rounds", "healing", "leaders", "configuration", "reporting")
    prefixes = tuple(f"webhook.controller.{folder}." for folder in folders)
    modules = (module for name, module in sys.modules.items() if name.startswith(prefixes))
    return [module for module in modules if hasattr(module, "time")]


class VirtualQueue(WorkQueue[Ring]):
    """A work queue without workers. It passes each ring to `process`, up to `max_delay` seconds after it is due."""

    def __init__(self, clock: Clock, random: Random, max_delay: float, process: Callable[[Ring], None]) -> None:
        super().__init__(clock=lambda: clock.now)
        self.clock, self.random, self.max_delay, self.process = clock, random, max_delay, process

    def add(self, key: Ring) -> None:
        self.add_after(key, 0)

    def add_after(self, key: Ring, seconds: float) -> None:
        due = self.clock.now + seconds + self.random.uniform(0.002, self.max_delay)
        if key not in self._due or due < self._due[key]:
            self._due[key] = due
            self.clock.at(due, self._on_due, key, due)

    def done(self, key: Ring) -> None:
        super().done(key)
        if self._ready:
            self.clock.after(0, self._work)

    def _on_due(self, key: Ring, due: float) -> None:
        if self._due.get(key) == due:
            del self._due[key]
            super().add(key)
            self._work()

    def _work(self) -> None:
        if (key := self.get(0)) is not None:
            self.process(key)


class VirtualInformer(Informer[Any]):
    """An informer whose events come from the simulated API server, each with its own delay."""

    def __init__(self, server: ApiServer, random: Random, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.server, self.clock, self.random = server, server.clock, random
        self._versions: dict[str, int] = {}
        self._connection = 0  # Events from an earlier connection are dropped.

    def connect(self, behind: float = 0.0) -> None:
        """List the objects, and then watch them.

        The list is `behind` seconds stale, or empty if that is math.inf. A stale list is replaced as a whole after
        CATCH_UP_SECONDS, so the cache is never partly stale.
        """
        self.disconnect()
        listed = {event.key: event for event in self.server.snapshot(self.name, self.clock.now - behind)}
        self._versions = {}
        for key in self.store:
            if key not in listed or listed[key].body is None:
                self._update_store(key, "", None)
        for event in listed.values():
            self._receive(event, self._connection)
        if behind:
            self.clock.after(CATCH_UP_SECONDS, self._catch_up, self._connection)
        else:
            self.server.watchers[self.name].append(self._delay)

    def disconnect(self) -> None:
        """Stop receiving events. The controller continues with its stale cache."""
        self._connection += 1
        with contextlib.suppress(ValueError):
            self.server.watchers[self.name].remove(self._delay)

    def _catch_up(self, connection: int) -> None:
        if connection == self._connection:
            self.connect()

    def _delay(self, event: WatchEvent) -> None:
        self.clock.after(self.random.uniform(0.005, MAX_LAG_SECONDS), self._receive, event, self._connection)

    def _receive(self, event: WatchEvent, connection: int) -> None:
        """Update the cache, unless it already has a newer version of the object."""
        if connection == self._connection and event.version > self._versions.get(event.key, 0):
            self._versions[event.key] = event.version
            if self._uids.get(event.key, event.uid) != event.uid:
                self._update_store(event.key, "", None)
            self._update_store(event.key, event.uid, event.projection(self._project))
