"""Read the limits of this process, and prepare it for serving."""

import contextlib
import ctypes
import os
import sys
from pathlib import Path

_CPU_MAX_FILE = Path("/sys/fs/cgroup/cpu.max")
"""Contains the CPU quota and its period in microseconds (cgroup v2)."""

_SWITCH_INTERVAL_SECONDS = 0.0001
"""How long a thread can hold the GIL while the event loop waits for it. Python's default is 5 ms."""

_MMAP_THRESHOLD_BYTES = 1024 * 1024
"""Freed blocks of up to this size are reused. The image sets 64 KiB, which suits the controller.

orjson allocates twelve times the size of its input. Mapping that anew would take a tenth of a 47 KiB review's time.
"""

_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD = -1, -3
"""Parameters of glibc's mallopt(3)."""


def cpu_limit() -> int:
    """Return the container's CPU limit, rounded down to whole CPUs but at least 1. Without a limit, return 1."""
    try:
        quota, period = _CPU_MAX_FILE.read_text().split()
    except OSError:
        return 1
    return 1 if quota == "max" else max(1, int(quota) // int(period))


def raise_file_limit() -> None:
    """Raise the soft limit on open files to the hard limit. The soft limit is 1,024 under containerd 2."""
    import resource  # Windows lacks it, and imports this module for `serve --help`.

    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with contextlib.suppress(ValueError):  # On macOS, the hard limit is "unlimited", which the soft one may not be.
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def tune_for_serving() -> None:
    """Allow as many connections as possible, switch threads often, and reuse buffers."""
    raise_file_limit()
    sys.setswitchinterval(_SWITCH_INTERVAL_SECONDS)
    if mallopt := getattr(ctypes.CDLL(None), "mallopt", None):
        mallopt(_M_MMAP_THRESHOLD, _MMAP_THRESHOLD_BYTES)
        mallopt(_M_TRIM_THRESHOLD, 2 * _MMAP_THRESHOLD_BYTES)


def memory_folder() -> str | None:
    """Return a writable folder whose files are in memory, or None if there is none. An empty file needs no room."""
    folder = "/dev/shm"  # noqa: S108 - callers create private names in it
    return folder if os.access(folder, os.W_OK) else None
