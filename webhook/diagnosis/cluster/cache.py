"""Keep responses of the API server for a moment, so that `status --watch` and the dashboard send few requests."""

import time
from collections.abc import Callable
from typing import Any

from webhook.common.kube.errors import ApiError

CACHE_SECONDS = 5.0
"""How long the objects that are not watched are cached: Secrets, nodes, disruption budgets and workloads."""


class ResponseCache:
    """Values by any key, each of which is fetched again after `seconds`."""

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self._entries: dict[object, tuple[float, Any]] = {}

    def get[T](self, key: object, fetch: Callable[[], T], default: T, on_status: dict[int, T] | None = None) -> T:
        """Return a recently fetched value, or fetch it again.

        `on_status` gives the value that an HTTP error status stands for. After any other error, the previous value is
        kept, or `default` if there is none.
        """
        value: T
        fetched_at, value = self._entries.get(key, (float("-inf"), default))
        if time.monotonic() - fetched_at >= self._seconds:
            try:
                value = fetch()
            except ApiError as error:
                value = (on_status or {}).get(error.status, value)
            self._entries[key] = time.monotonic(), value
        return value
