"""Any pod can connect to both ports. What it does there must not keep out the API server or the kubelet."""

from __future__ import annotations

import contextlib
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.reviews import encoded, review
from tests.support.server import WebhookServer, read_response, request_bytes

MOST = 40
POD = "127.0.0.2"
"""The API server of these tests has 127.0.0.1."""


@pytest.fixture
def server(tmp_path: Path) -> Iterator[WebhookServer]:
    with WebhookServer(tmp_path, "--max-connections", str(MOST), "--client-timeout", "300") as running:
        yield running


def connect(port: int) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), timeout=20, source_address=(POD, 0))


def ask(connection: socket.socket) -> int:
    connection.sendall(request_bytes(encoded(review())))
    return read_response(connection)[0]


@pytest.mark.parametrize("flooded", ["port", "metrics_port"])
def test_clients_that_never_finish_a_request_keep_nobody_out(server: WebhookServer, flooded: str) -> None:
    with contextlib.ExitStack() as flood, server.connect() as kept:
        assert ask(kept) == 200
        # Of each kind, more than either port has room for.
        for number, sent in enumerate([b"", b"G", b"GET /livez HTTP/1.1\r\n"] * 120):
            pod = flood.enter_context(connect(getattr(server, flooded)))
            with contextlib.suppress(ConnectionError):
                pod.sendall(sent)
            if number % 20 == 0:
                assert ask(kept) == 200
                assert server.post(encoded(review()))[0] == 200, "on a new connection"
                assert server.get("/readyz")[0] == 200


def test_answered_connections_of_one_address_do_not_take_the_place_of_others(server: WebhookServer) -> None:
    assert server.trust is not None
    with contextlib.ExitStack() as flood, server.connect() as kept:
        assert ask(kept) == 200
        for _ in range(3 * MOST):
            pod = flood.enter_context(server.trust.wrap_socket(connect(server.port), server_hostname="localhost"))
            assert ask(pod) == 200
        assert ask(kept) == 200
        assert server.post(encoded(review()))[0] == 200
