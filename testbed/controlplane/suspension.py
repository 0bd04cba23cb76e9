"""Suspend a process, so that it seems to hang."""

import contextlib
import os
import signal
from collections.abc import Iterator
from pathlib import Path

from testbed.controlplane.client import wait_for


def suspend(pid: int) -> None:
    """Suspend a process, and wait until it has stopped.

    One thread receives the signal, and the others keep working until that one is scheduled (do_signal_stop in
    kernel/signal.c of Linux).
    """
    os.kill(pid, signal.SIGSTOP)
    wait_for(f"process {pid} to stop", lambda: _has_stopped(pid))


def resume(pid: int) -> None:
    os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def suspended(pid: int) -> Iterator[None]:
    """Suspend a process for the duration of a `with` block."""
    try:
        suspend(pid)
        yield
    finally:
        resume(pid)


def _has_stopped(pid: int) -> bool:
    try:
        return all("\nState:\tT" in (thread / "status").read_text() for thread in Path(f"/proc/{pid}/task").iterdir())
    except OSError:  # A thread has ended meanwhile.
        return False
