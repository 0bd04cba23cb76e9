"""Read and write a non-blocking socket, with or without TLS.

OpenSSL uses the socket directly. The TLS transports of asyncio and uvloop have buffers for each connection that never
shrink: after one large request they take 0.6 MiB, so 400 idle connections would exhaust the container's memory.
"""

import asyncio
import contextlib
import math
import socket
import ssl
from collections.abc import Callable

_MAX_RECORD_BYTES = 16 * 1024
"""The largest TLS record (RFC 8446, 5.1). A smaller read would leave data in OpenSSL, where the loop cannot see it."""

_MAX_RECORDS_PER_READ = 4
"""How many records are read before other connections get their turn."""


class Stream:
    """A client's socket, for use by a single task.

    `waiting_since` is the monotonic time at which the task began to wait for the client, or infinity if it is not
    waiting.
    """

    def __init__(self, client: socket.socket) -> None:
        client.setblocking(False)
        self.waiting_since = math.inf
        self._socket = client
        self._fd = client.fileno()
        self._loop = asyncio.get_running_loop()
        self._reader: asyncio.Future[bytes] | None = None
        self._registered = False
        self._interruption: Exception | None = None

    async def readable(self) -> None:
        """Wait until the client has sent something, without reading it. Call this only before the first `read`."""
        ready = asyncio.Event()
        self._loop.add_reader(self._fd, ready.set)
        await self._wait(ready)
        self._loop.remove_reader(self._fd)

    async def hold(self, until: asyncio.Event, max_bytes: int, give_up: Callable[[], None]) -> None:
        """Wait for an event without reading. Call `give_up` if the client disconnects or sends `max_bytes` first."""
        # With this low-water mark, less data does not make the socket readable.
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT, max_bytes)
        self._loop.add_reader(self._fd, give_up)
        await until.wait()
        self._loop.remove_reader(self._fd)
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT, 1)

    async def _writable(self) -> None:
        ready = asyncio.Event()
        self._loop.add_writer(self._fd, ready.set)
        await self._wait(ready)
        self._loop.remove_writer(self._fd)

    async def _wait(self, ready: asyncio.Event) -> None:
        self.waiting_since = self._loop.time()
        await ready.wait()
        self.waiting_since = math.inf

    async def handshake(self, context: ssl.SSLContext, semaphore: asyncio.Semaphore) -> None:
        """Perform the TLS handshake. Each step is expensive, so `semaphore` throttles it. Raises OSError."""
        self._socket = context.wrap_socket(self._socket, server_side=True, do_handshake_on_connect=False)
        while True:
            async with semaphore:
                await asyncio.sleep(0)  # Let the loop serve other connections first.
            try:
                self._socket.do_handshake()
            except ssl.SSLWantReadError:
                await self.readable()
            except ssl.SSLWantWriteError:
                await self._writable()
            else:
                return

    async def read(self) -> bytes:
        """Return the next data, or b"" if the connection has ended. Raises the error of `interrupt`."""
        if not self._registered:
            # The socket stays registered between reads, which saves two system calls for each request.
            self._loop.add_reader(self._fd, self._on_readable)
            self._registered = True
        self._reader = self._loop.create_future()
        self.waiting_since = self._loop.time()
        data = await self._reader
        self._reader, self.waiting_since = None, math.inf
        if self._interruption:
            try:
                raise self._interruption
            finally:
                self._interruption = None
        return data

    def _on_readable(self) -> None:
        if self._reader is None:
            self._loop.remove_reader(self._fd)
            self._registered = False
        elif not self._reader.done() and (data := self._receive()) is not None:
            self._reader.set_result(data)

    def _receive(self) -> bytes | None:
        """Return what has arrived, b"" if the connection has ended, or None if no TLS record is complete yet."""
        records: list[bytes] = []
        try:
            while len(records) < _MAX_RECORDS_PER_READ and (record := self._socket.recv(_MAX_RECORD_BYTES)):
                records.append(record)
        except BlockingIOError, ssl.SSLWantReadError:
            return b"".join(records) or None
        except OSError:
            pass  # A reset ends the connection like a close.
        return b"".join(records)

    def interrupt(self, error: Exception) -> None:
        """Make the pending `read` raise an error. If this is called several times, the first error is raised."""
        if self._reader is not None and self._interruption is None:
            self._interruption = error
            if not self._reader.done():
                self._reader.set_result(b"")

    def write_nowait(self, data: bytes | memoryview) -> memoryview:
        """Send as much as the kernel accepts, and return the rest. Raises OSError."""
        unsent = memoryview(data)
        try:
            while unsent:
                unsent = unsent[self._socket.send(unsent) :]
        except BlockingIOError, ssl.SSLWantWriteError:
            pass
        return unsent

    async def write(self, data: bytes | memoryview) -> None:
        """Send all of the data. Raises OSError."""
        while data := self.write_nowait(data):
            await self._writable()

    async def shutdown(self) -> None:
        """Stop sending, and discard input until the client closes, because unread input would reset the connection."""
        if isinstance(self._socket, ssl.SSLSocket):
            with contextlib.suppress(OSError):  # It sends close_notify, and fails because there is no reply yet.
                self._socket.unwrap()
        self._socket.shutdown(socket.SHUT_WR)
        while await self.read():
            pass

    def close(self) -> None:
        """Close the socket at once. The caller cancels the task that uses it."""
        self._loop.remove_reader(self._fd)
        self._loop.remove_writer(self._fd)
        self._socket.close()
