"""Format API timestamps, and read a monotonic clock that is safe for leases."""

import time
from datetime import UTC, datetime


def micro_time(timestamp: datetime) -> str:
    """Return a `metav1.MicroTime`: RFC 3339 in UTC with six digits, such as "2026-11-21T14:35:00.000000Z"."""
    return timestamp.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def boot_clock() -> float:
    """Return the seconds of a monotonic clock that, on Linux, also runs while the machine is suspended.

    `time.monotonic` stops during that time, so a process could believe that it still holds a lease.
    """
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic()
