"""A client's connection: HTTP by uvicorn, with the deadlines and limits that it lacks.

This is the only file that relies on names that uvicorn does not document: it overrides methods of HttpToolsProtocol,
and uses its `transport`, `loop`, `flow`, `cycle`, `scope`, `headers`, `pipeline` and `_start_asgi_task`.
tests/server/test_connection.py fails if they change.
"""

from __future__ import annotations

import math
import socket
import ssl
from http import HTTPStatus
from typing import TYPE_CHECKING, Literal

from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol

from webhook.server.errors import JSON, ErrorKind, RequestError
from webhook.server.transport import Transport

if TYPE_CHECKING:
    from webhook.server.listener import Listener

MAX_HEAD = 16 * 1024

MAX_PIPELINED = 32
"""How many requests can wait behind one that is not answered yet. The API server sends none."""

_HEADERS = (b"content-length", b"content-type", b"expect")
"""Those that are used. Others are not kept, because thousands fit into a head, and each takes 100 bytes."""

Phase = Literal["handshake", "idle", "head", "answer", "closing"]

CLOSE_SECONDS = 2.0
"""How long a client has to receive the rest of its last answer."""


class Connection(HttpToolsProtocol):
    """A connection that a listener has accepted.

    address: the client's IP address.
    phase: what it waits for. Bodies have their own deadline (bodies.py).
    expires: when `expire` is called, in the event loop's time.
    """

    transport: Transport
    address: str

    def __init__(self, listener: Listener, client: socket.socket, address: str) -> None:
        super().__init__(listener.config, listener.state, {})
        self.listener = listener
        self.address = address
        self._head_size = 0
        self._enter("handshake", listener.settings.client_timeout)
        self.connection_made(Transport(client, self))

    def _enter(self, phase: Phase, seconds: float = math.inf) -> None:
        """Begin a phase that takes at most so many seconds."""
        self.phase = phase
        self.expires = self.loop.time() + seconds

    def begin(self) -> None:
        """Wait for the first request."""
        self._enter("idle", self.listener.settings.keep_alive)
        self.transport.resume_reading()

    def handshake_failed(self, error: OSError) -> None:
        """Close the connection. It is no error if the client has disconnected, as port checks do."""
        if type(error) is ssl.SSLError or isinstance(error, ssl.SSLCertVerificationError):
            self.listener.failed(ErrorKind.TLS, self, getattr(error, "reason", None) or error.args[-1])
        self.transport.abort()

    def expire(self) -> None:
        """End a phase that took too long."""
        if self.phase == "head":
            seconds = self.listener.settings.client_timeout
            self.refuse(RequestError(ErrorKind.TIMEOUT, f"the request was not complete after {seconds:g} s"))
        elif self.phase == "idle":
            self.close()
        else:
            if self.phase != "closing":
                self.listener.failed(ErrorKind.TIMEOUT, self, "the client is too slow")
            self.transport.abort()

    def close(self) -> None:
        """Close the connection when what was written has been sent."""
        self.transport.close()
        self._enter("closing", CLOSE_SECONDS)

    def refuse(self, error: RequestError) -> None:
        """Answer a request that does not reach the application, and close the connection."""
        status, body = self.listener.server.admission.error(error, client=self.address)
        head = f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\nContent-Type: {JSON.decode()}\r\n"
        head += f"Content-Length: {len(body)}\r\nConnection: close\r\n\r\n"
        self.transport.write(head.encode() + body)
        self.close()

    # called by the transport

    def paused(self) -> bool:
        """Return whether reading must wait until the application has taken what was read."""
        if self.pipeline:
            self.flow.pause_reading()
        return self.flow.read_paused

    def received(self, data: bytes) -> bool:
        """Parse data. Return whether the request needs more at once."""
        self.data_received(data)
        self._head_size += len(data)
        if self._head_size > MAX_HEAD and self.phase != "closing":
            self.refuse(RequestError(ErrorKind.BAD_REQUEST, f"the request's head is over {MAX_HEAD} bytes", 431))
        return self.phase == "answer" and self.cycle.more_body

    def resume_writing(self) -> None:
        """Send the answer, and then wait for the next request."""
        self.transport.flush()
        settings = self.listener.settings
        if self.transport.is_closing():
            self._enter("closing", CLOSE_SECONDS)
        elif self.transport.unsent:
            if self.expires == math.inf:
                self._enter("answer", settings.client_timeout)
        elif self.phase == "answer" and self.cycle.response_complete:  # else, the next request has already arrived
            self._enter("idle", settings.client_timeout if self.cycle.more_body else settings.keep_alive)

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        if self.phase == "head":
            self.listener.failed(ErrorKind.TRUNCATED, self, "the request ended within its head")
        self.listener.lost(self)

    # called by the parser and by uvicorn, which answers exceptions by `send_400_response`

    def on_message_begin(self) -> None:
        super().on_message_begin()
        self._head_size = 0
        self._enter("head", self.listener.settings.client_timeout)

    def on_header(self, name: bytes, value: bytes) -> None:
        if name.lower() in _HEADERS and len(self.headers) < len(_HEADERS):
            super().on_header(name, value)

    def on_headers_complete(self) -> None:
        if len(self.pipeline) >= MAX_PIPELINED:
            raise ValueError
        super().on_headers_complete()
        self._enter("answer")

    def on_body(self, body: bytes) -> None:
        super().on_body(body)
        self._head_size -= len(body)

    def on_message_complete(self) -> None:
        super().on_message_complete()
        self.scope["state"]["received"] = True

    def on_response_complete(self) -> None:
        """Replace uvicorn's method, which starts a timer for each request."""
        self.resume_writing()
        self.listener.answered(self)
        if not self.pipeline:
            self.cycle.body.clear()  # the part that the application has not read
            self.flow.resume_reading()
        elif not self.transport.is_closing():
            self._start_asgi_task(*self.pipeline.pop())

    def send_400_response(self, msg: str) -> None:  # noqa: ARG002 - uvicorn's message says less
        many = len(self.pipeline) >= MAX_PIPELINED
        what = f"over {MAX_PIPELINED} requests wait for an answer" if many else "the request is not valid HTTP/1.1"
        self.refuse(RequestError(ErrorKind.BAD_REQUEST, what))
