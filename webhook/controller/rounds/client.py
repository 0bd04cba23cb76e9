"""Implement the controller's client for Supervisors over the network.

A pod can respond with anything, as slowly as it likes, so size and time are limited. That is why this module has its
own HTTP client: libraries limit the time of each read, and not that of the whole response.
"""

import contextlib
import re
import socket
import ssl
import threading
import time
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from functools import partial
from urllib.parse import quote

from webhook.controller.rounds.limiter import NamespaceLimiter
from webhook.controller.rounds.tcp import open_connection, refuses
from webhook.controller.rounds.zmtp import push
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.large_response import (
    TooLargeError,
    decode_census_identity,
    decode_census_leader,
    decode_state,
    decode_whole,
)
from webhook.rings.gossip.reported import (
    NO_FOCUS,
    Focus,
    Position,
    ReportedState,
    SupervisorIdentity,
    parse_identity,
    parse_position,
)
from webhook.rings.gossip.rumors import Rumor, endpoint, frame
from webhook.rings.observation.client import ProbeError

CONNECT_SECONDS = 1.0
RESPONSE_SECONDS = 3.0
PING_SECONDS = 1.0
MAX_RESPONSE_BYTES = 4 * 1024 * 1024
"""This limits a response that is decoded whole."""

MAX_OLD_RING_BYTES = 32 * 1024 * 1024
"""This limits the responses that list former members. Each takes up to 1.4 KB (testbed/supervisor.md#age)."""

_MAX_HUGE_RESPONSES = 2
"""This many responses above MAX_RESPONSE_BYTES are in memory at a time, and only one for each namespace."""

_MAX_LARGE_RESPONSES = 8
"""This many responses of more than one chunk are in memory at a time, because each may take MAX_RESPONSE_BYTES."""

_MAX_LARGE_RESPONSES_PER_NAMESPACE = 2
"""Pods that never finish a large response must not block the Supervisors of other namespaces."""

_CHUNK_BYTES = 64 * 1024

_MAX_HEAD_BYTES = 16 * 1024
_CONTENT_LENGTH = re.compile(rb"\r\ncontent-length: *([0-9]{1,20})\r\n", re.IGNORECASE)

_HEALTH_STATUSES = (b"200", b"500", b"503")
"""The gateway sends the output of a health check with each of these."""


@dataclass(frozen=True, slots=True)
class _Query[T]:
    """A GET request, and how its response is decoded."""

    path: str
    decode: Callable[[bytearray], T]
    max_bytes: int
    statuses: Collection[bytes] = (b"200",)


