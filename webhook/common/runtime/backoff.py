"""Compute the delay before a retry or a periodic request. Every retry in the project uses these functions."""

import random

_MAX_EXPONENT = 64  # Larger exponents could overflow a float.

_generator = random.Random()  # noqa: S311 - jitter is not security-sensitive
"""Background threads leave the global generator alone, because another part of the process may have seeded it."""


def jittered(seconds: float, jitter: float = 0.2) -> float:
    """Subtract a random fraction of up to `jitter`, so that clients that began together do not stay together."""
    return seconds * (1 - _generator.uniform(0, jitter))


def backoff(
    failures: int, initial: float = 0.2, maximum: float = 60.0, *, factor: float = 2, jitter: float = 0.2
) -> float:
    """Return the seconds to wait after a number of consecutive failures.

    The delay grows by `factor` each time, from `initial` up to `maximum`.
    """
    return jittered(min(maximum, initial * factor ** min(failures, _MAX_EXPONENT)), jitter)
