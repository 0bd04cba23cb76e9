from __future__ import annotations

import socket
from typing import Any

import orjson
import pytest

from tests.kube.conftest import SECRET, Connect, failure
from webhook.kube.watch import LineSplitter

EVENTS = [b'{"a":1}', '{"ü":"✓"}'.encode(), b"{}", b'{"long":"' + b"x" * 500 + b'"}', b"[]"]


@pytest.mark.parametrize("size", [1, 2, 3, 7, 10, 64, 10_000])
def test_lines_are_the_same_however_the_stream_is_cut(size: int) -> None:
    stream = b"\n\n".join(EVENTS) + b"\nwithout an end"
    lines = LineSplitter()
    chunks = [stream[at : at + size] for at in range(0, len(stream), size)]
    assert [line for chunk in chunks for line in lines.feed(chunk)] == EVENTS


def event(kind: str, /, **content: Any) -> bytes:
    return orjson.dumps({"type": kind, "object": content}) + b"\n"


def test_watch_ends_with_the_answer(connect: Connect) -> None:
    both = event("ADDED", n=1) + event("BOOKMARK", n=2)
    client, server = connect(lambda request: request.stream([both[:10], both[10:60], both[60:], b""]))
    with client.watch("/api/v1/pods", "1") as watch:
        assert list(watch) == [("ADDED", {"n": 1}), ("BOOKMARK", {"n": 2})]
    query = "watch=true&allowWatchBookmarks=true&resourceVersion=1&timeoutSeconds=300"
    assert server.requests[0].path == f"/api/v1/pods?{query}"


@pytest.mark.parametrize(
    ("line", "status", "reason"),
    [
        (b'{"type":"ADDED","obj', 0, "ProtocolError"),
        (f"<html>{SECRET}\n".encode(), 0, "BadEvent"),
        (f'{{"{SECRET}":1}}\n'.encode(), 0, "BadEvent"),
        (f'["{SECRET}"]\n'.encode(), 0, "BadEvent"),
        (event("ERROR", kind="Status", code=410, reason="Expired"), 410, "Expired"),
    ],
)
def test_watch_fails_after_the_events_that_came(connect: Connect, line: bytes, status: int, reason: str) -> None:
    client, _ = connect(lambda request: (request.stream([event("ADDED", n=1), line]), request.hang_up()))
    with client.watch("/api/v1/pods", "1") as watch:
        assert next(watch) == ("ADDED", {"n": 1})
        error = failure(next, watch)
    assert (error.status, error.reason) == (status, reason)


def test_watch_that_is_refused_has_the_reason(connect: Connect) -> None:
    client, _ = connect(lambda request: request.send(410, {"kind": "Status", "reason": "Expired", "message": "old"}))
    assert str(failure(client.watch, "/api/v1/pods", "1")).endswith("410 Expired: old")


def test_watch_notices_a_dead_server(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("webhook.kube.client.WATCH_GRACE_SECONDS", 0.2)
    client, _ = connect(lambda request: request.stream([]))
    with client.watch("/api/v1/pods", "1", seconds=0) as watch:
        read = watch._response.connection.sock.getsockopt
        options = (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT)
        assert [read(socket.IPPROTO_TCP, option) for option in options] == [15, 5, 3]
        assert read(socket.SOL_SOCKET, socket.SO_KEEPALIVE) == 1
        error = failure(next, watch)
        watch.close()
        watch.stop()  # another thread may be too late
    assert (error.status, error.reason) == (0, "ReadTimeoutError")
