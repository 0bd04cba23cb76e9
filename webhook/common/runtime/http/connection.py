"""Serve one connection: wait for a slot, perform the handshake, then read requests and write responses."""

import asyncio
import functools
import logging
import math
import socket
import ssl
import time
from dataclasses import dataclass, field
from email.utils import formatdate
from http import HTTPStatus
from typing import Literal
from weakref import WeakValueDictionary

from webhook.common.runtime.http.buffers import SMALL_BODY_BYTES, RequestBuffers, ResponseBuffers
from webhook.common.runtime.http.config import PortConfig
from webhook.common.runtime.http.errors import Failure, HttpError
from webhook.common.runtime.http.parser import Request, RequestParser
from webhook.common.runtime.http.slots import Slots
from webhook.common.runtime.http.stream import Stream
from webhook.common.runtime.http.wsgi import Application, Response

Phase = Literal["queue", "handshake", "idle", "head", "body", "processing", "response", "closing"]

_MAX_HANDSHAKES_PER_ADDRESS = 8
"""How many TLS handshakes of one address proceed before other connections are served again. Each takes 0.5 ms."""

_QUEUE_TIMEOUT_FACTOR = 3
"""A connection waits for a slot for this many client timeouts: by default 30 s, the maximum timeout of a webhook."""

_MAX_QUEUED_BYTES = 8 * 1024
"""How much a client may send before it has a slot. A TLS client sends only its ClientHello, of up to 2 KiB."""

_CLOSE_SECONDS = 2.0
"""How long a client has to close its side of the connection."""

_logger = logging.getLogger(__name__)


@dataclass(slots=True)
class SharedState:
    """The state that the connections of a port share."""

    config: PortConfig
    application: Application
    slots: Slots
    connections: set[Connection] = field(default_factory=set)
    request_buffers: RequestBuffers = field(default_factory=RequestBuffers)
    response_buffers: ResponseBuffers = field(default_factory=ResponseBuffers)
    handshake_semaphores: WeakValueDictionary[str, asyncio.Semaphore] = field(default_factory=WeakValueDictionary)
    draining: bool = False
    """Whether each connection is closed after its next response."""


