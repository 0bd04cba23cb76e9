"""Run an event loop on its own thread. All simulated pods live on it, so that none of them needs a lock."""

import asyncio
import threading
import time
from collections.abc import Callable, Coroutine
from types import TracebackType
from typing import Any, Self

from testbed.supervisor.running.clock import Clock

_TIMEOUT_SECONDS = 30.0


class WallClock(Clock):
    """The model's clock in real time. As in virtual time, `now` is one moment for all that a call does."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop, self._started_at = loop, loop.time()
        self.epoch = time.time()
        self._moment: float | None = None

    @property
    def now(self) -> float:  # type: ignore[override]  # only virtual time can be set
        if self._moment is None:
            self._moment = self._loop.time() - self._started_at
            self._loop.call_soon(self._forget_moment)
        return self._moment

    def _forget_moment(self) -> None:
        self._moment = None

    def at(self, time: float, call: Callable[..., None], *arguments: Any) -> None:
        self._loop.call_at(self._started_at + time, call, *arguments)

    def after(self, seconds: float, call: Callable[..., None], *arguments: Any) -> None:
        self._loop.call_later(seconds, call, *arguments)


class Loop:
    """Runs within a `with` block. An uncaught exception on the loop is raised by the next call."""

    def __init__(self) -> None:
        self.loop = asyncio.new_event_loop()
        self.loop.set_exception_handler(self._on_exception)
        self._errors: list[BaseException] = []
        self._thread = threading.Thread(target=self.loop.run_forever, name="simulated-pods", daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        asyncio.run_coroutine_threadsafe(self._cancel_everything(), self.loop).result(_TIMEOUT_SECONDS)
        self.loop.call_soon_threadsafe(self.loop.stop)
        self._thread.join(_TIMEOUT_SECONDS)
        self.loop.close()
        if self._errors and error is None:
            raise self._errors[0]

    def run[T](self, coroutine: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on the loop, and wait for its result. Call this from another thread."""
        if self._errors:
            raise self._errors.pop(0)
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(_TIMEOUT_SECONDS)

    def call[T](self, function: Callable[..., T], *arguments: Any) -> T:
        """Call a function on the loop, where nothing else runs meanwhile, and return its result."""

        async def call_function() -> T:
            return function(*arguments)

        return self.run(call_function())

    def start(self, coroutine: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start a task whose exception fails the `with` block. Call this on the loop's thread."""
        task = self.loop.create_task(coroutine)
        task.add_done_callback(self._on_task_done)
        return task

    def _on_task_done(self, task: asyncio.Task[None]) -> None:
        if not task.cancelled() and (error := task.exception()) is not None:
            self._errors.append(error)

    def _on_exception(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        self._errors.append(context.get("exception") or RuntimeError(context["message"]))

    async def _cancel_everything(self) -> None:
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)
        await self.loop.shutdown_default_executor()
