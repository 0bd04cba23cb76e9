"""Accept the connections of a port, and close some if there are too many."""

from __future__ import annotations

import asyncio
import errno
import socket
import ssl
from collections import Counter
from collections.abc import Callable
from email.utils import formatdate
from typing import TYPE_CHECKING
from weakref import WeakValueDictionary

from uvicorn.config import Config
from uvicorn.server import ServerState

from webhook.server.app import ASGI
from webhook.server.connection import Connection
from webhook.server.errors import ErrorKind

if TYPE_CHECKING:
    from webhook.server.run import Server

_ACCEPTED_AT_ONCE = 16
"""The maximum number of new connections until open ones are served again."""

_HANDSHAKES = 8
"""How many TLS handshakes of one address go on before other connections are served again. Each takes 0.5 ms."""

MAX_UNSENT_BYTES = 16 * 1024 * 1024
"""The maximum size of all answers that clients have not read yet."""

_IDLE_SECONDS = 2.0
"""How long a stopping server keeps idle connections, because a request may already be on its way."""


class Listener:
    """A port and its connections.

    limit: the maximum number of connections.
    certificate: returns the TLS context for a new connection, or None if there is no certificate yet. For plain HTTP,
        there is no such function.
    connections: the open ones.
    unserved: those of them that have not sent a complete request, oldest first. At most a quarter of `limit`, because
        ordinary clients send one at once, and each takes up to 50 KiB.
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
        self.config = Config(app, interface="asgi3", ws="none", log_config=None, access_log=False, proxy_headers=False)
        self.config.load()
        self.state = ServerState()
        self.server = server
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
            client.setblocking(False)
            connection = Connection(self, client, address[0])
            self.connections.add(connection)
            self.unserved[connection] = None
            if self._certificate:
                connection.transport.handshake(self._turns.setdefault(address[0], asyncio.Semaphore(_HANDSHAKES)))
            else:
                connection.begin()
        return True

    def secured(self, client: socket.socket) -> ssl.SSLSocket:
        """Return the socket with TLS, before its handshake. Raises OSError."""
        if not (tls := self._certificate and self._certificate()):
            raise ssl.SSLError(0, "no certificate has been loaded yet")
        return tls.wrap_socket(client, server_side=True, do_handshake_on_connect=False)

    def _make_room(self) -> None:
        """Close connections, those that are worth least.

        Many clients that have not sent a complete request are a flood, which ends its own connections. Otherwise, the
        address with the most connections loses those that would expire first.
        """
        self.server.metrics.errors[ErrorKind.OVERLOADED].inc()
        crowd = list(self.unserved)
        if len(crowd) <= len(self.connections) // 10:
            crowd = sorted(self.connections, key=lambda one: one.expires)
        [(address, _)] = Counter(one.address for one in crowd).most_common(1) or [("", 0)]
        most = 1 + len(crowd) // 100  # several at once, because a flood goes on
        for connection in [one for one in crowd if one.address == address][:most]:
            self.lost(connection)
            connection.transport.abort()

    def answered(self, connection: Connection) -> None:
        """Note an answer. If too much waits to be read, the address with the most loses its answers."""
        self.unserved.pop(connection, None)
        if not connection.transport.unsent:
            return
        unsent = Counter[str]()
        for one in self.connections:
            unsent[one.address] += len(one.transport.unsent)
        if unsent.total() > MAX_UNSENT_BYTES:
            [(address, _)] = unsent.most_common(1)
            for one in [one for one in self.connections if one.address == address and one.transport.unsent]:
                self.failed(ErrorKind.OVERLOADED, one, "too many answers wait to be read")
                one.transport.abort()

    def lost(self, connection: Connection) -> None:
        """Forget a connection that is closed."""
        self.connections.discard(connection)
        self.unserved.pop(connection, None)

    def failed(self, kind: ErrorKind, connection: Connection, reason: str) -> None:
        """Count and log a connection that failed."""
        self.server.metrics.errors[kind].inc()
        message = f"connection failed during its {connection.phase}: {reason}"
        self.server.log("warning", message, client=connection.address)
