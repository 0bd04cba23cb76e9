"""Send requests at a constant rate, and record which of them succeed."""

import contextlib
import http.client
import itertools
import math
import socket
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from testbed.services.packages import REDIS_PORT

TIMEOUT_SECONDS, BULK_TIMEOUT_SECONDS = 2.0, 30.0
MAX_DURATION_SECONDS = 30 * 60
REDIS_PASSWORD = "a-password-of-the-test"


class ResponseError(Exception):
    """A server responded with an error."""


FAILURES = (OSError, http.client.HTTPException, ResponseError)


@dataclass
class Traffic:
    """The outcome of a client's requests. Times are Unix times, for comparison with logs."""

    began: float = field(default_factory=time.time)
    ended: float = 0.0
    succeeded: dict[int, float] = field(default_factory=dict)
    failed: list[tuple[float, str]] = field(default_factory=list)

    @property
    def sent(self) -> int:
        return len(self.succeeded) + len(self.failed)

    @property
    def longest_gap(self) -> float:
        """Return the longest time without a successful request."""
        return self.longest_gap_since(self.began)

    def longest_gap_since(self, moment: float) -> float:
        return self.longest_gap_between(moment, self.ended)

    def longest_gap_between(self, start: float, end: float) -> float:
        times = sorted([start, *(moment for moment in self.succeeded.values() if start < moment < end), end])
        return max(later - earlier for earlier, later in itertools.pairwise(times))


STARTED: ContextVar[list[Traffic]] = ContextVar("started clients")
"""Each client adds itself to this list of its thread's scenario, for the check in `silence`."""


@contextlib.contextmanager
def client(request: Callable[[int], object], per_second: float, *, serial: bool = False) -> Iterator[Traffic]:
    """Call `request` with increasing numbers during the block. Unless `serial`, a slow request delays no other."""
    traffic, stop = Traffic(), threading.Event()
    STARTED.get([]).append(traffic)

    def send(number: int) -> None:
        sent = time.time()
        try:
            request(number)
        except FAILURES as error:
            traffic.failed.append((sent, repr(error)))
        else:
            traffic.succeeded[number] = time.time()

    def schedule() -> None:
        with ThreadPoolExecutor(math.ceil(2 * per_second * TIMEOUT_SECONDS)) as pool:
            due = time.monotonic()
            for number in range(int(MAX_DURATION_SECONDS * per_second)):
                future = pool.submit(send, number)
                if serial:
                    future.result()
                due = max(due + 1 / per_second, time.monotonic())
                if stop.wait(due - time.monotonic()):
                    break

    thread = threading.Thread(target=schedule, daemon=True)
    thread.start()
    try:
        yield traffic
    finally:
        stop.set()
        traffic.ended = time.time()
        thread.join()


def http_get(address: str, port: int, path: str = "/", token: str = "") -> bytes:
    """Return the body of a response with status 200, over a new connection."""
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout=TIMEOUT_SECONDS)) as connection:
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"} if token else {})
        response = connection.getresponse()
        if response.status != 200:
            raise ResponseError(f"status {response.status}")
        return response.read()


class Redis:
    """A connection to Redis. It opens with the first command, and again after a command has failed."""

    def __init__(self, address: str, timeout: float = TIMEOUT_SECONDS) -> None:
        self._address, self._timeout = address, timeout
        self._stream: Any = None

    def __call__(self, *words: object) -> Any:
        try:
            self._send(words)
            if self._stream.peek(1).startswith(b"-NOAUTH"):
                self._stream.readline()
                self("AUTH", REDIS_PASSWORD)
                return self(*words)
            return self._reply()
        except FAILURES:
            self.close()
            raise

    def pipeline(self, commands: Mapping[int, Sequence[object]]) -> Iterator[int]:
        """Send commands at once, and yield the number of each one that is acknowledged."""
        if self._stream is None:
            self("PING")  # This logs in.
        try:
            self._send(*commands.values())
            for number in commands:
                self._reply()
                yield number
        except FAILURES:
            self.close()
            raise

    def _send(self, *commands: Sequence[object]) -> None:
        if self._stream is None:
            with socket.create_connection((self._address, REDIS_PORT), self._timeout) as connection:
                self._stream = connection.makefile("rwb")
        for words in commands:
            arguments = "".join(f"${len(str(word))}\r\n{word}\r\n" for word in words)
            self._stream.write(f"*{len(words)}\r\n{arguments}".encode())
        self._stream.flush()

    def close(self) -> None:
        if self._stream is not None:
            with contextlib.suppress(OSError):
                self._stream.close()
            self._stream = None

    def _reply(self) -> Any:
        line = self._stream.readline().decode().rstrip()
        match line[:1], line[1:]:
            case "+", text:
                return text
            case ":", number:
                return int(number)
            case "$", length:
                return None if length == "-1" else self._stream.read(int(length) + 2)[:-2].decode()
            case "*", length:
                return [self._reply() for _ in range(int(length))]
            case _:
                raise ResponseError(line or "the connection was closed")


def redis(address: str, *words: object, timeout: float = TIMEOUT_SECONDS) -> Any:
    """Run one command over a new connection."""
    with contextlib.closing(Redis(address, timeout)) as connection:
        return connection(*words)
