"""A watch: one long answer with a JSON object per line.

`kubernetes.watch` (version 37) is not used: by default it decodes, encodes and decodes each event again into a typed
model; it silently skips invalid lines; it reconnects without a delay; and it waits forever on a dead connection.
"""

from __future__ import annotations

import contextlib
import threading
from collections import deque
from collections.abc import Iterator
from typing import Any

import orjson
from urllib3 import BaseHTTPResponse
from urllib3.exceptions import HTTPError

from webhook.kube.errors import NO_ANSWER, ApiError, from_status

_CHUNK_BYTES = 64 * 1024


class LineSplitter:
    def __init__(self) -> None:
        self._begun: list[bytes] = []

    def feed(self, chunk: bytes) -> list[bytes]:
        """Return the lines that this chunk completes, without newlines and empty lines."""
        *ended, rest = chunk.split(b"\n")
        if ended:
            ended[0] = b"".join([*self._begun, ended[0]])
            self._begun.clear()
        if rest:
            self._begun.append(rest)
        return [line for line in ended if line]


class Watch(Iterator[tuple[str, dict[str, Any]]], contextlib.AbstractContextManager["Watch"]):
    """Yields events: ("ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK", the object).

    It ends when the server ends it, or after `stop`. Raises ApiError for an ERROR event (status 410: the
    resourceVersion is too old, so list again) and for a broken connection.

    Only one thread may iterate and close it. Any thread may call `stop`.
    """

    def __init__(self, response: BaseHTTPResponse, call: str) -> None:
        self._response = response
        self._call = call
        self._lines = LineSplitter()
        self._waiting: deque[bytes] = deque()
        self._closing = threading.Lock()
        self._closed = False
        self._stopped = False

    def __next__(self) -> tuple[str, dict[str, Any]]:
        while not self._waiting:
            chunk = self._read()
            if not chunk:
                raise StopIteration
            self._waiting.extend(self._lines.feed(chunk))
        if self._stopped:
            raise StopIteration
        try:
            event = orjson.loads(self._waiting.popleft())
            kind, found = event["type"], event["object"]
        except (orjson.JSONDecodeError, KeyError, TypeError):
            # Omit the cause, whose text contains the line.
            raise ApiError(
                NO_ANSWER, "BadEvent", "the watch sent a line that is not an event", call=self._call
            ) from None
        if kind == "ERROR":
            raise from_status(found, call=self._call)
        return kind, found

    def _read(self) -> bytes:
        """Return the bytes that have arrived, at least one; b"" at the end."""
        try:
            chunk = self._response.read1(_CHUNK_BYTES)
        except (HTTPError, OSError, ValueError) as error:  # ValueError: the socket was shut down between two reads
            if self._stopped:
                return b""
            raise ApiError(NO_ANSWER, type(error).__name__, str(error), call=self._call) from error
        # After `stop`, the connection may return bytes of the closing TLS session.
        return b"" if self._stopped else chunk

    def stop(self) -> None:
        """End the watch from another thread."""
        self._stopped = True
        # ValueError, RuntimeError, OSError: the watch has just ended by itself.
        with self._closing, contextlib.suppress(ValueError, RuntimeError, OSError):
            if not self._closed:
                self._response.shutdown()

    def close(self) -> None:
        """Close the connection. Only the thread that iterates may call this."""
        with self._closing:
            self._closed = True
            self._response.close()

    def __exit__(self, *_error: object) -> None:
        self.close()
