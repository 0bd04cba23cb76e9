"""Accept the controller's messages and idle connections on the gossip ports of thousands of pods."""

import asyncio
import contextlib
import resource
import socket
from typing import Self

from testbed.kubelet.loop import Loop
from testbed.simulation.ports import read_frames

_BACKLOG = 4096


class GossipPort:
    """One listener on every loopback address. It notes the addresses that get a message, and decodes none."""

    def __init__(self) -> None:
        _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        self._listener = socket.socket()
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"lo")
        self._listener.bind(("0.0.0.0", 0))
        self.port: int = self._listener.getsockname()[1]
        self.recipients: set[str] = set()
        self._running = contextlib.ExitStack()
        self._connections: set[asyncio.Task[None]] = set()

    def __enter__(self) -> Self:
        loop = self._running.enter_context(Loop())

        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            task = loop.start(self._serve(reader, writer))
            self._connections.add(task)  # asyncio has only weak references to the task of an idle connection.
            task.add_done_callback(self._connections.remove)

        server = loop.run(asyncio.start_server(accept, sock=self._listener, backlog=_BACKLOG))
        self._running.callback(loop.call, server.close)
        return self

    def __exit__(self, *_: object) -> None:
        self._running.close()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        address, _ = writer.get_extra_info("sockname")
        with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, ConnectionError):
            async for _ in read_frames(reader, writer):
                self.recipients.add(address)
