"""Read the limits of this process, and tune it for serving."""

from __future__ import annotations

import ctypes
import resource
import sys
from pathlib import Path

_CPU_LIMIT = Path("/sys/fs/cgroup/cpu.max")
"""Has a quota and its period in microseconds (cgroup v2)."""

_SWITCH_SECONDS = 0.0001
"""How long a thread computes before the event loop gets its turn. Python's default is 5 ms."""

_KEPT_BYTES = 1024 * 1024
"""Freed blocks of up to this size are reused. The image sets 64 KiB, which suits the controller.

orjson allocates twelve times the size of a text. To map that for each review of 47 KiB takes a tenth of its time.
"""

_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD = -1, -3
"""Parameters of glibc's mallopt(3)."""


def cpu_limit() -> int:
    """Return the CPU limit of the container in whole CPUs; 1 if it has none, or less than two."""
    try:
        quota, period = _CPU_LIMIT.read_text().split()
    except OSError:
        return 1
    return 1 if quota == "max" else max(1, int(quota) // int(period))


def tune_for_serving() -> None:
    """Allow as many connections as possible, switch threads often, and reuse buffers."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    sys.setswitchinterval(_SWITCH_SECONDS)
    if mallopt := getattr(ctypes.CDLL(None), "mallopt", None):
        mallopt(_M_MMAP_THRESHOLD, _KEPT_BYTES)
        mallopt(_M_TRIM_THRESHOLD, 2 * _KEPT_BYTES)
