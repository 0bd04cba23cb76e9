"""Accept the connections of one port, and enforce their deadlines."""

import asyncio
import errno
import socket
import time

from webhook.common.runtime.http.config import PortConfig
from webhook.common.runtime.http.connection import Connection, SharedState
from webhook.common.runtime.http.slots import Slots
from webhook.common.runtime.http.wsgi import Application

_MAX_ACCEPTS_PER_TURN = 128
"""How many connections are accepted before open ones are served again.

With fewer, a busy server would leave a flood in the kernel's queue, where all addresses wait behind it.
"""

_SWEEP_SECONDS = 0.5

_ACCEPT_PAUSE_SECONDS = 0.05
"""How long the port stops accepting if it is out of file descriptors and has no connection that it can close."""

_STALL_FRACTION = 0.5
"""The fraction of the client timeout after which a silent client loses its slot to a waiting one.

By default that is five seconds, after which the API server has given up anyway.
"""

_STOPPING_IDLE_SECONDS = 2.0
"""How long a stopping port keeps idle connections, because a request may already be on its way."""


class Port:
    """Serves a listening socket in the running event loop."""

    def __init__(self, listener: socket.socket, config: PortConfig) -> None:
        self.address = listener.getsockname()
        self._listener = listener
        self._listening = True
        slots = Slots(config.max_connections, config.client_timeout * _STALL_FRACTION, config.reporter.evicted)
        self._shared = SharedState(config, Application(config, self.address), slots)
        self._loop = asyncio.get_running_loop()
        listener.setblocking(False)
        self._resume_accepting()
        self._next_sweep = self._loop.call_later(_SWEEP_SECONDS, self._sweep)

    @property
    def connections(self) -> int:
        """The number of open connections."""
        return len(self._shared.connections)

    @property
    def requests(self) -> int:
        """The number of requests that are being received or processed, or whose response is being sent."""
        active = ("head", "body", "processing", "response")
        return sum(connection.phase in active for connection in self._shared.connections)

    def _resume_accepting(self) -> None:
        if self._listening:
            self._loop.add_reader(self._listener.fileno(), self._accept)

    def _accept(self) -> bool:
        """Accept some connections. Return whether more may be waiting."""
        for _ in range(_MAX_ACCEPTS_PER_TURN):
            try:
                client, address = self._listener.accept()
            except BlockingIOError, ConnectionAbortedError:
                return False
            except OSError as error:
                if error.errno not in (errno.EMFILE, errno.ENFILE):
                    raise
                if not self._shared.slots.free_descriptor():
                    self._loop.remove_reader(self._listener.fileno())
                    self._loop.call_later(_ACCEPT_PAUSE_SECONDS, self._resume_accepting)
                return False
            Connection(client, address[0], self._shared)
        return True

    def _sweep(self) -> None:
        """Expire the connections whose deadline has passed, and replace those that have stalled."""
        self._next_sweep = self._loop.call_later(_SWEEP_SECONDS, self._sweep)
        now, connections = time.monotonic(), self._shared.connections
        for connection in [candidate for candidate in connections if candidate.deadline <= now]:
            if connection in connections:  # Expiring another connection may have evicted this one.
                connection.expire()
        self._shared.slots.sweep()

    def drain(self) -> None:
        """Close each connection after its next response, so that clients move to another server."""
        self._shared.draining = True

    def stop_listening(self) -> None:
        """Accept the connections in the kernel's backlog, then close the listener. Idle connections are closed soon."""
        self._loop.remove_reader(self._listener.fileno())
        self._listening = False
        while self._accept():
            pass
        self._listener.close()
        idle_deadline = time.monotonic() + _STOPPING_IDLE_SECONDS
        for connection in self._shared.connections:
            if connection.phase in ("handshake", "idle"):
                connection.deadline = min(connection.deadline, idle_deadline)

    def close(self) -> None:
        """Close the port and all of its connections at once."""
        if self._listening:
            self.stop_listening()
        self._next_sweep.cancel()
        for connection in list(self._shared.connections):
            connection.abort()
        self._shared.application.close()
