"""Test clients that send slowly, send nothing, or do not read. Others are served meanwhile, and each one times out."""

import contextlib
import json
import socket
import ssl
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.controlplane.client import wait_for
from testbed.processes.faulty_serve import SKIPPED_SECONDS
from testbed.processes.server import (
    WebhookServer,
    client_hello,
    encode_request,
    exchange_review,
    expect_response,
    read_response,
)
from testbed.samples.reviews import encode_json, padded_pod, pod_with_large_patch, review
from webhook.admission.server.app import MAX_BODY_BYTES
from webhook.common.runtime.http.buffers import MAX_RESERVED_BYTES

SLOW_CLIENTS = 40
"""More than the number of threads that the server has."""


@pytest.fixture(scope="module")
def lenient(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WebhookServer]:
    """Run a server whose timeout is longer than any test."""
    with WebhookServer(tmp_path_factory.mktemp("lenient"), "--client-timeout", "300", "--threads", "1") as running:
        yield running


@pytest.fixture(scope="module")
def expiring(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WebhookServer]:
    """Run a server whose clients time out only when a test calls `expire_clients`."""
    flags = (f"--client-timeout={SKIPPED_SECONDS}", f"--keep-alive={10 * SKIPPED_SECONDS}")
    with WebhookServer(tmp_path_factory.mktemp("expiring"), *flags, faulty=True) as running:
        yield running


def expire_clients(server: WebhookServer) -> None:
    """Let the client timeout of every open connection pass."""
    assert server.serves_review(uid="expire")


SENT = {
    "idle": b"",
    "half a head": b"POST /mutate HTTP/1.1\r\nHost: local",
    "half a body": encode_request(encode_json(review())[:500], length=5000),
    "half a large body": encode_request(encode_json(review())[:500], length=100 * 1024),
}
"""What clients send after their handshake."""
BEFORE_TLS = {"silent": 0, "half a handshake": 100}
"""How many bytes of their handshake clients send."""


def slow_client(server: WebhookServer, phase: str) -> socket.socket:
    connection = server.connect() if phase in SENT else server.connect_plain()
    if sent := SENT[phase] if phase in SENT else client_hello()[: BEFORE_TLS[phase]]:
        connection.sendall(sent)
    return connection


@pytest.mark.parametrize("phase", [*BEFORE_TLS, *SENT])
def test_slow_clients_do_not_block_others(lenient: WebhookServer, phase: str) -> None:
    with contextlib.ExitStack() as stack:
        for _ in range(SLOW_CLIENTS):
            stack.enter_context(slow_client(lenient, phase))
        assert lenient.post(encode_json(review(uid="small")))[1]["response"]["uid"] == "small"
        assert lenient.post(encode_json(review(padded_pod())))[0] == 200, "a large one, which goes through the threads"
        assert lenient.get("/livez")[0] == 200
        assert lenient.metric("connections") > SLOW_CLIENTS


def test_review_that_arrives_byte_by_byte_succeeds(lenient: WebhookServer) -> None:
    with lenient.connect() as connection:
        for byte in encode_request(encode_json(review(uid="dripping"))):
            connection.sendall(bytes([byte]))
        expect_response(connection, "dripping")


@pytest.mark.parametrize("phase", BEFORE_TLS)
def test_handshake_that_takes_too_long_is_ended_and_counted(expiring: WebhookServer, phase: str) -> None:
    with expiring.expect_errors("timeout"), slow_client(expiring, phase) as connection:
        expire_clients(expiring)  # This review is accepted after the slow client, so that one has its deadline.
        while connection.recv(10_000):
            pass  # Skip the server's part of the handshake, until it closes the connection.
    expiring.wait_for_line("connection failed during its handshake: the client is too slow")


@pytest.mark.parametrize("phase", [phase for phase in SENT if phase != "idle"])
def test_request_that_takes_too_long_gets_408(expiring: WebhookServer, phase: str) -> None:
    with expiring.expect_errors("timeout"), slow_client(expiring, phase) as connection:
        wait_for("the request to begin", lambda: expiring.metric("in_flight_requests") == 1)
        expire_clients(expiring)
        status, headers, body = read_response(connection)
    assert (status, headers["connection"]) == (408, "close")
    assert f"{SKIPPED_SECONDS} s" in json.loads(body)["message"]


