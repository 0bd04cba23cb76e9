"""Send many reviews at once, each on a new connection, as the API server does when a large workload is scaled."""

import contextlib
import resource
import socket
import ssl
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class BurstResult:
    """The result of a burst."""

    failures: list[str]
    """A description of each request that did not get status 200."""
    seconds: float
    """The time until the last response."""


def send_burst(port: int, trust: ssl.SSLContext, requests: Sequence[bytes], *, timeout: float) -> BurstResult:
    """Send each request on its own connection. All connections stay open until the last response has arrived."""
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    start_times: list[float] = []
    barrier = threading.Barrier(len(requests), action=lambda: start_times.append(time.monotonic()))

    def send(request: bytes) -> str | None:
        barrier.wait()
        try:
            plain = socket.create_connection(("127.0.0.1", port), timeout)
            connection = connections.enter_context(trust.wrap_socket(plain, server_hostname="localhost"))
            connection.sendall(request)
            response = connection.recv(100)
        except OSError as error:
            return repr(error)
        return None if response.startswith(b"HTTP/1.1 200 ") else repr(response)

    with contextlib.ExitStack() as connections, ThreadPoolExecutor(len(requests)) as threads:
        failures = [failure for failure in threads.map(send, requests) if failure]
        return BurstResult(failures, time.monotonic() - start_times[0])
