from __future__ import annotations

import pytest

from tests.controller.rings.harness import Harness
from tests.controller.rings.members import NOW
from tests.supervisor.running.clock import Clock


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    """Time passes only when the test sets `now`."""
    made = Clock()
    made.now = NOW
    for name in ("time.monotonic", "time.time"):
        monkeypatch.setattr(name, lambda: made.now)
    return made


@pytest.fixture
def harness(clock: Clock) -> Harness:
    return Harness()
