"""Read a watch, which is one long response with a JSON object on each line.

`kubernetes.watch` (version 37) is not used: by default it decodes, encodes and decodes each event again into a typed
model; it silently skips invalid lines; it reconnects without a delay; and it waits forever on a dead connection.
"""

import contextlib
import threading
from collections.abc import Callable, Iterator
from typing import Any

import orjson
from urllib3 import BaseHTTPResponse
from urllib3.exceptions import HTTPError
from urllib3.util.ssltransport import SSLTransport

from webhook.common.kube.errors import NO_RESPONSE, ApiError, error_from_status
from webhook.common.runtime.platform import wake_reader

_CHUNK_BYTES = 64 * 1024


class Watch(contextlib.AbstractContextManager["Watch"]):
    """Yields events: ("ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK", the object).

    It ends when the server ends it, or after `stop`. Raises ApiError for an ERROR event (status 410: the
    resourceVersion is too old, so list again). For a broken connection, it raises what `on_broken` returns.

    Only one thread may iterate and close it. Any thread may call `stop`.
    """

    def __init__(self, response: BaseHTTPResponse, call: str, on_broken: Callable[[Exception, str], ApiError]) -> None:
        self._on_broken = on_broken
        self._response = response
        self._call = call
        self._close_lock = threading.Lock()
        self._closed = False
        self._stopped = False

    def __iter__(self) -> Iterator[tuple[str, dict[str, Any]]]:
        line = bytearray()
        while chunk := self._read():
            *line_ends, rest = chunk.split(b"\n")
            for line_end in line_ends:
                line += line_end
                if line and not self._stopped:
                    yield self._parse_event(line)
                line.clear()
            line += rest

    def _parse_event(self, line: bytearray) -> tuple[str, dict[str, Any]]:
        try:
            event = orjson.loads(line)
            event_type, raw = event["type"], event["object"]
        except orjson.JSONDecodeError, KeyError, TypeError:
            message = "the watch sent a line that is not an event"
            raise ApiError(NO_RESPONSE, "BadEvent", message, call=self._call) from None  # The cause contains the line.
        if event_type == "ERROR":
            raise error_from_status(raw, call=self._call)
        return event_type, raw

    def _read(self) -> bytes:
        """Wait for the next bytes and return them, or return b"" at the end of the watch."""
        try:
            chunk = self._response.read1(_CHUNK_BYTES)
        except (HTTPError, OSError, ValueError) as error:  # ValueError means a shutdown between two reads.
            if self._stopped:
                return b""
            raise self._on_broken(error, self._call) from error
        # After `stop`, the connection may return bytes of the closing TLS session.
        return b"" if self._stopped else chunk

    def stop(self) -> None:
        """End the watch from another thread."""
        self._stopped = True
        # These errors mean that the watch has just ended by itself.
        with self._close_lock, contextlib.suppress(ValueError, RuntimeError, OSError):
            if self._closed:
                return
            # urllib3 cannot shut down a response from an HTTPS proxy, nor wake its reader on Windows.
            if stream := getattr(self._response.connection, "sock", None):
                wake_reader(stream.socket if isinstance(stream, SSLTransport) else stream)
            else:
                self._response.shutdown()

    def __exit__(self, *_error: object) -> None:
        with self._close_lock:
            self._closed = True
            self._response.close()
