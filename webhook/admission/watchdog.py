"""Limit the CPU time of a review. If it takes too long, it is interrupted, and the API server gets HTTP 500.

The engine refuses oversized pods up front, and takes linear time for all others. This is a safety net, so that a single
review cannot block the others. The engine is pure, so it can be interrupted anywhere.
"""

import ctypes
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

MAX_CPU_SECONDS = 1.0
"""The CPU time that a review may use. This is many times what the largest pods take."""

_CHECK_INTERVAL_SECONDS = 0.25


class CpuLimitError(Exception):
    """Raised inside a review that has used up its CPU time."""

    def __str__(self) -> str:
        return f"the review took more than {MAX_CPU_SECONDS:g} s of CPU time"


@dataclass(slots=True)
class _RunningReview:
    """A review that is in progress."""

    first_cpu_seconds: float = -1.0
    """The CPU time of its thread when the watchdog first saw it, or -1 before that."""
    interrupted: bool = False


class CpuWatchdog:
    """Runs reviews, and interrupts those that take too long."""

    def __init__(self) -> None:
        self._running: dict[int, _RunningReview] = {}
        self._lock = threading.Lock()
        self._stopped = threading.Event()

    def start(self) -> None:
        """Start the watchdog thread. Call this in the process that runs the reviews."""
        if hasattr(time, "pthread_getcpuclockid"):  # macOS has no CPU clock for other threads, so it gets no limit.
            threading.Thread(target=self._watch, name="budget", daemon=True).start()

    def stop(self) -> None:
        self._stopped.set()

    def run[**P, T](self, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Call `work` and return its result. Raises CpuLimitError if it takes too long."""
        thread = threading.get_ident()
        review = self._running[thread] = _RunningReview()
        try:
            return work(*args, **kwargs)
        finally:
            with self._lock:
                self._running.pop(thread, None)
            if review.interrupted:
                _interrupt(thread, None)  # A pending exception would otherwise hit the next review.

    def _watch(self) -> None:
        while not self._stopped.wait(_CHECK_INTERVAL_SECONDS):
            for thread, review in self._running.copy().items():
                with self._lock:
                    if self._running.get(thread) is review:
                        self._check(thread, review)

    def _check(self, thread: int, review: _RunningReview) -> None:
        """Interrupt a review if it takes too long. The caller holds the lock, which keeps the review's thread alive."""
        cpu_seconds = time.clock_gettime(time.pthread_getcpuclockid(thread))
        if review.first_cpu_seconds < 0:
            review.first_cpu_seconds = cpu_seconds
        elif cpu_seconds - review.first_cpu_seconds > MAX_CPU_SECONDS:
            review.interrupted = True
            del self._running[thread]
            _interrupt(thread, CpuLimitError)


def _interrupt(thread: int, error: type[Exception] | None) -> None:
    """Raise an exception in a thread at its next bytecode instruction. None cancels a pending exception."""
    exception = ctypes.py_object(error) if error else None
    ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), exception)
