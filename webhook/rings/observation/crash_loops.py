"""Recognize a service that keeps restarting, from the restart count that its Supervisor reports.

Kubernetes cannot see this, because the Supervisor restarts the service inside the container. The count alone does not
show it either, because it keeps growing over months (testbed/supervisor.md#services).
"""

from dataclasses import dataclass

from webhook.rings.gossip.reported import Crashes

MIN_CRASHES = 3
"""This many crashes in a row are a crash loop."""

STABLE_SECONDS = 120.0
"""Crashes count as in a row if they are less than this far apart on average."""


@dataclass(frozen=True, slots=True)
class CrashLoop:
    """A service that keeps restarting."""

    hook: str
    """The hook that fails: "run" or "init"."""
    crashes: int
    """The number of crashes in a row."""


@dataclass(slots=True)
class CrashCounter:
    """Counts the crashes of the service in one container."""

    checked_at: float
    """When the count was last read. At first, this is the start of the container."""
    in_a_row: int = 0
    crashed_at: float = 0.0
    """The last crash by the node's clock, or 0. A Supervisor forgets it when a configuration restarts the service."""
    _total: int = 0
    _hook: str = ""

    def record(self, crashes: Crashes | None, now: float) -> None:
        """Add what the Supervisor reports. None means that the service has not crashed since it was last configured."""
        self.crashed_at = crashes.last_at if crashes else self.crashed_at
        if crashes is None or now - crashes.last_at >= STABLE_SECONDS:
            self.in_a_row = 0
        else:
            new_crashes = crashes.count - self._total if crashes.count >= self._total else crashes.count
            frequent = new_crashes * STABLE_SECONDS >= now - self.checked_at
            self.in_a_row = self.in_a_row + new_crashes if frequent or not new_crashes else 1
            self._hook = crashes.hook
        self._total, self.checked_at = crashes.count if crashes else 0, now

    @property
    def loop(self) -> CrashLoop | None:
        return CrashLoop(self._hook, self.in_a_row) if self.in_a_row >= MIN_CRASHES else None
