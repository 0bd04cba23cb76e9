"""Test that connections take little of the server's memory, whatever their clients send or fail to read."""

import contextlib
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.controlplane.client import wait_for
from testbed.processes.server import WebhookServer, encode_request, expect_response, read_response
from testbed.samples.reviews import encode_json, padded_pod, pod, pod_with_large_patch, review
from tests.support.platforms import needs_loopback_addresses, needs_proc
from webhook.common.runtime.http.buffers import MAX_RESERVED_BYTES, SMALL_BODY_BYTES
from webhook.common.runtime.http.parser import MAX_PIPELINED

CONNECTIONS = 100
MAX_KIB_PER_CONNECTION = 100
"""At this size, the 1,000 connections that are allowed by default fit into the container's 256 MiB."""

LARGE = encode_json(review(padded_pod(500_000)))
SENT = {
    "large review": encode_request(LARGE),
    "large response": encode_request(encode_json(review(pod_with_large_patch(500_000)))),
    "refused body": encode_request(LARGE).replace(b"/mutate", b"/nowhere", 1),
    "many headers": encode_request(encode_json(review()), extra="a: b\r\n" * 2500),
}


@pytest.fixture
def server(tmp_path: Path) -> Iterator[WebhookServer]:
    with WebhookServer(tmp_path, "--client-timeout", "300", faulty=True) as running:
        yield running


def anonymous_kib(server: WebhookServer) -> int:
    return int(re.findall(r"RssAnon:\s*(\d+)", Path(f"/proc/{server.worker}/status").read_text())[0])


@pytest.mark.parametrize("what", SENT)
@needs_proc
def test_idle_connection_keeps_nothing_of_its_last_request(server: WebhookServer, what: str) -> None:
    before = anonymous_kib(server)
    with contextlib.ExitStack() as idle:
        for _ in range(CONNECTIONS):
            connection = idle.enter_context(server.connect())
            connection.sendall(SENT[what])
            read_response(connection)
        assert anonymous_kib(server) - before < CONNECTIONS * MAX_KIB_PER_CONNECTION


@needs_loopback_addresses
def test_address_with_the_most_unread_responses_is_disconnected(server: WebhookServer) -> None:
    request = encode_request(encode_json(review(pod_with_large_patch(4_000_000), uid="large")))
    with contextlib.ExitStack() as unread, server.connect_with_small_buffer() as other:
        other.sendall(request)
        for number in range(20):
            wait_for("the response", lambda number=number: server.reviews_seen() > number)
            if server.errors("overloaded"):
                break
            unread.enter_context(server.connect_with_small_buffer(source="127.0.0.2")).sendall(request)
        server.wait_for_line("connection failed during its response: too many responses wait", client="127.0.0.2")
        expect_response(other, "large")


def test_too_many_requests_at_once_are_refused(server: WebhookServer) -> None:
    with server.connect() as connection:
        connection.sendall(b"GET / HTTP/1.1\r\n\r\n" * 500)
        status, _, body = read_response(connection)
    assert status == 400
    assert f"over {MAX_PIPELINED} requests wait" in body.decode()


def test_small_reviews_that_wait_for_the_thread_count_as_large_even_if_their_clients_left(
    server: WebhookServer,
) -> None:
    many = pod() | {"spec": {"containers": [{"name": "app", "args": ["argument"] * 1000}]}}
    request = encode_request(encode_json(review(many, uid="held")))
    for _ in range(MAX_RESERVED_BYTES // SMALL_BODY_BYTES + 1):
        with server.connect() as connection:
            connection.sendall(request)
    server.wait_for_line("there are too many large requests at the same time")
    assert server.serves_review(uid="release")
