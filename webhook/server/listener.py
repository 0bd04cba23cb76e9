"""Accept the connections of a port, and close some if there are too many."""

from __future__ import annotations

import asyncio
import errno
import socket
import ssl
from collections import Counter
from collections.abc import Callable
from email.utils import formatdate
from functools import partial
from typing import TYPE_CHECKING, Any
from weakref import WeakValueDictionary

from uvicorn.config import Config
from uvicorn.server import ServerState

from webhook.server.app import ASGI
from webhook.server.connection import Connection
from webhook.server.errors import ErrorKind, RequestError
from webhook.server.transport import Receiver

if TYPE_CHECKING:
    from webhook.server.run import Server

_ACCEPTED_AT_ONCE = 16
"""The maximum number of new connections until open ones are served again."""

_HANDSHAKES = 8
"""How many TLS handshakes one address can begin at the same time. Each takes CPU, for which other clients wait."""

_TURN_SECONDS = 0.05
"""After this time, the next handshake begins. Few take longer, unless the client is slow."""

_IDLE_SECONDS = 2.0
"""How long a stopping server keeps idle connections, because a request may already be on its way."""


class Listener:
    """A port and its connections.

    limit: the maximum number of connections.
    certificate: returns the TLS context for a new connection, or None if there is no certificate yet. For plain HTTP,
        there is no such function.
    connections: the open ones.
    unserved: those of them that have not sent a complete request, oldest first. At most a quarter of `limit`, because
        ordinary clients send one at once, and each takes 60 KiB.
    """

    def __init__(
        self,
        listener: socket.socket,
        app: ASGI,
        server: Server,
        limit: int,
        certificate: Callable[[], ssl.SSLContext | None] | None = None,
    ) -> None:
        self.socket = listener
        self.settings = server.settings
        self.connections: set[Connection] = set()
        self.unserved: dict[Connection, None] = {}
        self.config = Config(
            app,
            interface="asgi3",
            lifespan="off",
            ws="none",
            log_config=None,
            access_log=False,
            proxy_headers=False,
            timeout_keep_alive=int(server.settings.keep_alive),
        )
        self.config.load()
        self.state = ServerState()
        self._server = server
        self._limit = limit
        self._certificate = certificate
        self._turns: WeakValueDictionary[str, asyncio.Semaphore] = WeakValueDictionary()
        self._loop = asyncio.get_running_loop()
        listener.setblocking(False)
        self._loop.add_reader(listener, self._accept)

    def tick(self) -> None:
        """Close connections that have expired. Call this once a second."""
        self.state.default_headers = [(b"date", formatdate(usegmt=True).encode())]
        now = self._loop.time()
        for connection in [one for one in self.connections if one.expires <= now]:
            connection.expire()

    def retire(self) -> None:
        """Close each connection after its next answer, so that clients go to another server."""
        self.state.lame_duck = True
        for connection in self.connections:
            connection.retire(0)

    def stop(self) -> None:
        """Accept what the kernel has already accepted, and no more. Close idle connections soon."""
        self._loop.remove_reader(self.socket)
        while self._accept():
            pass
        self.socket.close()
        soon = self._loop.time() + _IDLE_SECONDS
        for connection in self.connections:
            if connection.phase in ("handshake", "idle"):
                connection.expires = min(connection.expires, soon)

    def _accept(self) -> bool:
        """Accept connections. Return whether more may be waiting."""
        for _ in range(_ACCEPTED_AT_ONCE):
            try:
                client, address = self.socket.accept()
            except OSError as error:
                if error.errno in (errno.EMFILE, errno.ENFILE):
                    self._make_room()
                elif error.errno not in (errno.EAGAIN, errno.ECONNABORTED):
                    raise
                return False
            if len(self.connections) >= self._limit or len(self.unserved) >= self._limit // 4:
                self._make_room()
            connection = Connection(self, address[0])
            self.connections.add(connection)
            self.unserved[connection] = None
            connection.opening = self._loop.create_task(self._open(connection, client))
            connection.opening.add_done_callback(partial(self._opened, connection, client))
        return True

    async def _open(self, connection: Connection, client: socket.socket) -> None:
        """Complete the TLS handshake, and hand the client over to its connection."""
        opening: asyncio.Future[Any] | None = None
        tls: ssl.SSLContext | None = None
        try:
            async with self._turns.setdefault(connection.address, asyncio.Semaphore(_HANDSHAKES)):
                tls = self._certificate() if self._certificate else None
                if self._certificate and not tls:
                    raise ssl.SSLError(0, "no certificate has been loaded yet")
                opening = asyncio.ensure_future(
                    self._loop.connect_accepted_socket(lambda: Receiver(connection), client, ssl=tls)
                )
                await asyncio.wait([opening], timeout=_TURN_SECONDS)
            await asyncio.shield(opening)
        except ssl.SSLError as error:
            self.failed(ErrorKind.TLS, connection, getattr(error, "reason", None) or error.args[-1])
        except OSError:
            pass  # the client has disconnected, as port checks do
        finally:
            # Only a handshake takes time. If uvloop is canceled otherwise, it does not call connection_lost.
            if opening and tls:
                opening.cancel()
            # Its error refers to this frame. Together, they would keep OpenSSL's memory until the garbage collection.
            opening = None

    def _opened(self, connection: Connection, client: socket.socket, _: asyncio.Task[None]) -> None:
        """Forget a connection whose handshake failed. It may have been closed before `_open` began."""
        connection.opening = None
        if connection.phase == "handshake":
            self.lost(connection)
            client.close()

    def _make_room(self) -> None:
        """Close connections, those that are worth least.

        Many clients that have not sent a complete request are a flood, which ends its own connections. Otherwise, the
        address with the most idle connections loses those that have been idle longest.
        """
        self._server.metrics.errors[ErrorKind.OVERLOADED].inc()
        crowd = list(self.unserved)
        if len(crowd) <= len(self.connections) // 10:
            crowd = sorted((one for one in self.connections if one.phase == "idle"), key=lambda one: one.expires)
        [(address, _)] = Counter(one.address for one in crowd).most_common(1) or [("", 0)]
        most = 1 + len(crowd) // 20  # several at once, because a flood goes on
        for connection in [one for one in crowd if one.address == address][:most]:
            self.lost(connection)
            connection.abort()

    def lost(self, connection: Connection) -> None:
        """Forget a connection that is closed."""
        self.connections.discard(connection)
        self.unserved.pop(connection, None)
        connection.release()

    def failed(self, kind: ErrorKind, connection: Connection, reason: str) -> None:
        """Count and log a connection that failed."""
        self._server.metrics.errors[kind].inc()
        message = f"connection failed during its {connection.phase}: {reason}"
        self._server.log("warning", message, client=connection.address)

    def refused(self, error: RequestError, connection: Connection) -> None:
        """Count and log a request that does not reach the application."""
        self._server.metrics.errors[error.kind].inc()
        self._server.log("warning", str(error), status=error.status, client=connection.address)
