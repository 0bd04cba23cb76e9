"""Decide how often and how soon a request to Builder or to a registry is retried."""

from dataclasses import dataclass

from webhook.common.runtime.backoff import backoff

_MAX_STRETCH = 1.5
"""Jitter lengthens a delay by up to this factor. It never shortens one, because that would violate Retry-After."""


@dataclass(frozen=True, slots=True)
class RetryPolicy:
    """An exponential backoff that honors the Retry-After header. Both durations apply before jitter."""

    retries: int
    """The number of attempts after the first one."""

    initial_seconds: float
    max_seconds: float
    """The longest delay, even if the server requests a longer one."""

    def delay(self, failures: int, retry_after: float = 0.0) -> float:
        """Return the seconds to wait before the next attempt. `failures` is 0 before the first retry."""
        scheduled = backoff(failures, self.initial_seconds, self.max_seconds, jitter=0)
        # `backoff` subtracts its jitter, so it starts from the upper end of the range.
        upper_end = _MAX_STRETCH * max(scheduled, retry_after)
        return backoff(0, upper_end, _MAX_STRETCH * self.max_seconds, jitter=1 - 1 / _MAX_STRETCH)
