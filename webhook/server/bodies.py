"""Read the bodies of requests, within limits for size, time, and the memory of all large ones."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.server.errors import JSON, ErrorKind, RequestError

Receive = Callable[[], Awaitable[Mapping[str, Any]]]

MAX_BODY = 7 * 1024 * 1024
"""The maximum size of a request. The API server sends two objects of at most 3 MiB, and their envelope."""

INLINE_BYTES = 64 * 1024
"""A review of this size takes a few milliseconds, during which other clients wait."""

MAX_WAITING_BYTES = 24 * 1024 * 1024
"""The maximum size of all bodies above INLINE_BYTES that are in memory at the same time."""


def announced(headers: Iterable[tuple[bytes, bytes]]) -> int:
    """Return the length of a body. Raises RequestError if it is not worth reading."""
    values = dict(headers)
    length = values.get(b"content-length", b"")
    if not length.isdigit():
        raise RequestError(ErrorKind.LENGTH, "the request has no Content-Length; send the length of the body")
    if int(length) > MAX_BODY:
        raise RequestError(ErrorKind.TOO_LARGE, f"the body has {int(length)} bytes; allowed: {MAX_BODY}")
    content_type = values.get(b"content-type", b"")
    if content_type != JSON and content_type.partition(b";")[0].strip().lower() != JSON:
        got = content_type[:60].decode("latin-1")
        raise RequestError(ErrorKind.MEDIA_TYPE, f"the Content-Type is {got!r}; allowed: {JSON.decode()}")
    return int(length)


@dataclass(slots=True, eq=False)
class Large:
    """A body above INLINE_BYTES.

    deadline: expires if the body does not arrive in time. None before it begins to arrive and when it is complete.
    """

    length: int
    deadline: asyncio.Timeout | None = None


class Bodies:
    """Reads bodies.

    seconds: how long a client may take to send one.
    """

    def __init__(self, seconds: float = 10.0) -> None:
        self._seconds = seconds
        self._large: list[Large] = []

    @contextlib.contextmanager
    def room(self, length: int) -> Iterator[Large]:
        """Reserve memory for a large body. Those that arrive slowly are refused, or they could keep out all others."""
        while sum(one.length for one in self._large) + length > MAX_WAITING_BYTES:
            slowest = next((one for one in self._large if one.deadline), None)
            if slowest is None or slowest.deadline is None:
                raise _too_many()
            self._large.remove(slowest)
            slowest.deadline.reschedule(0)
        large = Large(length)
        self._large.append(large)
        try:
            yield large
        finally:
            if large in self._large:
                self._large.remove(large)

    async def read(self, receive: Receive, large: Large | None = None) -> bytes:
        """Return the body. Raises RequestError if it does not arrive in time, or not completely."""
        parts: list[bytes] = []
        more = True
        try:
            async with asyncio.timeout(self._seconds) as deadline:
                if large:
                    large.deadline = deadline
                while more:
                    message = await receive()
                    if message["type"] == "http.disconnect":
                        raise RequestError(ErrorKind.TRUNCATED, f"the body ended after {sum(map(len, parts))} bytes")
                    parts.append(message["body"])
                    more = message["more_body"]
        except TimeoutError:
            if deadline.when() == 0:
                raise _too_many() from None
            raise RequestError(ErrorKind.TIMEOUT, f"the request was not complete after {self._seconds:g} s") from None
        finally:
            if large:
                large.deadline = None
        return b"".join(parts)


def _too_many() -> RequestError:
    return RequestError(ErrorKind.OVERLOADED, "there are too many large reviews at the same time; try again")
