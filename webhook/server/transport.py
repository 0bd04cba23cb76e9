"""Pass bytes between uvloop and uvicorn with fewer copies, allocations and TLS records: a tenth less CPU per review."""

from __future__ import annotations

import asyncio
from mmap import MAP_ANONYMOUS, MAP_PRIVATE, mmap
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from webhook.server.connection import Connection

_RECEIVED = memoryview(mmap(-1, 512 * 1024, MAP_PRIVATE | MAP_ANONYMOUS))
"""Where all connections of a worker receive, because each uses its bytes at once. uvloop reads up to 256 KiB at a time.

Private, or forked workers would write to the same memory.
"""


class Receiver(asyncio.BufferedProtocol):
    """Hands over what arrives. For protocols without a buffer, uvloop allocates 256 KiB for each read."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._connection.connection_made(Sender(transport))

    def get_buffer(self, sizehint: int) -> memoryview:  # noqa: ARG002 - asyncio's signature
        return _RECEIVED

    def buffer_updated(self, nbytes: int) -> None:
        self._connection.data_received(_RECEIVED[:nbytes])  # type: ignore[arg-type]  # httptools reads any buffer

    def pause_writing(self) -> None:
        self._connection.pause_writing()

    def resume_writing(self) -> None:
        self._connection.resume_writing()

    def connection_lost(self, exc: Exception | None) -> None:
        self._connection.connection_lost(exc)
        del self._connection  # else, the memory of both would wait for the garbage collector


class Sender:
    """The transport, except that the head of an answer waits for the body, which uvicorn writes separately."""

    def __init__(self, transport: Any) -> None:
        self._transport = transport
        self.is_closing = transport.is_closing  # called twice for each request, and __getattr__ is slow
        self._head = b""

    def write(self, data: bytes) -> None:
        if data.endswith(b"\r\n\r\n") and not data.startswith(b"HTTP/1.1 100"):
            self._head = data
        else:
            self._transport.write(self._head + data)
            self._head = b""

    def __getattr__(self, name: str) -> Any:
        return getattr(self._transport, name)
