"""Test how the TLS port speaks HTTP to the API server and to other clients."""

import contextlib
import json
import re
from pathlib import Path

import pytest

from testbed.processes.server import WebhookServer, encode_request, exchange_review, expect_response, read_response
from testbed.samples.reviews import encode_json, review
from webhook.admission.server.app import MAX_BODY_BYTES


def test_pipelined_requests_get_their_responses_in_order(server: WebhookServer) -> None:
    uids = [f"p{number}" for number in range(20)]
    last = encode_request(encode_json(review(uid="last")), extra="Connection: close\r\n")
    with server.connect() as connection, connection.makefile(encoding="utf-8") as responses:
        connection.sendall(b"".join(encode_request(encode_json(review(uid=uid))) for uid in uids) + last)
        assert re.findall(r'"uid":"(\w+)"', responses.read()) == [*uids, "last"]


def test_response_without_a_body_is_sent(server: WebhookServer) -> None:
    with contextlib.closing(server.client()) as client:
        client.request("HEAD", "/mutate")
        assert client.getresponse().status == 405


def test_refused_body_is_not_taken_for_the_next_request(server: WebhookServer) -> None:
    smuggled = encode_request(encode_json(review(uid="smuggled")))
    with contextlib.closing(server.client()) as client:
        for path, content_type, status in (
            ("/mutate", "text/plain", 415),
            ("/nowhere", "application/json", 404),
            ("/mutate", "application/json", 400),
        ):
            client.request("POST", path, smuggled, {"Content-Type": content_type})
            response = client.getresponse()
            response.read()
            assert response.status == status
            client.request("POST", "/mutate", encode_json(review(uid="next")), {"Content-Type": "application/json"})
            assert json.loads(client.getresponse().read())["response"]["uid"] == "next"
    assert not [line for line in server.lines() if line.get("uid") == "smuggled"]


POST = b"POST /mutate HTTP/1.1\r\n"
CHUNKED = POST + b"Host: x\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"

REFUSED = [
    (encode_request(b"{", length=MAX_BODY_BYTES + 1), 413, "too_large"),
    (CHUNKED, 411, "length"),
    (b"NONSENSE\r\n\r\n", 400, "bad_request"),
    (b"POST /mutate HTTP/9.9\r\n\r\n", 400, "bad_request"),
    (b"POST http:// HTTP/1.1\r\n\r\n", 400, "bad_request"),
    (POST + b"Content-Length: x\r\n\r\n", 400, "bad_request"),
    (POST + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\n", 400, "bad_request"),
    (POST + b"bad header\r\n\r\n", 400, "bad_request"),
    (POST + b"".join(b"a%d: %s\r\n" % (n, b"b" * 8000) for n in range(3)) + b"\r\n", 431, "bad_request"),
    (POST + b"".join(b"a%d: b\r\n" % n for n in range(200)), 431, "bad_request"),
    (POST + b"endless: " + b"b" * 100_000, 431, "bad_request"),
]


@pytest.mark.parametrize(("sent", "code", "kind"), REFUSED, ids=[row[2] for row in REFUSED])
def test_invalid_http_gets_a_status_and_is_counted_without_a_traceback(
    server: WebhookServer, sent: bytes, code: int, kind: str
) -> None:
    with server.expect_errors(kind), server.connect() as connection:
        connection.sendall(sent)
        status, headers, body = read_response(connection)
    assert (status, json.loads(body)["code"], headers["connection"]) == (code, code, "close")
    assert not [line for line in server.lines() if "exception" in line or "Traceback" in line["message"]]


def test_client_that_sends_an_oversized_body_nevertheless_gets_413(server: WebhookServer) -> None:
    with contextlib.closing(server.client()) as client:
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            client.request("POST", "/mutate", b" " * (MAX_BODY_BYTES + 1), {"Content-Type": "application/json"})
        assert client.getresponse().status == 413


def test_body_just_under_the_cap_is_read(server: WebhookServer) -> None:
    body = encode_json(review())
    assert server.post(body + b" " * (MAX_BODY_BYTES - len(body)))[0] == 200


def test_body_that_ends_early_is_refused_and_counted(server: WebhookServer) -> None:
    with server.expect_errors("truncated"), server.expect_errors("internal", 0):
        with server.connect() as connection:
            connection.sendall(encode_request(b'{"kind":', length=5000))
        server.wait_for_line("the body ended after 8 bytes")


def test_client_that_expects_100_continue_gets_it_once(server: WebhookServer) -> None:
    body = encode_json(review(uid="expecting"))
    with server.connect() as connection:
        connection.sendall(encode_request(b"", length=len(body), extra="Expect: 100-continue\r\n"))
        assert connection.recv(1000) == b"HTTP/1.1 100 Continue\r\n\r\n"
        connection.sendall(body)
        raw = connection.recv(100_000)
    assert raw.startswith(b"HTTP/1.1 200 OK\r\n")


def test_http_1_0_client_is_served_and_disconnected(server: WebhookServer) -> None:
    with server.connect() as connection:
        connection.sendall(encode_request(encode_json(review(uid="old"))).replace(b"HTTP/1.1", b"HTTP/1.0"))
        assert (expect_response(connection, "old"), connection.recv(1)) == ("close", b"")


@pytest.mark.parametrize("padding", [0, 70_000], ids=["in the main loop", "in a thread"])
def test_review_that_waits_for_its_namespace_does_not_block_others(tmp_path: Path, padding: int) -> None:
    with WebhookServer(tmp_path, faulty=True) as server, server.connect() as waiting:
        waiting.sendall(encode_request(encode_json(review(uid="wait-1")) + b" " * padding))
        with server.connect() as closed:
            closed.sendall(encode_request(encode_json(review(uid="wait-2")) + b" " * padding))
            assert server.serves_review(uid="a")
        assert server.serves_review(uid="b")
        assert [line["uid"] for line in server.lines() if line["message"] == "review"] == ["a", "b"]
        assert server.serves_review(uid="free-1")
        assert expect_response(waiting, "wait-1") == exchange_review(waiting) == ""
        server.wait_for_line("review", uid="wait-2")
        assert server.serves_review()
        assert [line for line in server.lines() if "exception" in line] == []
