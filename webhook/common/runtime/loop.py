"""Run periodic work in its own thread while this process is the leader."""

import threading
from collections.abc import Callable

_JOIN_SECONDS = 2.0


class Loop:
    """Calls `work` repeatedly between `resume` and `pause`.

    `work` returns the seconds until its next call, and `wake` requests an earlier call. Every call after the first
    waits for another `debounce` seconds, so that a series of changes causes only one.
    """

    def __init__(self, name: str, work: Callable[[], float], *, debounce: float = 0.0) -> None:
        self.stopping = threading.Event()
        self._active = threading.Event()
        self._due = threading.Event()
        self._working = threading.Lock()
        self._thread = threading.Thread(target=self._run, args=(work, debounce), name=name, daemon=True)

    @property
    def active(self) -> bool:
        return self._active.is_set() and not self.stopping.is_set()

    def start(self) -> None:
        """Start the thread. It does no work until `resume` is called."""
        self._thread.start()

    def wake(self) -> None:
        self._due.set()

    def resume(self) -> None:
        self._active.set()
        self.wake()

    def pause(self, seconds: float = _JOIN_SECONDS) -> bool:
        """Stop calling `work`. Return False if a call is still running after `seconds`."""
        self._active.clear()
        if finished := self._working.acquire(timeout=seconds):
            self._working.release()
        return finished

    def stop(self) -> None:
        self.stopping.set()
        self.resume()  # This ends both waits in `_run`.
        self._thread.join(_JOIN_SECONDS)

    def _run(self, work: Callable[[], float], debounce: float) -> None:
        while self._active.wait() and not self.stopping.is_set():
            with self._working:
                self._due.clear()
                delay = work() if self.active else 0.0
            self._due.wait(delay)
            self.stopping.wait(debounce)
