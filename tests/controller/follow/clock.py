"""A fake clock that advances only when a test says so."""

from dataclasses import dataclass


@dataclass
class Clock:
    """Replaces the module `time`."""

    now: float = 1000.0

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds
