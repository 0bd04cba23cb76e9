"""Run `habitat-webhook serve` on the loopback interface, and send it whole requests or raw bytes over TLS."""

import contextlib
import functools
import http.client
import json
import os
import signal
import socket
import ssl
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from testbed.controlplane.client import wait_for
from testbed.installation.tls import CertificateFiles
from testbed.processes.faulty_serve import run_faulty_serve
from testbed.processes.role import TIMEOUT_SECONDS, RoleProcess
from testbed.samples.reviews import encode_json, review
from webhook.cli.main import main


class WebhookServer(RoleProcess):
    """A running `serve`. It calls an API server only if a flag names a kubeconfig.

    `faulty` enables the faults of `faulty_serve`. `program` is a command that runs `habitat-webhook`; by default, it is
    forked. `address` is the host in the attribute `url`.
    """

    def __init__(
        self,
        directory: Path,
        *flags: str,
        files: CertificateFiles | None = None,
        faulty: bool = False,
        program: Sequence[str] = (),
        address: str = "127.0.0.1",
    ) -> None:
        self.files = files or CertificateFiles(directory)
        if files is None:
            self.files.issue()
        tls_flags = ("--tls-cert", str(self.files.certificate), "--tls-key", str(self.files.key))
        listen = ("--listen", "127.0.0.1:0", "--metrics-listen", "127.0.0.1:0")
        if not any(flag.startswith("--kubeconfig") for flag in flags):
            flags = ("--namespaces=none", *flags)
        run = program or (run_faulty_serve if faulty else main)
        super().__init__(run, "serve", *listen, *tls_flags, *flags, output=directory / "log", ready_message="serving")
        self.port = int(self.first_line["listen"].rpartition(":")[2])
        self.url = f"https://{address}:{self.port}"
        self.worker = int(self.first_line["pid"])
        self.trust = self.files.client() if self.files.ca.exists() else None

    def wait_for_line(self, message: str, **fields: Any) -> dict[str, Any]:
        """Wait for a log line whose message begins with the given text and that has these fields, and return it."""

        def find() -> dict[str, Any] | None:
            matching = (
                line for line in self.lines() if line["message"].startswith(message) and fields.items() <= line.items()
            )
            return next(matching, None)

        return wait_for(f"the log line {message!r} {fields or ''}", find)

    def workers(self) -> list[int]:
        """Return the pids of the workers that have started to serve, oldest first."""
        return [line["pid"] for line in self.lines() if line["message"] == "serving"]

    def kill(self) -> None:
        """Kill the arbiter, and then the worker that it leaves behind."""
        if self.process.poll() is None:
            super().kill()
            if hasattr(self, "worker"):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(self.worker, signal.SIGKILL)

    def connect(self, *, source: str = "127.0.0.1", receive_buffer: int = 0) -> ssl.SSLSocket:
        """Open a TLS connection, which the caller must close. A `receive_buffer` is in bytes."""
        assert self.trust is not None
        with contextlib.ExitStack() as on_error:
            connection = on_error.enter_context(self.trust.wrap_socket(socket.socket(), server_hostname="localhost"))
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if receive_buffer:
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
            connection.settimeout(TIMEOUT_SECONDS)
            connection.bind((source, 0))
            connection.connect(("127.0.0.1", self.port))
            on_error.pop_all()
        return connection

    def connect_plain(self, port: int | None = None, *, source: str = "127.0.0.1") -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", port or self.port), TIMEOUT_SECONDS, (source, 0))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # Do not wait for ACKs.
        return connection

    def connect_with_small_buffer(self, *, source: str = "127.0.0.1") -> ssl.SSLSocket:
        """Open a TLS connection with a small receive buffer, so that most of a large response stays in the server."""
        return self.connect(source=source, receive_buffer=4096)

    def client(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection("localhost", self.port, timeout=TIMEOUT_SECONDS, context=self.trust)

    def post(
        self, body: bytes, *, path: str = "/mutate", content_type: str = "application/json"
    ) -> tuple[int, dict[str, Any]]:
        """Send a POST request on a new connection, and return the status and the decoded body."""
        with contextlib.closing(self.client()) as client:
            client.request("POST", path, body, {"Content-Type": content_type})
            response = client.getresponse()
            return response.status, json.loads(response.read())

    def review(self, pod: dict[str, Any], *, namespace: str) -> dict[str, Any]:
        """Send the review of a new pod, and return its `response`."""
        document = review(pod, namespace=namespace)
        status, body = self.post(encode_json(document))
        assert (status, body["response"]["uid"]) == (200, document["request"]["uid"]), body
        response: dict[str, Any] = body["response"]
        return response

    def reviews_seen(self) -> int:
        """Return the number of pod reviews, according to the server's metrics."""
        return int(self.metric("reviews_total"))

    def errors(self, kind: str) -> float:
        return self.metric("errors_total", kind=kind)

    @contextlib.contextmanager
    def expect_errors(self, kind: str, count: int = 1) -> Iterator[None]:
        """Assert that the block causes exactly `count` errors of a kind."""
        before = self.errors(kind)
        yield
        assert self.errors(kind) == before + count, kind

    def serves_review(self, **request: Any) -> bool:
        """Return whether an ordinary review on a new connection gets status 200."""
        return self.post(encode_json(review(**request)))[0] == 200


def patched_program(statements: str) -> tuple[str, ...]:
    """Return a command that runs Python statements, and then `habitat-webhook`."""
    return sys.executable, "-c", f"{statements}\nfrom webhook.cli.main import main\nmain()"


@functools.cache
def client_hello() -> bytes:
    """Return the first message of a TLS handshake."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(incoming, outgoing, server_hostname="localhost").do_handshake()
    return outgoing.read()


def encode_request(body: bytes, *, length: int | None = None, extra: str = "") -> bytes:
    """Return a POST request as bytes. `length` overrides its Content-Length, and `extra` adds header lines."""
    head = (
        "POST /mutate HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
        f"Content-Length: {len(body) if length is None else length}\r\n{extra}\r\n"
    )
    return head.encode() + body


def read_response(connection: socket.socket) -> tuple[int, dict[str, str], bytes]:
    """Read the next response on a raw connection. Return its status, its headers in lowercase, and its body."""
    response = http.client.HTTPResponse(connection)
    response.begin()
    return response.status, {k.lower(): v for k, v in response.getheaders()}, response.read()


def exchange_review(connection: socket.socket, uid: str = "a") -> str:
    """Send a review on a raw connection, and assert that it succeeds. Return the Connection header, or ""."""
    connection.sendall(encode_request(encode_json(review(uid=uid))))
    return expect_response(connection, uid)


def expect_response(connection: socket.socket, uid: str) -> str:
    """Assert that the next response is the successful one for `uid`. Return its Connection header, or ""."""
    status, headers, body = read_response(connection)
    assert (status, json.loads(body)["response"]["uid"]) == (200, uid)
    return headers.get("connection", "")


@contextlib.contextmanager
def repeating(*calls: Callable[[], object], pause: float = 0.005) -> Iterator[Callable[[], None]]:
    """Repeat each call in a thread until the block ends, and raise their errors.

    Yields a function that waits for more calls.
    """
    stopped, results = threading.Event(), []

    def repeat(call: Callable[[], object]) -> None:
        while not stopped.wait(pause):
            results.append(call())

    def wait_for_more_calls() -> None:
        enough = len(results) + 2 * len(calls)
        wait_for("more calls", lambda: len(results) > enough or any(thread.done() for thread in threads))

    with ThreadPoolExecutor(len(calls)) as pool:
        threads = [pool.submit(repeat, call) for call in calls]
        try:
            yield wait_for_more_calls
        finally:
            stopped.set()
    for thread in threads:
        thread.result()
