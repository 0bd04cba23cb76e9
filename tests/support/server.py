"""A `habitat-webhook serve` process on loopback, and clients for it: whole requests, and raw bytes over TLS."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import signal
import socket
import ssl
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tests.controlplane.client import wait_for
from tests.support.reviews import encoded, review
from tests.support.role import PATIENCE, RoleProcess
from tests.support.serve import misbehaving
from tests.support.tls import Files
from webhook.cli.main import main


class WebhookServer(RoleProcess):
    """Starts `serve`. It calls an API server only when a flag names a kubeconfig.

    faulty: with the engine of tests/support/serve.py. program: a command that runs `habitat-webhook`,
    instead of a fork. address: in `url`.
    """

    def __init__(
        self,
        directory: Path,
        *flags: str,
        files: Files | None = None,
        faulty: bool = False,
        program: Sequence[str] = (),
        address: str = "127.0.0.1",
    ) -> None:
        self.files = files or Files(directory)
        if files is None:
            self.files.issue()
        where = ("--tls-cert", str(self.files.certificate), "--tls-key", str(self.files.key))
        listen = ("--listen", "127.0.0.1:0", "--metrics-listen", "127.0.0.1:0")
        if not any(flag.startswith("--kubeconfig") for flag in flags):
            flags = ("--namespaces=none", *flags)
        run = program or (misbehaving if faulty else main)
        super().__init__(run, "serve", *listen, *where, *flags, output=directory / "log", first="serving")
        self.port = int(self.first_line["listen"].rpartition(":")[2])
        self.url = f"https://{address}:{self.port}"
        self.worker = int(self.first_line["pid"])
        self.trust = self.files.client() if self.files.ca.exists() else None

    # the process

    def wait_for_line(self, message: str, **fields: Any) -> dict[str, Any]:
        def find() -> dict[str, Any] | None:
            wanted = (
                line for line in self.lines() if line["message"].startswith(message) and fields.items() <= line.items()
            )
            return next(wanted, None)

        return wait_for(f"the log line {message!r} {fields or ''}", find)

    def kill(self) -> None:
        """End what still runs, the arbiter and then the worker that it leaves behind."""
        if self.process.poll() is None:
            super().kill()
            if hasattr(self, "worker"):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(self.worker, signal.SIGKILL)

    # clients

    def connect(self) -> ssl.SSLSocket:
        """A TLS connection; whoever opens it closes it."""
        assert self.trust is not None
        return self.trust.wrap_socket(self.connect_plain(), server_hostname="localhost")

    def connect_plain(self, port: int | None = None) -> socket.socket:
        return socket.create_connection(("127.0.0.1", port or self.port), timeout=PATIENCE)

    def client(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection("localhost", self.port, timeout=PATIENCE, context=self.trust)

    def post(
        self, body: bytes, *, path: str = "/mutate", content_type: str = "application/json"
    ) -> tuple[int, dict[str, Any]]:
        """Status and JSON body of one POST on a connection of its own."""
        with contextlib.closing(self.client()) as client:
            client.request("POST", path, body, {"Content-Type": content_type})
            response = client.getresponse()
            return response.status, json.loads(response.read())

    def review(self, pod: dict[str, Any], *, namespace: str) -> dict[str, Any]:
        """The `response` to the review of a pod that is being created."""
        asked = review(pod, namespace=namespace)
        status, answer = self.post(encoded(asked))
        assert (status, answer["response"]["uid"]) == (200, asked["request"]["uid"]), answer
        response: dict[str, Any] = answer["response"]
        return response

    def reviews_seen(self) -> int:
        """How many reviews the server has answered, by its own metrics."""
        return int(self.metric("reviews_total"))

    def errors(self, kind: str) -> float:
        return self.metric("errors_total", kind=kind)


def request_bytes(body: bytes, *, length: int | None = None, extra: str = "") -> bytes:
    """One POST as bytes; `length` lies about the body's."""
    head = (
        "POST /mutate HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
        f"Content-Length: {len(body) if length is None else length}\r\n{extra}\r\n"
    )
    return head.encode() + body


def read_response(connection: socket.socket) -> tuple[int, dict[str, str], bytes]:
    """Status, headers (names in lower case) and body of the next response on a raw connection."""
    response = http.client.HTTPResponse(connection)
    response.begin()
    return response.status, {k.lower(): v for k, v in response.getheaders()}, response.read()