class Connection:
    """An accepted connection, and the task that serves it.

    Each phase sets `deadline`, in monotonic time. The port sweeps its connections and calls `expire` on those that are
    past it, which is cheaper than a timer for each phase.
    """

    def __init__(self, client: socket.socket, address: str, shared: SharedState) -> None:
        self.address = address
        self._shared = shared
        self._config = shared.config
        self._stream = Stream(client)
        self._parser = RequestParser(shared.config.max_body_bytes)
        self._served = False
        self._enter_phase("handshake" if shared.config.tls else "idle", shared.config.client_timeout)
        self._task = asyncio.create_task(self._run())
        shared.connections.add(self)
        shared.slots.enqueue(self)

    def _enter_phase(self, phase: Phase, seconds: float) -> None:
        self.phase = phase
        self.deadline = time.monotonic() + seconds

    async def _run(self) -> None:
        try:
            await self._open()
            await self._serve_requests()
            self._enter_phase("closing", _CLOSE_SECONDS)
            await self._stream.shutdown()
        except OSError as error:
            # It is not a failure if the client has disconnected, as port checks do.
            if self.phase == "handshake" and type(error) in (ssl.SSLError, ssl.SSLCertVerificationError):
                self.fail(Failure.TLS, getattr(error, "reason", None) or error.args[-1])
        except EOFError:
            if self.phase == "head":
                self.fail(Failure.TRUNCATED, "the request ended within its head")
        except Exception:
            _logger.exception("unexpected error in a connection")
            self.fail(Failure.INTERNAL, "this is a bug; the previous line of the log has the stack")
        finally:
            self._close()

    async def _open(self) -> None:
        """Wait for the first data and for a slot, then perform the TLS handshake."""
        await self._stream.readable()
        granted = self._shared.slots.request(self)
        if not granted.is_set():
            self._enter_phase("queue", _QUEUE_TIMEOUT_FACTOR * self._config.client_timeout)
            await self._stream.hold(granted, _MAX_QUEUED_BYTES, self.abort)
        if self._config.tls is None:
            return
        self._enter_phase("handshake", self._config.client_timeout)
        context = self._config.tls()
        if context is None:
            raise ssl.SSLError(0, "no certificate has been loaded yet")
        semaphore = self._shared.handshake_semaphores.setdefault(
            self.address, asyncio.Semaphore(_MAX_HANDSHAKES_PER_ADDRESS)
        )
        await self._stream.handshake(context, semaphore)

    async def _serve_requests(self) -> None:
        """Serve requests until the connection should close, or until one is refused."""
        try:
            while await self._serve_request():
                pass
        except HttpError as error:
            self._parser.close()
            response = self._error_response(error)
        else:
            return
        await self._write(_encode_response(response, keep_alive=False))

    async def _serve_request(self) -> bool:
        """Read a request and write its response. Return whether the connection stays open."""
        try:
            request = await self._read_head()
            await self._read_body(request)
            self._parser.requests.popleft()
            self._enter_phase("processing", math.inf)
            self._served = True
            self._shared.slots.establish(self)
            response = await self._shared.application.respond(request, self.address, lambda: self._reserve(request))
        finally:
            self._shared.request_buffers.release(self)
        keep_alive = request.keep_alive and not self._shared.draining
        message = _encode_response(response, keep_alive=keep_alive)
        del response  # A slow client must not keep the body in memory twice.
        await self._write(message)
        return keep_alive

    async def _read_head(self) -> Request:
        requests = self._parser.requests
        if requests:
            await asyncio.sleep(0)  # A client that pipelines requests must not keep others waiting.
        else:
            self._enter_phase("idle", self._config.keep_alive)
            self._shared.slots.grant_soon()
            while not requests:
                await self._receive()
        if not requests[0].head_complete:
            self._enter_phase("head", self._config.client_timeout)
            while not requests[0].head_complete:
                await self._receive()
        return requests[0]

    async def _read_body(self, request: Request) -> None:
        if request.content_length > SMALL_BODY_BYTES:
            self._reserve(request)
        if request.complete:
            return
        if not request.body.tell() and request.environ.get("HTTP_EXPECT", "").lower() == "100-continue":
            await self._write(b"HTTP/1.1 100 Continue\r\n\r\n")
        self._enter_phase("body", self._config.client_timeout)
        try:
            while not request.complete:
                await self._receive()
        except EOFError:
            raise HttpError(Failure.TRUNCATED, 400, f"the body ended after {request.body.tell()} bytes") from None

    def _reserve(self, request: Request) -> None:
        self._shared.request_buffers.reserve(self, request.content_length)

    async def _receive(self) -> None:
        data = await self._stream.read()
        if not data:
            raise EOFError
        self._parser.feed(data)

    async def _write(self, message: bytes) -> None:
        if unsent := self._stream.write_nowait(message):
            self._enter_phase("response", self._config.client_timeout)
            self._shared.response_buffers.add(self, len(message))
            await self._stream.write(unsent)
            self._shared.response_buffers.remove(self)

    def _error_response(self, error: HttpError) -> Response:
        content_type, body = self._config.reporter.refused(error, self.address)
        return Response(f"{error.status} {HTTPStatus(error.status).phrase}", [("Content-Type", content_type)], [body])

    # The following methods are called by the port, the slots and the buffers.

    @property
    def idle(self) -> bool:
        return self._served and self.phase == "idle"

    @property
    def receiving_body(self) -> bool:
        return self.phase == "body"

    @property
    def waiting_since(self) -> float:
        return self._stream.waiting_since

    def expire(self) -> None:
        """End a phase that has taken too long."""
        if self.phase in ("head", "body"):
            message = f"the request was not complete after {self._config.client_timeout:g} s"
            self.refuse(HttpError(Failure.TIMEOUT, 408, message))
        elif self.phase in ("idle", "closing"):
            self.abort()
        elif self.phase == "queue":
            self._config.reporter.evicted()
            self.abort()
        else:
            self.fail(Failure.TIMEOUT, "the client is too slow")

    def refuse(self, error: HttpError) -> None:
        """Stop receiving the request, and respond with an error."""
        self._stream.interrupt(error)

    def fail(self, failure: Failure, reason: str) -> None:
        """Report a failure, and close the connection at once."""
        self._config.reporter.failed(failure, f"connection failed during its {self.phase}: {reason}", self.address)
        self.abort()

    def abort(self) -> None:
        """Close the connection at once."""
        self._task.cancel()
        self._close()

    def _close(self) -> None:
        shared = self._shared
        if self in shared.connections:
            shared.connections.remove(self)
            self._stream.close()
            self._parser.close()
            shared.request_buffers.release(self)
            shared.response_buffers.remove(self)
            shared.slots.release(self)


def _encode_response(response: Response, *, keep_alive: bool) -> bytes:
    """Return the head and the body together, so that they share a TLS record."""
    lines = [f"HTTP/1.1 {response.status}", f"Date: {_http_date(int(time.time()))}"]
    lines += [f"{name}: {value}" for name, value in response.headers]
    if not any(name.lower() == "content-length" for name, _ in response.headers):
        lines.append(f"Content-Length: {sum(map(len, response.body))}")
    if not keep_alive:
        lines.append("Connection: close")
    return b"".join(["\r\n".join(lines).encode("latin-1"), b"\r\n\r\n", *response.body])


@functools.lru_cache(maxsize=1)
def _http_date(seconds: int) -> str:
    return formatdate(seconds, usegmt=True)
