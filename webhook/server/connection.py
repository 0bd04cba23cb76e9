"""A client's connection: HTTP by uvicorn, with the deadlines and limits that it lacks.

This is the only file that relies on names that uvicorn does not document: it overrides methods of HttpToolsProtocol,
and uses its attributes `transport`, `loop`, `flow`, `cycle`, `scope` and `parser`. tests/server/test_connection.py
fails if they change.
"""

from __future__ import annotations

import asyncio
import math
from http import HTTPStatus
from typing import TYPE_CHECKING, Literal

from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol

from webhook.server.errors import JSON, ErrorKind, RequestError

if TYPE_CHECKING:
    from webhook.server.listener import Listener
    from webhook.server.transport import Sender

MAX_HEAD = 16 * 1024

Phase = Literal["handshake", "idle", "head", "answer", "closing"]

CLOSE_SECONDS = 2.0
"""How long a client has to receive the rest of its last answer."""


class Connection(HttpToolsProtocol):
    """A connection that a listener has accepted.

    address: the client's IP address.
    phase: what it waits for. Bodies have their own deadline (bodies.py).
    expires: when `expire` is called, in the event loop's time.
    """

    def __init__(self, listener: Listener, address: str) -> None:
        super().__init__(listener.config, listener.state, {})
        self.listener = listener
        self.address = address
        self.phase: Phase = "handshake"
        self.expires = self.loop.time() + listener.settings.client_timeout
        self.opening: asyncio.Task[None] | None = None
        self._head_size = 0

    def _enter(self, phase: Phase, seconds: float = math.inf) -> None:
        """Begin a phase that takes at most so many seconds, or fewer if the client does not read its answers."""
        self.phase = phase
        late = self.flow.write_paused
        self.expires = self.loop.time() + (min(seconds, self.listener.settings.client_timeout) if late else seconds)

    def expire(self) -> None:
        """End a phase that took too long."""
        if self.phase == "handshake":
            self.listener.failed(ErrorKind.TIMEOUT, self, "the client is too slow")
            self.abort()
        elif self.phase == "head":
            seconds = self.listener.settings.client_timeout
            self.refuse(RequestError(ErrorKind.TIMEOUT, f"the request was not complete after {seconds:g} s"))
        elif self.flow.write_paused:
            self.phase = "answer"
            self.listener.failed(ErrorKind.TIMEOUT, self, "the client is too slow")
            self.transport.abort()
        elif self.phase == "idle":
            self.close()
        else:
            self.transport.abort()

    def close(self) -> None:
        """Close the connection when what was written has been sent."""
        self.transport.close()
        self._enter("closing", CLOSE_SECONDS)

    def abort(self) -> None:
        """Close the connection at once, also during its handshake."""
        if self.phase != "handshake":
            self.transport.abort()
        elif self.opening is not None:
            self.opening.cancel()

    def release(self) -> None:
        """Release the parser, which refers to this object, so that both are freed at once."""
        self.parser = None  # type: ignore[assignment]

    def refuse(self, error: RequestError) -> None:
        """Answer a request that does not reach the application, and close the connection."""
        self.listener.refused(error, self)
        body = error.body()
        head = f"HTTP/1.1 {error.status} {HTTPStatus(error.status).phrase}\r\nContent-Type: {JSON.decode()}\r\n"
        head += f"Content-Length: {len(body)}\r\nConnection: close\r\n\r\n"
        self.transport.write(head.encode() + body)
        self.close()

    # called by the event loop

    def connection_made(self, transport: Sender) -> None:  # type: ignore[override]
        super().connection_made(transport)  # type: ignore[arg-type]
        self._enter("idle", self.listener.settings.keep_alive)
        if self not in self.listener.connections:  # it was closed meanwhile
            transport.abort()

    def data_received(self, data: bytes) -> None:
        super().data_received(data)
        if self.phase == "head":
            self._head_size += len(data)
            if self._head_size > MAX_HEAD:
                self.refuse(RequestError(ErrorKind.BAD_REQUEST, f"the request's head is over {MAX_HEAD} bytes", 431))

    def pause_writing(self) -> None:
        super().pause_writing()
        self._enter(self.phase)

    def resume_writing(self) -> None:
        super().resume_writing()
        if self.phase == "answer":
            self._enter("answer")

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        if self.phase == "head":
            self.listener.failed(ErrorKind.TRUNCATED, self, "the request ended within its head")
        self.listener.lost(self)

    # called by the parser and by uvicorn

    def on_message_begin(self) -> None:
        super().on_message_begin()
        self._head_size = 0
        self._enter("head", self.listener.settings.client_timeout)

    def on_headers_complete(self) -> None:
        super().on_headers_complete()
        self._enter("answer")

    def on_message_complete(self) -> None:
        super().on_message_complete()
        self.scope["state"]["received"] = True

    def on_response_complete(self) -> None:
        super().on_response_complete()
        self.listener.unserved.pop(self, None)
        settings = self.listener.settings
        if self.transport.is_closing():
            self._enter("closing", CLOSE_SECONDS)
        elif self.phase == "answer" and self.cycle.response_complete:  # else, the next request has already arrived
            self._enter("idle", settings.client_timeout if self.cycle.more_body else settings.keep_alive)

    def send_400_response(self, msg: str) -> None:  # noqa: ARG002 - uvicorn's message says less
        self.refuse(RequestError(ErrorKind.BAD_REQUEST, "the request is not valid HTTP/1.1"))
