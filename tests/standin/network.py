"""The network between stand-ins: they are in one process, so that a message from one to another is a call."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from random import Random
from typing import Any

from tests.kubelet.loop import Loop
from tests.supervisor.running.clock import Clock
from tests.supervisor.running.cuts import Cuts
from tests.supervisor.running.supervisor import Supervisor


class Network:
    """Who hears whom (tests.supervisor.running.gossip.Network). To use on the loop's thread."""

    def __init__(self, loop: Loop) -> None:
        self.loop, self.clock, self.random = loop, WallClock(loop.loop), Random()
        self.cuts = Cuts()
        self._there: dict[str, Supervisor] = {}

    def attach(self, supervisor: Supervisor) -> None:
        self._there[supervisor.address] = supervisor

    def reach(self, sender: str, address: str) -> Supervisor | None:
        found = self._there.get(address)
        return found if found is not None and found.running and not self.cuts.between(sender, address) else None


class WallClock(Clock):
    """The model's clock in real time. As in virtual time, `now` is one moment for all that a call does."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop, self._began = loop, loop.time()
        self._moment: float | None = None

    @property
    def now(self) -> float:  # type: ignore[override]  # virtual time is set, this one passes
        if self._moment is None:
            self._moment = self._loop.time() - self._began
            self._loop.call_soon(self._pass)
        return self._moment

    def _pass(self) -> None:
        self._moment = None

    def at(self, time: float, call: Callable[..., None], *arguments: Any) -> None:
        self._loop.call_at(self._began + time, call, *arguments)

    def after(self, seconds: float, call: Callable[..., None], *arguments: Any) -> None:
        self._loop.call_later(seconds, call, *arguments)

    def run_until(self, time: float) -> None:
        raise RuntimeError("real time passes by itself")
