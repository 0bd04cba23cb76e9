"""Run blocking code in virtual time.

A task is a greenlet, which only keeps its stack: either the clock or one task runs, so a run stays deterministic.
See https://greenlet.readthedocs.io/en/stable/switching.html.
"""

from collections.abc import Callable

from greenlet import getcurrent, greenlet

from testbed.supervisor.running.clock import Clock


def sleep(seconds: float) -> None:
    """Let the clock advance, if the caller runs in a task."""
    if isinstance(task := getcurrent(), Task):
        task.pause(seconds)


class Task(greenlet):
    """A call that may `sleep`. It starts with the first `resume`, which also raises the exceptions of the call."""

    def __init__(self, clock: Clock, call: Callable[[], None]) -> None:
        super().__init__(call)
        self._clock = clock

    def resume(self) -> None:
        """Run the task until it sleeps or ends."""
        if not self.dead:
            self.switch()

    def pause(self, seconds: float) -> None:
        """Let the clock advance. Only the task itself may call this."""
        self._clock.after(seconds, self.resume)
        self.parent.switch()

    def cancel(self) -> None:
        """End a task that sleeps."""
        self.throw()