class HttpGossipClient:
    """Implements `SupervisorClient` over the network.

    `key_of` returns a pod's ring key, or None if it is unknown. `on_probe` receives the result of each probe.
    `tokens_of` returns the tokens that may be sent to a pod's gateway, in the order in which to try them.
    """

    def __init__(
        self,
        key_of: Callable[[RingPod], bytes | None],
        on_probe: Callable[[object], None] = lambda _: None,
        tokens_of: Callable[[RingPod], Sequence[str]] = lambda _: (),
    ) -> None:
        self._key_of = key_of
        self._on_probe = on_probe
        self._tokens_of = tokens_of
        self._slots = (
            (
                _CHUNK_BYTES,
                NamespaceLimiter(_MAX_LARGE_RESPONSES_PER_NAMESPACE),
                threading.BoundedSemaphore(_MAX_LARGE_RESPONSES),
            ),
            (MAX_RESPONSE_BYTES, NamespaceLimiter(1), threading.BoundedSemaphore(_MAX_HUGE_RESPONSES)),
        )
        self._decoding = threading.Lock()  # A decoded response takes ten times as much memory.
        # The gateway's certificate is for the clients of the service, and has names that the controller does not know.
        self._tls = ssl._create_unverified_context()  # noqa: S323, SLF001

    def identify(self, pod: RingPod) -> SupervisorIdentity | ProbeError:
        services = _Query("/services", partial(decode_whole, parse=parse_identity), MAX_RESPONSE_BYTES)
        census = _Query("/census", decode_census_identity, MAX_OLD_RING_BYTES)
        response = self._query(pod, services)
        if response is None:
            response = self._query(pod, census)
        self._on_probe(response or ProbeError.INVALID_RESPONSE)
        return response or ProbeError.INVALID_RESPONSE

    def fetch_state(self, pod: RingPod, focus: Focus = NO_FOCUS) -> ReportedState | ProbeError:
        response = self._query(pod, _Query("/butterfly", partial(decode_state, focus=focus), MAX_OLD_RING_BYTES))
        self._on_probe(response)
        return response

    def fetch_census_leader(self, pod: RingPod, group: str) -> str | ProbeError:
        response = self._query(pod, _Query("/census", partial(decode_census_leader, group=group), MAX_OLD_RING_BYTES))
        self._on_probe(response)
        return response

    def fetch_position(self, pod: RingPod, group: str) -> Position | ProbeError | None:
        path = f"/services/{'/'.join(quote(part, safe='') for part in re.split('[.@]', group))}/health"
        decode = partial(decode_whole, parse=parse_position)
        response = self._query(pod, _Query(path, decode, MAX_RESPONSE_BYTES, _HEALTH_STATUSES))
        self._on_probe(response)
        return response

    def refuses_ports(self, pod: RingPod, ports: Collection[int]) -> bool:
        return all(refuses(pod.address.partition(":")[0], port, CONNECT_SECONDS) for port in ports)

    def ping_redis(self, pod: RingPod, port: int) -> ProbeError | None:
        try:
            connection = open_connection(pod.address.partition(":")[0], port, CONNECT_SECONDS)
        except OSError:
            return ProbeError.UNREACHABLE
        with connection, contextlib.suppress(ConnectionError):
            try:
                connection.settimeout(PING_SECONDS)
                connection.sendall(b"PING\r\n")
                connection.recv(_CHUNK_BYTES)
            except TimeoutError:
                return ProbeError.SLOW
        return None

    def key_of(self, pod: RingPod) -> bytes | None:
        return self._key_of(pod)

    def can_send(self, pod: RingPod) -> bool:
        return not pod.key.present or self.key_of(pod) is not None

    def send(self, pod: RingPod, *rumors: Rumor) -> ProbeError | None:
        key = self.key_of(pod)
        if pod.key.present and key is None:
            return ProbeError.KEY
        try:
            push(endpoint(pod.address), *(frame(rumor, key) for rumor in rumors), timeout=CONNECT_SECONDS)
        except OSError:
            return ProbeError.UNREACHABLE
        return None

    def _query[T](self, pod: RingPod, query: _Query[T]) -> T | ProbeError:
        """Return the parsed response to a GET request, or the reason why there is none."""
        for token in self._tokens_of(pod) or ("",):
            if (response := self._query_with(token, pod, query)) is not ProbeError.TOKEN:
                return response
        return ProbeError.TOKEN

    def _query_with[T](self, token: str, pod: RingPod, query: _Query[T]) -> T | ProbeError:
        try:
            with contextlib.ExitStack() as held:
                connection = open_connection(pod.address.partition(":")[0], pod.gateway.port, CONNECT_SECONDS)
                try:
                    received = self._get(connection, pod, query, token, held)
                except TimeoutError:
                    return ProbeError.SLOW
                head, separator, _ = bytes(received[:_MAX_HEAD_BYTES]).partition(b"\r\n\r\n")
                status = head.split(b" ", 2)[1:2]
                if status and status[0] in query.statuses:
                    del received[: len(head) + len(separator)]
                    if len(received) > _CHUNK_BYTES:
                        held.enter_context(self._decoding)
                    return query.decode(received)
        except TooLargeError:
            return ProbeError.TOO_LARGE
        except ConnectionRefusedError:
            return ProbeError.CLOSED
        # After an SSLError, the gateway may require a client certificate. The other errors mean it is no Supervisor.
        except ssl.SSLError, ValueError, RecursionError:
            return ProbeError.INVALID_RESPONSE
        except OSError:
            return ProbeError.UNREACHABLE
        return ProbeError.TOKEN if status == [b"401"] else ProbeError.INVALID_RESPONSE

    def _get[T](
        self, connection: socket.socket, pod: RingPod, query: _Query[T], token: str, held: contextlib.ExitStack
    ) -> bytearray:
        """Return the head and the body of a response, and close the connection. Raise OSError or TooLargeError.

        A large response adds its semaphores to `held`, so that they are held until it is decoded. The request uses
        HTTP/1.0, so the response ends with the connection.
        """
        address = pod.address.partition(":")[0]
        received = bytearray()
        with contextlib.ExitStack() as stack:
            stack.enter_context(connection)
            deadline = time.monotonic() + RESPONSE_SECONDS
            if pod.gateway.tls:
                connection = stack.enter_context(self._tls.wrap_socket(connection))
            authorization = f"Authorization: Bearer {token}\r\n" if token else ""
            connection.sendall(f"GET {query.path} HTTP/1.0\r\nHost: {address}\r\n{authorization}\r\n".encode())
            slots = list(self._slots)
            while chunk := connection.recv(_CHUNK_BYTES):
                announced = 0 if received else _content_length(chunk)
                received += chunk
                if max(announced, len(received)) > query.max_bytes:
                    raise TooLargeError
                if slots and len(received) > slots[0][0]:
                    (_, by_namespace, shared), waiting_since = slots.pop(0), time.monotonic()
                    held.enter_context(by_namespace.semaphore(pod.namespace))
                    held.enter_context(shared)
                    deadline += time.monotonic() - waiting_since
                remaining = deadline - time.monotonic()
                if remaining <= 0:
                    raise TimeoutError
                connection.settimeout(remaining)
        return received


def _content_length(beginning: bytes) -> int:
    """Return the length that a response announces, or 0 if it announces none."""
    header = _CONTENT_LENGTH.search(beginning.partition(b"\r\n\r\n")[0] + b"\r\n")
    return int(header[1]) if header else 0
