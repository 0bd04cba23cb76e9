import socket
from typing import Any
from unittest.mock import Mock

import orjson
import pytest

from tests.common.kube.conftest import SECRET, Connect, assert_api_error
from webhook.common.kube import transport


def event(kind: str, /, **content: Any) -> bytes:
    return orjson.dumps({"type": kind, "object": content}) + b"\n"


@pytest.mark.parametrize("size", [1, 2, 3, 7, 10, 64, 10_000])
def test_watch_has_the_same_events_however_the_stream_is_cut(connect: Connect, size: int) -> None:
    events = [("ADDED", {"ü": "✓"}), ("MODIFIED", {"long": "x" * 500}), ("BOOKMARK", {})]
    stream = b"\n".join(event(kind, **content) for kind, content in events) + b"without an end"
    chunks = [stream[start : start + size] for start in range(0, len(stream), size)]
    client, server = connect(lambda request: request.stream([*chunks, b""]))
    with client.watch("/api/v1/pods", "1") as watch:
        assert list(watch) == events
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
def test_watch_yields_earlier_events_before_it_fails(connect: Connect, line: bytes, status: int, reason: str) -> None:
    client, _ = connect(lambda request: (request.stream([event("ADDED", n=1), line]), request.hang_up()))
    with client.watch("/api/v1/pods", "1") as watch:
        events = iter(watch)
        assert next(events) == ("ADDED", {"n": 1})
        error = assert_api_error(next, events)
    assert (error.status, error.reason) == (status, reason)


def test_watch_notices_a_dead_server(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("webhook.common.kube.client.WATCH_GRACE_SECONDS", 0.5)
    client, _ = connect(lambda request: request.stream([]))
    with client.watch("/api/v1/pods", "1", seconds=0) as watch:
        read = watch._response.connection.sock.getsockopt
        options = (
            getattr(socket, "TCP_KEEPIDLE", None) or socket.TCP_KEEPALIVE,
            socket.TCP_KEEPINTVL,
            socket.TCP_KEEPCNT,
        )
        assert [read(socket.IPPROTO_TCP, option) for option in options] == [15, 5, 3]
        assert read(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
        error = assert_api_error(list, watch)
    watch.stop()  # another thread may be too late
    assert (error.status, error.reason) == (0, "ReadTimeoutError")


def test_watch_waits_for_headers_that_a_proxy_holds_back_until_its_end(connect: Connect, monkeypatch) -> None:
    monkeypatch.setattr("webhook.common.kube.client.transport.send", send := Mock(wraps=transport.send))
    client, _ = connect(lambda request: request.stream([b""]))
    with client.watch("/api/v1/pods", "1", seconds=45) as watch:
        assert list(watch) == []
    assert send.call_args.args[-1] > 45


def test_timeout_of_a_watch_discards_the_idle_connections(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    """Behind a load balancer, each of them would cost another timeout."""
    monkeypatch.setattr("webhook.common.kube.client.WATCH_GRACE_SECONDS", 0.5)
    client, server = connect(lambda request: request.stream([]) if "watch" in request.path else request.send(200, {}))
    with client.watch("/api/v1/pods", "1", seconds=0) as watch:
        client.get("/version")
        assert_api_error(list, watch)
    with client.watch("/api/v1/pods", "1"), client.watch("/api/v1/pods", "1"):
        assert len({request.connection for request in server.requests}) == 4
