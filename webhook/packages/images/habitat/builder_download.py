"""Download a file from Builder, so that only a complete and verified one gets its name."""

import os
import random
import socket
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from http import HTTPStatus
from pathlib import Path
from weakref import WeakSet

from webhook.packages.images.habitat.builder_client import BuilderClient, BuilderError, is_transient
from webhook.packages.images.http import HttpRequestError, Response
from webhook.packages.images.progress import Advance
from webhook.packages.images.retry import RetryPolicy

RETRY_POLICY = RetryPolicy(retries=6, initial_seconds=0.5, max_seconds=30.0)
"""Downloads are retried more often than queries, because parallel downloads can exceed Builder's rate limit."""

_READ_TIMEOUT_SECONDS = 300.0
"""How long to wait for more data. `hab` waits as long (habitat-sh/habitat, components/http-client/src/api_client.rs).

Builder loads a whole package from its storage before it sends the first byte, and it sends no Content-Length
(habitat-sh/builder, components/builder-api/src/server/resources/pkgs.rs, `download_package`).
"""


class Downloader:
    """Downloads files from one Builder. It is safe for concurrent use."""

    def __init__(self, builder: BuilderClient) -> None:
        self._builder = builder
        self._stopped = threading.Event()
        self._lock = threading.Lock()
        self._sockets: WeakSet[socket.socket] = WeakSet()

    def stop(self) -> None:
        """Abort all downloads, including those that are waiting for Builder to respond."""
        with self._lock:
            self._stopped.set()
            for connection in self._sockets:
                with suppress(OSError):
                    # Call the plain socket's method, because another thread is using the TLS layer.
                    socket.socket.shutdown(connection, socket.SHUT_RDWR)

    def save[T](self, file: Path, path: Sequence[str], verify: Callable[[Path], T], advance: Advance) -> T | None:
        """Download a file below /depot, and return the result of `verify`, or None if Builder has no such file.

        The file gets its final name only after `verify` has accepted it. Raises BuilderError and OSError.
        """
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        part = file.with_name(f"{file.name}.{random.getrandbits(64):x}.part")
        try:
            if not RETRY_POLICY.retrying(is_transient, sleep=self._stopped.wait)(self._attempt, part, path, advance):
                return None
            result = verify(part)
            part.replace(file)
            return result
        finally:
            part.unlink(missing_ok=True)

    def _attempt(self, part: Path, path: Sequence[str], advance: Advance) -> bool:
        """Try the download once, and return whether Builder has the file."""
        if self._stopped.is_set():
            raise BuilderError("the download was stopped")
        try:
            response = self._receive(part, path, advance)
        except HttpRequestError as error:
            advance(-part.stat().st_size)
            raise self._builder.connection_error(error) from None
        if response.status not in (HTTPStatus.OK, HTTPStatus.NOT_FOUND):
            raise self._builder.status_error(response)
        return response.status == HTTPStatus.OK

    def _receive(self, part: Path, path: Sequence[str], advance: Advance) -> Response:
        """Write the response body to a file. Raises HttpRequestError, and OSError if the file cannot be written."""
        url, headers = self._builder.download_request(*path)
        with part.open("wb") as file:

            def write(chunk: bytes) -> None:
                file.write(chunk)
                advance(len(chunk))

            response = self._builder.http.download(url, headers | {"Accept": "*/*"}, write, self._track_socket)
        # Without a Content-Length, an aborted download looks like a complete one.
        if response.status == HTTPStatus.OK and self._stopped.is_set():
            raise HttpRequestError("ended the connection before the end of a file")
        return response

    def _track_socket(self, connection: socket.socket) -> None:
        """Set the read timeout of a new connection, and remember its socket for `stop`."""
        connection.settimeout(_read_timeout())
        with self._lock:
            if self._stopped.is_set():
                raise ConnectionAbortedError
            self._sockets.add(connection)


def _read_timeout() -> float:
    seconds = os.environ.get("HAB_CLIENT_SOCKET_TIMEOUT", "")
    is_valid = seconds.isascii() and seconds.isdigit() and 0 < int(seconds) < 10**6
    return float(seconds) if is_valid else _READ_TIMEOUT_SECONDS
