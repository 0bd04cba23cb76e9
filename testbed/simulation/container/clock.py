"""Let the calls of the model wait for the network without blocking its other calls or its gateway."""

import asyncio
import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from testbed.kubelet.loop import WallClock


class UnreachableError(Exception):
    """A member stopped responding in the middle of an exchange."""


class ThreadClock(WallClock):
    """Runs each scheduled call on a thread of its own. Only one of these threads, or the loop, runs at a time.

    The model schedules its own timeouts, because its messages take no time. So the time for which a call has waited
    for the network is deducted from the delays that it schedules.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__(loop)
        self._thread = threading.local()

    def at(self, time: float, call: Callable[..., None], *arguments: Any) -> None:
        self.after(time - self.now, call, *arguments)

    def after(self, seconds: float, call: Callable[..., None], *arguments: Any) -> None:
        thread = threading.Thread(target=self._run, args=(call, arguments), daemon=True)
        super().after(seconds - getattr(self._thread, "waited", 0.0), thread.start)

    @contextlib.contextmanager
    def exclusive(self) -> Iterator[None]:
        """Pause the loop, so that this thread can use the model."""
        self._pause_loop()
        try:
            yield
        finally:
            self._thread.done.set()

    @contextlib.contextmanager
    def waiting(self) -> Iterator[None]:
        """Let others use the model during a part of an `exclusive` block."""
        started = time.monotonic()
        self._thread.done.set()
        try:
            yield
        finally:
            self._pause_loop()
            self._thread.waited = getattr(self._thread, "waited", 0.0) + time.monotonic() - started

    def _pause_loop(self) -> None:
        paused, done = threading.Event(), threading.Event()

        def pause() -> None:
            paused.set()
            done.wait()

        self._loop.call_soon_threadsafe(pause)
        paused.wait()
        self._thread.done = done

    def _run(self, call: Callable[..., None], arguments: tuple[Any, ...]) -> None:
        """Run a call. The model expects no failure after it has reached a member, so the call then starts again."""
        with self.exclusive():
            while True:
                with contextlib.suppress(UnreachableError):
                    return call(*arguments)
