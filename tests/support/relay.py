"""Relay TCP connections to a local port, with the option to hold back a part of a request."""

import contextlib
import math
import socket
import threading
from collections.abc import Callable, Iterator

_CHUNK = 16 * 1024


class Relay:
    """A relay that listens on the loopback port `port` until `stop`. It counts bytes, and does not decrypt TLS."""

    def __init__(self, target: int) -> None:
        self._target = target
        self._allowance = math.inf
        self._cut = False
        self._changed = threading.Condition()
        self._sockets: list[socket.socket] = []
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = int(self._listener.getsockname()[1])
        self._threads = [threading.Thread(target=self._accept, name="relay")]
        self._threads[0].start()

    def hold(self, after: int) -> None:
        """Forward `after` more bytes from clients, and then none until `release`."""
        with self._changed:
            self._allowance = after

    def release(self) -> None:
        with self._changed:
            self._allowance = math.inf
            self._changed.notify_all()

    def cut(self) -> None:
        """Close all connections, including new ones, until `mend`."""
        self._cut = True
        _shut_down(*self._sockets)

    def mend(self) -> None:
        self._cut = False

    def stop(self) -> None:
        """Close all connections, and stop listening."""
        self.release()
        _shut_down(self._listener)
        self._threads[0].join()
        _shut_down(*self._sockets)
        for thread in self._threads:
            thread.join()
        for end in (self._listener, *self._sockets):
            end.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):  # accept fails once the relay is stopped
            while True:
                client, _ = self._listener.accept()
                self._sockets.append(client)
                try:
                    server = socket.create_connection(("127.0.0.1", self._target))
                except ConnectionRefusedError:
                    _shut_down(client)
                    continue
                self._sockets.append(server)
                if self._cut:  # checked last, so that `cut` misses no connection
                    _shut_down(client, server)
                    continue
                for source, destination, take in ((client, server, self._take), (server, client, int)):
                    thread = threading.Thread(target=_forward, args=(source, destination, take), name="relay")
                    self._threads.append(thread)
                    thread.start()

    def _take(self, size: int) -> int:
        """Wait until at least one byte may pass, and return how many of `size` may."""
        with self._changed:
            self._changed.wait_for(lambda: self._allowance >= 1)
            taken = int(min(self._allowance, size))
            self._allowance -= taken
            return taken


def _forward(source: socket.socket, destination: socket.socket, take: Callable[[int], int]) -> None:
    with contextlib.suppress(OSError):  # one side has closed, so close the other
        while data := source.recv(_CHUNK):
            while data:
                size = take(len(data))
                destination.sendall(data[:size])
                data = data[size:]
    _shut_down(source, destination)


def _shut_down(*ends: socket.socket) -> None:
    """Shut sockets down. Unlike closing, this wakes the threads that are blocked on them."""
    for end in ends:
        with contextlib.suppress(OSError):  # it has ended already
            end.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def relay(target: int) -> Iterator[Relay]:
    """Yield a relay that is stopped at the end of the block."""
    running = Relay(target)
    try:
        yield running
    finally:
        running.stop()
