"""Test that a pod that floods either port cannot lock out the API server or the kubelet."""

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.processes.burst import send_burst
from testbed.processes.role import TIMEOUT_SECONDS
from testbed.processes.server import WebhookServer, client_hello, encode_request, exchange_review
from testbed.samples.reviews import encode_json, review
from tests.support.platforms import needs_linux, needs_loopback_addresses

MAX_CONNECTIONS = 40
POD_ADDRESS = "127.0.0.2"
"""The API server of these tests has 127.0.0.1."""


@pytest.fixture
def server(tmp_path: Path) -> Iterator[WebhookServer]:
    with WebhookServer(tmp_path, "--max-connections", str(MAX_CONNECTIONS), "--client-timeout", "300") as running:
        yield running


@pytest.mark.parametrize(("size", "max_connections"), [(1000, 1000), (300, 10)])
@needs_linux("a listen queue of more than 128 connections")
def test_burst_of_new_connections_from_one_address_is_served(tmp_path: Path, size: int, max_connections: int) -> None:
    requests = [encode_request(encode_json(review(uid=f"burst-{number}"))) for number in range(size)]
    with WebhookServer(tmp_path, f"--max-connections={max_connections}", "--client-timeout=300") as server:
        assert send_burst(server.port, server.trust, requests, timeout=300).failures == []
        assert server.reviews_seen() == size


def test_stalled_connections_give_way_to_a_caller_of_the_same_address(tmp_path: Path) -> None:
    """Behind NAT, the API server can share its address with a flood."""
    with WebhookServer(tmp_path, f"--max-connections={MAX_CONNECTIONS}") as server, contextlib.ExitStack() as flood:
        for _ in range(3 * MAX_CONNECTIONS):
            flood.enter_context(server.connect_plain()).sendall(client_hello()[:100])
        assert server.serves_review()
        assert server.errors("overloaded") > 0


@pytest.mark.parametrize("flooded", ["port", "metrics_port"])
@needs_loopback_addresses
def test_clients_that_never_finish_a_request_do_not_lock_out_others(server: WebhookServer, flooded: str) -> None:
    with contextlib.ExitStack() as flood, server.connect() as kept:
        exchange_review(kept)
        # Each kind alone has more connections than either port allows.
        for number, sent in enumerate([b"", b"G", b"GET /livez HTTP/1.1\r\n"] * 120):
            pod = flood.enter_context(server.connect_plain(getattr(server, flooded), source=POD_ADDRESS))
            with contextlib.suppress(ConnectionError):
                pod.sendall(sent)
            if number % 20 == 0:
                exchange_review(kept)
                assert server.serves_review(), "on a new connection"
                assert server.get("/readyz")[0] == 200


@pytest.mark.parametrize(
    "then", [b"", b"POST /mutate", encode_request(b"{", length=5000)], ids=["idle", "head", "body"]
)
@needs_loopback_addresses
def test_established_connections_of_one_address_do_not_displace_others(server: WebhookServer, then: bytes) -> None:
    with contextlib.ExitStack() as flood, server.connect() as kept:
        exchange_review(kept)
        for _ in range(MAX_CONNECTIONS - 1):
            pod = flood.enter_context(server.connect(source=POD_ADDRESS))
            exchange_review(pod)
            pod.sendall(then)
        for _ in range(MAX_CONNECTIONS // 4):
            exchange_review(flood.enter_context(server.connect()))
        assert server.metric("connections") <= MAX_CONNECTIONS + 1, "one more for this request"
        exchange_review(kept)
        assert server.serves_review()


@pytest.mark.parametrize("group", ["secp384r1", "secp521r1", "X448", "ffdhe2048", "ffdhe8192"])
@needs_linux("the command openssl, which is LibreSSL on macOS")
def test_client_cannot_choose_an_expensive_key_exchange(server: WebhookServer, group: str) -> None:
    command = ["openssl", "s_client", "-connect", f"127.0.0.1:{server.port}", "-groups", group]
    client = subprocess.run(command, input="", capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    assert "alert handshake failure" in client.stderr
    server.wait_for_line("connection failed during its handshake: NO_SUITABLE_KEY_SHARE")
