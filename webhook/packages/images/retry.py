"""Decide how often and how soon a request to Builder or to a registry is retried."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from tenacity import RetryCallState, Retrying, stop_after_attempt, stop_after_delay

from webhook.common.runtime.backoff import backoff, jittered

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
        return jittered(_MAX_STRETCH * min(max(scheduled, retry_after), self.max_seconds), 1 - 1 / _MAX_STRETCH)

    def retrying(
        self, is_transient: Callable[[Any], bool], *, seconds: float = float("inf"), **options: Any
    ) -> Retrying:
        """Return a caller that repeats an attempt for up to `seconds`, and ends with its last result or error.

        `is_transient` gets either of those. The `options` are tenacity's.
        """
        return Retrying(
            retry=lambda state: is_transient(_outcome(state)),
            stop=stop_after_attempt(self.retries + 1) | stop_after_delay(seconds),
            wait=lambda state: self.delay(state.attempt_number - 1, getattr(_outcome(state), "retry_after", 0.0)),
            retry_error_callback=lambda state: state.outcome and state.outcome.result(),
            **options,
        )


def _outcome(state: RetryCallState) -> object:
    return state.outcome and (state.outcome.exception() or state.outcome.result())
