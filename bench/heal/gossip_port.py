"""Accept the controller's idle connections to the gossip ports of thousands of pods, and keep them open."""

from __future__ import annotations

import contextlib
import resource
import selectors
import socket
import threading
from typing import Self

_STOP_SECONDS = 0.2


class GossipPort:
    """One listener on every loopback address. It notes the addresses that get a message, and reads none."""

    def __init__(self) -> None:
        _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        self._listener = socket.socket()
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"lo")
        self._listener.bind(("0.0.0.0", 0))
        self._listener.listen(4096)
        self.port: int = self._listener.getsockname()[1]
        self.recipients: set[str] = set()
        self._connections: dict[int, socket.socket] = {}
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._serve, name="gossip-port", daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        self._thread.join()
        for connection in (self._listener, *self._connections.values()):
            connection.close()

    def _serve(self) -> None:
        with selectors.DefaultSelector() as selector:
            selector.register(self._listener, selectors.EVENT_READ)
            while not self._stopping.is_set():
                for key, _ in selector.select(_STOP_SECONDS):
                    if key.fileobj is self._listener:
                        connection, _address = self._listener.accept()
                        self._connections[connection.fileno()] = connection
                        selector.register(connection, selectors.EVENT_READ)
                    else:
                        selector.unregister(key.fd)
                        with self._connections.pop(key.fd) as connection, contextlib.suppress(ConnectionError):
                            if connection.recv(1):
                                self.recipients.add(connection.getsockname()[0])
