"""Parse HTTP/1.1 requests into WSGI environments (PEP 3333), within limits on their size."""

import contextlib
import io
from collections import deque
from dataclasses import dataclass, field
from urllib.parse import unquote
from wsgiref.types import WSGIEnvironment

import httptools

from webhook.common.runtime.http.errors import Failure, HttpError

MAX_HEAD_BYTES = 16 * 1024

MAX_HEADERS = 100
"""The maximum number of distinct headers, as in gunicorn. Thousands would fit into a head, and take 0.5 MiB."""

MAX_PIPELINED = 32
"""How many requests can wait behind one that has no response yet."""

_UNPREFIXED_KEYS = {"HTTP_CONTENT_LENGTH": "CONTENT_LENGTH", "HTTP_CONTENT_TYPE": "CONTENT_TYPE"}


@dataclass(slots=True)
class Request:
    """A request that may still be arriving. `environ` has the variables that depend on the request."""

    environ: WSGIEnvironment = field(default_factory=dict)
    target: bytes = b""
    head_bytes: int = 0
    content_length: int = 0
    keep_alive: bool = False
    body: io.BytesIO = field(default_factory=io.BytesIO)
    head_complete: bool = False
    complete: bool = False


class RequestParser:
    """Parses the requests of one connection.

    `requests` holds the requests that have begun to arrive, oldest first. The caller removes them.
    """

    def __init__(self, max_body_bytes: int) -> None:
        self.requests: deque[Request] = deque()
        self._callbacks = _Callbacks(self.requests, max_body_bytes)
        self._parser = self._callbacks.parser = httptools.HttpRequestParser(self._callbacks)
        self._upgrade: Request | None = None
        """A request with an Upgrade header whose body is still arriving."""

    def feed(self, data: bytes) -> None:
        """Parse data. Raises HttpError."""
        while data or self._upgrade:
            if request := self._upgrade:
                missing = request.content_length - request.body.tell()
                request.body.write(data[:missing])
                request.complete = len(data) >= missing
                if not request.complete:
                    return
                data, self._upgrade = data[missing:], None
            data = self._parse(data)

    def _parse(self, data: bytes) -> bytes:
        """Parse data, and return what follows the head of a request with an Upgrade header.

        A server may ignore that header (RFC 9110, 7.8), but httptools stops at it, and skips the body.
        """
        self._callbacks.unreported_bytes += len(data)
        try:
            self._parser.feed_data(data)
        except httptools.HttpParserUpgrade as upgrade:
            self._upgrade = self.requests[-1]
            self._parser = self._callbacks.parser = httptools.HttpRequestParser(self._callbacks)
            return data[upgrade.args[0] :]
        except httptools.HttpParserError:
            invalid = HttpError(Failure.BAD_REQUEST, 400, "the request is not valid HTTP/1.1")
            raise self._callbacks.refusal or invalid from None
        if self._callbacks.unreported_bytes > MAX_HEAD_BYTES:
            raise _head_too_large_error()
        return b""

    def close(self) -> None:
        """Free the requests and the parser now, instead of at the next garbage collection."""
        self._upgrade = None
        while self.requests:
            self.requests.pop().body.close()
        with contextlib.suppress(AttributeError):
            del self._callbacks.parser


class _Callbacks:
    """The callbacks that httptools invokes.

    httptools buffers a header until it is complete, so `unreported_bytes` counts the bytes that were fed since it last
    delivered a head or part of a body. `refusal` is the error with which a callback stopped the parser.
    """

    parser: httptools.HttpRequestParser

    def __init__(self, requests: deque[Request], max_body_bytes: int) -> None:
        self.unreported_bytes = 0
        self.refusal: HttpError | None = None
        self._requests = requests
        self._max_body_bytes = max_body_bytes

    def _refuse(self, error: HttpError) -> None:
        self.refusal = error
        raise ValueError  # httptools replaces any exception with one of its own.

    def on_message_begin(self) -> None:
        if len(self._requests) > MAX_PIPELINED:
            self._refuse(HttpError(Failure.BAD_REQUEST, 400, f"over {MAX_PIPELINED} requests wait for a response"))
        self._requests.append(Request())

    def on_url(self, url: bytes) -> None:
        self._requests[-1].target += url

    def on_header(self, name: bytes, value: bytes) -> None:
        request = self._requests[-1]
        request.head_bytes += len(name) + len(value) + len(b": \r\n")
        if b"_" in name:
            return  # In the environment, it would be indistinguishable from the header with hyphens.
        key = "HTTP_" + name.decode("latin-1").upper().replace("-", "_")
        key = _UNPREFIXED_KEYS.get(key, key)
        text, environ = value.decode("latin-1"), request.environ
        environ[key] = f"{environ[key]},{text}" if key in environ else text
        if len(environ) > MAX_HEADERS:
            self._refuse(HttpError(Failure.BAD_REQUEST, 431, f"the request has over {MAX_HEADERS} headers"))

    def on_headers_complete(self) -> None:
        request = self._requests[-1]
        environ = request.environ
        request.content_length = length = int(environ.get("CONTENT_LENGTH", 0))
        if request.head_bytes + len(request.target) > MAX_HEAD_BYTES:
            self._refuse(_head_too_large_error())
        if "HTTP_TRANSFER_ENCODING" in environ:
            self._refuse(
                HttpError(Failure.LENGTH, 411, "the request has no Content-Length; send the length of the body")
            )
        if length > self._max_body_bytes:
            message = f"the body has {length} bytes; allowed: {self._max_body_bytes} bytes"
            self._refuse(HttpError(Failure.TOO_LARGE, 413, message))
        url, version = httptools.parse_url(request.target), self.parser.get_http_version()
        environ["REQUEST_METHOD"] = self.parser.get_method().decode()
        environ["PATH_INFO"] = unquote((url.path or b"/").decode("latin-1"), "latin-1")
        environ["QUERY_STRING"] = (url.query or b"").decode("latin-1")
        environ["SERVER_PROTOCOL"] = f"HTTP/{version}"
        request.keep_alive = version == "1.1" and self.parser.should_keep_alive()
        request.head_complete = True
        self.unreported_bytes = 0

    def on_body(self, body: bytes) -> None:
        self._requests[-1].body.write(body)
        self.unreported_bytes = 0

    def on_message_complete(self) -> None:
        self._requests[-1].complete = True


def _head_too_large_error() -> HttpError:
    return HttpError(Failure.BAD_REQUEST, 431, f"the request's head is over {MAX_HEAD_BYTES} bytes")
