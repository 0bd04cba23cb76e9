"""Test the HTTP server with a plain WSGI application. tests/admission/server tests floods and slow clients."""

import asyncio
import contextlib
import gc
import http.client
import socket
import ssl
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from pathlib import Path
from unittest.mock import Mock
from wsgiref.validate import validator

import pytest

from testbed.controlplane.client import wait_for
from testbed.installation.tls import CertificateFiles
from testbed.processes.role import TIMEOUT_SECONDS
from testbed.processes.server import client_hello, read_response
from tests.support.platforms import needs_loopback_addresses
from webhook.common.runtime.http import deferral, slots
from webhook.common.runtime.http.background import BackgroundServer
from webhook.common.runtime.http.buffers import MAX_RESERVED_BYTES, RequestBuffers
from webhook.common.runtime.http.config import PortConfig
from webhook.common.runtime.http.errors import ErrorReporter, Failure, HttpError
from webhook.common.runtime.http.stream import Stream

GET = b"GET / HTTP/1.1\r\n\r\n"
TEXT = [("Content-Type", "text/plain")]


def hello(environ, start_response):
    start_response("200 OK", TEXT)
    return [b"hello"]


@contextlib.contextmanager
def serving(app=hello, **config) -> Iterator[tuple[str, int]]:
    server = BackgroundServer("127.0.0.1:0", "--listen", PortConfig(app, **{"client_timeout": 300, **config}))
    server.start()
    try:
        yield "127.0.0.1", int(server.address.rpartition(":")[2])
    finally:
        server.stop()


def connect(address: tuple[str, int], source: str = "127.0.0.1") -> socket.socket:
    return socket.create_connection(address, TIMEOUT_SECONDS, (source, 0))


def is_closed(connection: socket.socket) -> bool:
    with contextlib.suppress(ConnectionResetError):
        return connection.recv(1) == b""
    return True


@pytest.fixture
def tls(tmp_path: Path) -> tuple[ssl.SSLContext, ssl.SSLContext]:
    """Return the contexts of a server and of a client that trusts it."""
    files = CertificateFiles(tmp_path)
    files.issue()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(files.certificate, files.key)
    return context, files.client()


def test_server_satisfies_the_wsgi_validator() -> None:
    def echo(environ, start_response):
        body = environ["wsgi.input"].read(int(environ["CONTENT_LENGTH"]))
        start_response("200 OK", TEXT)(b"written ")
        return [f"{environ['PATH_INFO']} {environ['QUERY_STRING']} {environ['HTTP_X_A']} ".encode(), body]

    with serving(validator(echo)) as address, contextlib.closing(http.client.HTTPConnection(*address)) as client:
        client.request("POST", "/a%20b?c=%20", b"body", {"X-A": "1", "x-a": "2", "X_A": "forged"})
        assert client.getresponse().read() == b"written /a b c=%20 1,2 body"


def test_deferred_request_continues_in_a_thread_after_its_future() -> None:
    future, threads = Future(), []

    def app(environ, start_response):
        threads.append(threading.current_thread().name)
        deferral.wait_for(environ, future)
        deferral.require_thread(environ)
        start_response("200 OK", TEXT)
        return [environ["wsgi.input"].read()]

    with serving(app) as address, connect(address) as client:
        client.sendall(b"POST / HTTP/1.1\r\nContent-Length: 4\r\n\r\nbody")
        wait_for("the first call", lambda: threads)
        future.set_exception(RuntimeError("the application decides what a failure means"))
        assert read_response(client)[2] == b"body"
    assert (threads[0], threads[-1]) == ("listen", "request_0")


def test_exception_of_the_application_is_logged_and_ends_only_its_connection(caplog: pytest.LogCaptureFixture) -> None:
    reporter = Mock(ErrorReporter)
    with serving(Mock(side_effect=[KeyError(), []]), reporter=reporter) as address, connect(address) as client:
        client.sendall(GET)
        assert is_closed(client)
    assert reporter.failed.call_args.args[0] is Failure.INTERNAL
    assert [record.exc_info[0] for record in caplog.records] == [KeyError]


def test_handshake_continues_after_the_socket_was_full(tls, monkeypatch: pytest.MonkeyPatch) -> None:
    server_context, client_context = tls
    errors = [ssl.SSLWantWriteError()]

    class FullOnce(ssl.SSLSocket):
        def do_handshake(self, block: bool = False) -> None:
            if errors:
                raise errors.pop()
            super().do_handshake(block)

    server_context.sslsocket_class = FullOnce
    with (
        serving(tls=lambda: server_context) as address,
        client_context.wrap_socket(connect(address), server_hostname="localhost") as client,
    ):
        client.sendall(GET)
        assert read_response(client)[0] == 200
    assert errors == []


@pytest.mark.parametrize("data_arrives", [False, True])
def test_read_that_times_out_while_it_is_evicted_raises_the_first_error(data_arrives: bool) -> None:
    async def read() -> None:
        ours, theirs = socket.socketpair()
        stream = Stream(ours)
        reading = asyncio.create_task(stream.read())
        await asyncio.sleep(0)
        if data_arrives:
            theirs.sendall(b"x")
            stream._on_readable()
        stream.interrupt(HttpError(Failure.TIMEOUT, 408, "too slow"))
        stream.interrupt(HttpError(Failure.OVERLOADED, 503, "evicted"))
        with theirs, contextlib.closing(stream):
            await reading

    with pytest.raises(HttpError, match="too slow"):
        asyncio.run(read())


def test_request_that_has_arrived_keeps_its_reservation() -> None:
    buffers, first, second = RequestBuffers(), Mock(receiving_body=False), Mock()
    buffers.reserve(first, MAX_RESERVED_BYTES)
    with pytest.raises(HttpError, match="too many large"):
        buffers.reserve(second, 1)
    buffers.release(first)
    buffers.reserve(second, MAX_RESERVED_BYTES)


@needs_loopback_addresses
def test_full_queue_closes_the_oldest_of_the_largest_address(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(slots, "MAX_QUEUED", 3)
    with serving() as address, contextlib.ExitStack() as stack:
        ordinary = stack.enter_context(connect(address))
        flood = [stack.enter_context(connect(address, "127.0.0.2")) for _ in range(3)]
        assert is_closed(flood[0])
        ordinary.sendall(GET)
        assert read_response(ordinary)[0] == 200


def test_queued_client_that_fills_the_buffer_is_closed() -> None:
    with serving(max_connections=4) as address, connect(address) as first, connect(address) as queued:
        first.sendall(b"POST / HTTP/1.1\r\nContent-Length: 1\r\nExpect: 100-continue\r\n\r\n")
        assert first.recv(100).startswith(b"HTTP/1.1 100"), "it has the only slot for new connections"
        queued.sendall(b"x" * 20_000)
        assert is_closed(queued)


def test_ended_connections_free_their_sockets_without_garbage_collection(tls) -> None:
    """Python's garbage collection does not see OpenSSL's memory, so it would run too late."""
    server_context, client_context = tls

    def tls_objects() -> int:
        return sum(type(instance).__name__ == "_SSLSocket" for instance in gc.get_objects())

    gc.collect()
    before = tls_objects()
    gc.disable()
    try:
        with serving(tls=lambda: server_context, max_connections=8) as address:
            for sent in (b"", b"G", client_hello(), client_hello()[:100]) * 10:
                with connect(address) as client:
                    client.sendall(sent)
            with client_context.wrap_socket(connect(address), server_hostname="localhost") as client:
                client.sendall(GET)
                read_response(client)
            wait_for("the server to free all connections", lambda: tls_objects() == before)
    finally:
        gc.enable()
