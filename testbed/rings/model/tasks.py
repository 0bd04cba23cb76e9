"""Run blocking code in virtual time.

A task has a thread, but only to keep its stack: either the clock or one task runs, so a run stays deterministic.
"""

from __future__ import annotations

import threading
from collections.abc import Callable

from testbed.supervisor.running.clock import Clock


class _Cancelled(BaseException):
    """Unwinds a task whose run has ended."""


def sleep(seconds: float) -> None:
    """Let the clock advance, if the caller runs in a task."""
    if isinstance(task := threading.current_thread(), Task):
        task.pause(seconds)


class Task(threading.Thread):
    """A call that may `sleep`. It starts with the first `resume`, which also raises the exceptions of the call."""

    def __init__(self, clock: Clock, call: Callable[[], None]) -> None:
        super().__init__(daemon=True)
        self._clock, self._call = clock, call
        self._may_run, self._has_paused = threading.Lock(), threading.Lock()
        self._may_run.acquire()
        self._has_paused.acquire()
        self._error: Exception | None = None
        self._cancelled = self.done = False
        self.start()

    def run(self) -> None:
        self._may_run.acquire()
        try:
            self._call()
        except _Cancelled:
            pass
        except Exception as error:  # noqa: BLE001 -- `resume` raises it
            self._error = error
        finally:
            self.done = True
            self._has_paused.release()

    def resume(self) -> None:
        """Run the task until it sleeps or ends."""
        if not self.done:
            self._may_run.release()
            self._has_paused.acquire()
            if self._error is not None:
                raise self._error

    def pause(self, seconds: float) -> None:
        """Let the clock advance. Only the task itself may call this."""
        self._clock.after(seconds, self.resume)
        self._has_paused.release()
        self._may_run.acquire()
        if self._cancelled:
            raise _Cancelled

    def cancel(self) -> None:
        """End a task that sleeps, and its thread."""
        self._cancelled = True
        self.resume()
