"""Provide a frozen clock, and a controller with an API server in memory."""

import pytest

from testbed.rings.model.pods import NOW
from testbed.supervisor.running.clock import Clock
from tests.controller.rings.harness import Harness


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    """Freeze time, so that it passes only when the test sets `now`."""
    frozen = Clock()
    frozen.now = NOW
    for name in ("time.monotonic", "time.time"):
        monkeypatch.setattr(name, lambda: frozen.now)
    return frozen


@pytest.fixture
def harness(clock: Clock) -> Harness:
    return Harness()
