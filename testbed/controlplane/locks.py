"""Lock files with flock(2). The kernel releases such a lock however its process ends."""

import contextlib
import fcntl
import os
import time
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from testbed.controlplane.progress import Progress

POLL_SECONDS = 0.1


class FileLock:
    """An exclusive lock. Python opens files close-on-exec, so child programs do not inherit it."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._descriptor: int | None = None

    def try_acquire(self) -> bool:
        """Acquire the lock if it is free, and return whether it was."""
        descriptor = os.open(self.path, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            os.close(descriptor)
            return False
        self._descriptor = descriptor
        return True

    def acquire(self, *, while_waiting: Callable[[], None] | None = None) -> None:
        """Wait for the lock. `while_waiting` is called about ten times a second, and can raise to give up."""
        while not self.try_acquire():
            if while_waiting is not None:
                while_waiting()
            time.sleep(POLL_SECONDS)

    def release(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None


@contextlib.contextmanager
def exclusive(path: Path, waiting: Progress) -> Iterator[None]:
    """Hold the lock file `path` for the block, and show `waiting` while another process holds it."""
    lock = FileLock(path)
    with waiting:
        lock.acquire(while_waiting=waiting.tick)
    try:
        yield
    finally:
        lock.release()
