"""An asyncio transport in which OpenSSL reads and writes the socket itself.

The TLS transports of asyncio and uvloop have buffers for each connection that never shrink. After one large request,
they take 0.6 MiB, so 400 idle connections would take more memory than the container has.
"""

from __future__ import annotations

import asyncio
import contextlib
import socket
import ssl
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from webhook.server.connection import Connection

_RECORD = 16 * 1024
"""The largest TLS record (RFC 8446, 5.1). A smaller read would leave data in OpenSSL, where the loop cannot see it."""

_READS = 4
"""How many records of one request are read before other connections get their turn."""


class Transport(asyncio.Transport):
    """A non-blocking socket, with or without TLS. unsent: what was written, and the kernel has not taken yet."""

    def __init__(self, client: socket.socket, connection: Connection) -> None:
        super().__init__({"peername": (connection.address, 0)})
        self.unsent = bytearray()
        self._socket, self._connection = client, connection
        self._loop, self._fd = connection.loop, client.fileno()
        self._closing = self._closed = False
        self._handshaking: asyncio.Task[None] | None = None

    def handshake(self, turn: asyncio.Semaphore) -> None:
        """Continue the TLS handshake when the client has sent something. turn: is held for each step."""
        self._loop.add_reader(self._fd, self._queue, turn)

    def _queue(self, turn: asyncio.Semaphore) -> None:
        self.pause_reading()
        self._handshaking = self._loop.create_task(self._step(turn))

    async def _step(self, turn: asyncio.Semaphore) -> None:
        async with turn:
            await asyncio.sleep(0)  # other connections are served first
        try:
            if not isinstance(self._socket, ssl.SSLSocket):
                self._socket = self._connection.listener.secured(self._socket)
            self._socket.do_handshake()
        except ssl.SSLWantReadError:
            self.handshake(turn)
        except OSError as error:
            self._connection.handshake_failed(error)
        else:
            self._connection.begin()

    def pause_reading(self) -> None:
        if not self._closing:
            self._loop.remove_reader(self._fd)

    def resume_reading(self) -> None:
        if not self._closed:
            self._loop.add_reader(self._fd, self._read)

    def _read(self) -> None:
        for _ in range(_READS):
            if not self._closing and self._connection.paused():
                return
            try:
                data = self._socket.recv(_RECORD)
            except (BlockingIOError, ssl.SSLWantReadError):
                return
            except OSError:
                data = b""
            if not data:
                self.abort()
            if self._closing or not self._connection.received(data):
                return

    def write(self, data: bytes | bytearray | memoryview) -> None:
        """Keep data until `flush`, so that the head and the body of an answer share a record."""
        if not self._closing:
            self.unsent += data
            if data[:12] == b"HTTP/1.1 100":
                self.flush()

    def flush(self) -> None:
        """Send what was written, and the rest when the client has read enough."""
        try:
            while self.unsent:
                del self.unsent[: self._socket.send(self.unsent)]
        except (BlockingIOError, ssl.SSLWantWriteError):
            self._loop.add_writer(self._fd, self._writable)
            return
        except OSError:
            self.abort()
        if self._closing and not self._closed:
            with contextlib.suppress(OSError, AttributeError, ValueError):  # no TLS, or no reply to close_notify yet
                self._socket.unwrap()  # type: ignore[attr-defined]
            with contextlib.suppress(OSError):
                self._socket.shutdown(socket.SHUT_WR)

    def _writable(self) -> None:
        self._loop.remove_writer(self._fd)
        self._connection.resume_writing()

    def is_closing(self) -> bool:
        return self._closing

    def close(self) -> None:
        """Send the rest. Read until the client closes, too, because unread data would reset the connection."""
        self._closing = True
        self.resume_reading()
        self.flush()

    def abort(self) -> None:
        if self._closed:
            return
        self._closing = self._closed = True
        self.unsent.clear()
        if self._handshaking:
            self._handshaking.cancel()
        self._loop.remove_reader(self._fd)
        self._loop.remove_writer(self._fd)
        self._socket.close()
        self._loop.call_soon(self._connection.connection_lost, None)
        del self._connection, self._handshaking  # else, their memory would wait for the garbage collector