def test_stalled_client_times_out_by_the_real_clock(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--client-timeout=0.2") as server, slow_client(server, "half a handshake") as client:
        with contextlib.suppress(ConnectionResetError):
            assert client.recv(1) == b""
        server.wait_for_line("connection failed during its handshake: the client is too slow")


def test_idle_connection_outlives_the_time_a_request_may_take(expiring: WebhookServer) -> None:
    with expiring.connect() as connection, slow_client(expiring, "half a head") as slower:
        wait_for("the request to begin", lambda: expiring.metric("in_flight_requests") == 1)
        expire_clients(expiring)
        assert read_response(slower)[0] == 408, "the time for a request is over"
        exchange_review(connection)


def test_idle_connection_is_closed_when_its_time_is_over(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--keep-alive", "1") as server, server.connect() as connection:
        exchange_review(connection)
        assert connection.recv(1) == b""
        server.wait_for_line(
            "--keep-alive is 1, but the API server reuses connections that were idle for up to 90 seconds"
        )


def test_client_that_does_not_read_times_out_and_blocks_no_others(expiring: WebhookServer) -> None:
    before = expiring.errors("timeout")
    with expiring.connect_with_small_buffer() as connection:
        connection.sendall(encode_request(encode_json(review(pod_with_large_patch(6_000_000), uid="unread"))))
        expiring.wait_for_line("review", uid="unread")
        assert connection.recv(1), "the response has begun"
        assert expiring.serves_review()
        expire_clients(expiring)
        expiring.wait_for_line("connection failed during its response: the client is too slow")
    assert expiring.errors("timeout") == before + 1


def test_response_larger_than_the_socket_buffer_arrives_completely(lenient: WebhookServer) -> None:
    before = lenient.metric("reviews_total", reason="Injected")
    with lenient.connect_with_small_buffer() as connection:
        connection.sendall(encode_request(encode_json(review(pod_with_large_patch(2_000_000), uid="large"))))
        wait_for("the response", lambda: lenient.metric("reviews_total", reason="Injected") > before)
        status, _, body = read_response(connection)
    assert status == 200
    assert len(body) > 2_000_000
    assert json.loads(body)["response"]["uid"] == "large"


def test_longest_idle_connection_makes_room_for_a_new_one(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--max-connections", "10") as server, contextlib.ExitStack() as stack:
        idle: list[socket.socket] = []
        for _ in range(10):
            idle.append(stack.enter_context(server.connect()))
            exchange_review(idle[-1])
        assert server.serves_review()
        assert idle[0].recv(1) == b"", "the first has been idle longest"
        exchange_review(idle[-1])
        assert server.errors("overloaded") >= 1


def test_server_keeps_serving_without_free_file_descriptors(tmp_path: Path) -> None:
    command = ("sh", "-c", 'ulimit -n 40; exec "$0" -m webhook "$@"', sys.executable)
    with WebhookServer(tmp_path, program=command) as server, contextlib.ExitStack() as flood:
        for _ in range(100):
            flood.enter_context(server.connect_plain())
        for number in range(5):
            assert server.post(encode_json(review(uid=f"r{number}")))[1]["response"]["uid"] == f"r{number}"


def test_large_bodies_together_are_bounded_and_slow_ones_give_way(lenient: WebhookServer) -> None:
    before = lenient.errors("overloaded")
    with contextlib.ExitStack() as stack:
        slow = []
        for length in (MAX_BODY_BYTES, MAX_BODY_BYTES, MAX_BODY_BYTES, MAX_RESERVED_BYTES - 3 * MAX_BODY_BYTES):
            slow.append(stack.enter_context(lenient.connect()))
            slow[-1].sendall(encode_request(b"{", length=length))
            wait_for("it to arrive", lambda: lenient.metric("in_flight_requests") == len(slow))
        assert lenient.serves_review(), "small ones do not count"
        assert lenient.errors("overloaded") == before
        assert lenient.post(encode_json(review(padded_pod())))[0] == 200
        assert read_response(slow[0])[0] == 503
        assert lenient.errors("overloaded") == before + 1


def test_http_on_the_tls_port_is_counted_as_a_failed_handshake(server: WebhookServer) -> None:
    with server.expect_errors("tls"), server.connect_plain() as connection:
        connection.sendall(b"GET / HTTP/1.1\r\n\r\n")
        server.wait_for_line("connection failed during its handshake: HTTP_REQUEST")


def test_client_that_does_not_trust_the_certificate_is_counted_and_logged(server: WebhookServer) -> None:
    before = server.errors("tls")
    with pytest.raises(ssl.SSLCertVerificationError), server.connect_plain() as connection:
        ssl.create_default_context().wrap_socket(connection, server_hostname="localhost")
    server.wait_for_line("connection failed during its handshake: TLSV1_ALERT_UNKNOWN_CA")
    assert server.errors("tls") == before + 1


def test_port_checks_that_only_connect_are_neither_logged_nor_counted(server: WebhookServer) -> None:
    before = server.lines(), server.errors("tls"), server.errors("timeout")
    for _ in range(5):
        server.connect_plain().close()
    wait_for("the checks to be over", lambda: server.metric("connections") <= 1)
    assert before == (server.lines(), server.errors("tls"), server.errors("timeout"))


def test_tls_below_1_2_is_refused(server: WebhookServer) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(server.files.ca)
    context.set_ciphers("ALL:@SECLEVEL=0")
    with pytest.warns(DeprecationWarning, match="TLSv1_1 is deprecated"):
        context.maximum_version = ssl.TLSVersion.TLSv1_1
    with pytest.raises(ssl.SSLError), server.connect_plain() as connection:
        context.wrap_socket(connection, server_hostname="localhost")
