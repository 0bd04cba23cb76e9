"""Flood ports with connections that never finish a request, as any pod can."""

import contextlib
import itertools
import multiprocessing
import resource
import socket
import ssl
import time
from collections import deque
from collections.abc import Iterator, Sequence

CONNECTIONS = 1010
"""The number of connections to each port, which is more than `serve` allows by default."""

REPLACED_PER_SECOND = 95
"""How many of these connections are replaced each second."""

_SOURCE_ADDRESS = "127.0.0.2"
"""The address of the flood. All other clients use 127.0.0.1."""


def client_hello(group: str) -> bytes:
    """Return the first message of a TLS handshake that offers one group for the key exchange."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.set_ecdh_curve(group)
    client = context.wrap_bio(incoming, outgoing, server_hostname="localhost")
    with contextlib.suppress(ssl.SSLWantReadError):
        client.do_handshake()
    return outgoing.read()


@contextlib.contextmanager
def flooded(ports: Sequence[int]) -> Iterator[None]:
    """Flood each port from a separate process."""
    floods = [multiprocessing.Process(target=_flood, args=(port,), daemon=True) for port in ports]
    for flood in floods:
        flood.start()
    try:
        yield
    finally:
        for flood in floods:
            flood.kill()
            flood.join()


def _flood(port: int) -> None:
    """Send nothing, a byte, half a head, or the beginning of a TLS handshake, in turn, until this process is killed."""
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    hello = client_hello("prime256v1")
    payloads = (b"", b"G", b"GET /livez HTTP/1.1\r\nHost: x", hello, hello[:100], client_hello("ffdhe8192"))
    connections: deque[socket.socket] = deque()
    start = time.monotonic()
    for number in itertools.count():
        if number > CONNECTIONS:
            time.sleep(max(0.0, start + (number - CONNECTIONS) / REPLACED_PER_SECOND - time.monotonic()))
            connections.popleft().close()
        elif number == CONNECTIONS:
            start = time.monotonic()
        client = socket.socket()
        with contextlib.suppress(OSError):  # The server may have closed it, or be too busy to accept it.
            client.settimeout(30)
            client.bind((_SOURCE_ADDRESS, 0))
            client.connect(("127.0.0.1", port))
            client.sendall(payloads[number % len(payloads)])
        connections.append(client)
