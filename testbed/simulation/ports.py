"""Serve the TCP ports of a simulated Supervisor, or drop their packets as a NetworkPolicy or a dead node does."""

import asyncio
import contextlib
import socket
from collections.abc import AsyncIterator, Awaitable, Callable

from testbed.kubelet.loop import Loop

ConnectionHandler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]

_IP_MINTTL = 21
"""This is the value in <linux/in.h>."""


class Port:
    """Listens from `open` to `close`, on the loop's thread.

    It does not use asyncio.start_server, which leaks a connection that it accepts while it closes (Python 3.11).
    """

    def __init__(self, loop: Loop, address: str, number: int, handle: ConnectionHandler) -> None:
        self._loop, self._endpoint, self._handle = loop, (address, number), handle
        self._listener = socket.socket()
        self._connections: dict[asyncio.Task[None], socket.socket] = {}

    def open(self) -> None:
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._listener.setblocking(False)
        self._listener.bind(self._endpoint)
        self._listener.listen()
        self._loop.loop.add_reader(self._listener, self._accept)

    def close(self) -> None:
        """Close the port and abort its connections, as the end of a process does."""
        self._loop.loop.remove_reader(self._listener)
        self._listener.close()
        for task in self._connections:
            task.cancel()

    def drop_packets(self) -> None:
        """Stop answering until `close`. New connections time out, and so does the keepalive of open ones."""
        self._loop.loop.remove_reader(self._listener)
        for each in (self._listener, *self._connections.values()):
            if each.fileno() >= 0:
                _drop_packets(each)

    def _accept(self) -> None:
        connection, _ = self._listener.accept()
        connection.setblocking(False)
        task = self._loop.start(self._serve(connection))
        self._connections[task] = connection
        task.add_done_callback(self._connections.pop)
        task.add_done_callback(lambda _: connection.close())

    async def _serve(self, connection: socket.socket) -> None:
        reader, writer = await asyncio.open_connection(sock=connection)
        try:
            # A client may disconnect or send invalid data at any time.
            with contextlib.suppress(asyncio.IncompleteReadError, asyncio.LimitOverrunError, ConnectionError):
                await self._handle(reader, writer)
                writer.close()
                await writer.wait_closed()
        finally:
            writer.transport.abort()


def _drop_packets(receiver: socket.socket) -> None:
    """Require a higher TTL than any client sends, so that the kernel neither acknowledges nor refuses a packet.

    On recent kernels, only root could attach a socket filter for that.
    """
    receiver.setsockopt(socket.IPPROTO_IP, _IP_MINTTL, 255)


_GREETING = bytes([0xFF, *bytes(8), 0x7F, 3, 0]) + b"NULL".ljust(20, b"\0") + bytes(32)
_READY = b"\x05READY" + b"\x0bSocket-Type" + (4).to_bytes(4) + b"PULL"
_LONG, _COMMAND = 0b010, 0b100


async def read_frames(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> AsyncIterator[bytes]:
    """Yield each message of a ZeroMQ PULL socket (ZMTP 3.0, mechanism NULL). Raises IncompleteReadError at the end."""
    writer.write(_GREETING + bytes([_COMMAND, len(_READY)]) + _READY)
    greeting = await reader.readexactly(len(_GREETING))
    if greeting[:1] != b"\xff" or greeting[10] < 3 or greeting[12:32].rstrip(b"\0") != b"NULL":
        return
    while True:
        [flags] = await reader.readexactly(1)
        size = int.from_bytes(await reader.readexactly(8 if flags & _LONG else 1))
        body = await reader.readexactly(size)
        if not flags & _COMMAND:
            yield body
