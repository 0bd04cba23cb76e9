"""Provide virtual time, in which scheduled calls run in order and nothing sleeps."""

import heapq
from collections.abc import Callable
from itertools import count
from typing import Any


class Clock:
    """Counts the seconds since the start of a run. `at` and `after` schedule a call, and `run_until` runs due calls.

    `epoch` is the start of the run, in seconds since 1970.
    """

    def __init__(self, epoch: float = 0.0) -> None:
        self.epoch = epoch
        self.now = 0.0
        self._due: list[tuple[float, int, Callable[..., None], tuple[Any, ...]]] = []
        self._order = count()

    def at(self, time: float, call: Callable[..., None], *arguments: Any) -> None:
        heapq.heappush(self._due, (max(time, self.now), next(self._order), call, arguments))

    def after(self, seconds: float, call: Callable[..., None], *arguments: Any) -> None:
        heapq.heappush(self._due, (self.now + seconds, next(self._order), call, arguments))

    def run_until(self, time: float) -> None:
        while self._due and self._due[0][0] <= time:
            self.now, _, call, arguments = heapq.heappop(self._due)
            call(*arguments)
        self.now = time
