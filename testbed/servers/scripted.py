"""An HTTP server whose responses a test scripts, to simulate failures that real servers rarely produce."""

import contextlib
import socket
import ssl
import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import BaseServer
from typing import Any

import orjson
import yaml

from testbed.installation.tls import CertificateFiles

LOOPBACK = "127.0.0.1"

RequestHandler = Callable[["Request"], None]


class Request(BaseHTTPRequestHandler):
    """One request, with methods to respond to it or to drop the connection."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True  # Otherwise a body that follows its header waits 40 ms for an ACK.
    server: ScriptedServer
    body: bytes

    def handle_any(self) -> None:
        self.body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        self.server.requests.append(self)
        self.server.answer(self)

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = handle_any  # noqa: N815 - the names http.server looks for

    def log_message(self, format: str, *arguments: Any) -> None:  # noqa: A002 - the signature of http.server
        pass

    def send(self, status: int, content: Any, **headers: str) -> None:
        """Send a response with the given bytes, or with any other content as JSON."""
        body = content if isinstance(content, bytes) else orjson.dumps(content)
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", "Content-Length": str(len(body)), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def stream(self, chunks: Iterable[bytes]) -> None:
        """Send a chunked response. Only an empty chunk ends it."""
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        for chunk in chunks:
            self.wfile.write(b"%x\r\n%b\r\n" % (len(chunk), chunk))

    def hang_up(self) -> None:
        """Close the connection without a response."""
        self.close_connection = True
        self.connection.shutdown(socket.SHUT_RDWR)


class ScriptedServer(ThreadingHTTPServer):
    """Listens on a free port, records every request, and passes it to a handler."""

    def __init__(self, answer: RequestHandler, tls: CertificateFiles | None, host: str = LOOPBACK) -> None:
        super().__init__((host, 0), Request)
        self.answer = answer
        self.requests: list[Request] = []
        self.tls = tls
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(tls.certificate, tls.key)
            self.socket = context.wrap_socket(self.socket, server_side=True)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignore clients that disconnect, which many tests provoke, and print other errors."""
        if not isinstance(sys.exception(), ConnectionError):
            super().handle_error(request, client_address)

    @property
    def url(self) -> str:
        return f"http{'s' if self.tls else ''}://{self.server_address[0]!s}:{self.server_port}"

    def kubeconfig(self, path: Path, cluster: dict[str, Any] | None = None, **user: Any) -> Path:
        """Write a kubeconfig for this server, with additional fields for its cluster and its user."""
        own = {"server": self.url} | ({"certificate-authority": str(self.tls.ca)} if self.tls else {})
        content = {
            "current-context": "here",
            "clusters": [{"name": "here", "cluster": own | (cluster or {})}],
            "users": [{"name": "me", "user": user}],
            "contexts": [{"name": "here", "context": {"cluster": "here", "user": "me", "namespace": "shop"}}],
        }
        path.write_text(yaml.safe_dump(content))
        return path


@contextlib.contextmanager
def serving[S: BaseServer](server: S) -> Iterator[S]:
    """Run a server in a thread, and close it at the end."""
    with server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()


@contextlib.contextmanager
def scripted(
    answer: RequestHandler, tls: CertificateFiles | None = None, host: str = LOOPBACK
) -> Iterator[ScriptedServer]:
    """Run a scripted server. Without `tls`, it speaks plain HTTP, over which kubectl sends no credentials."""
    with serving(ScriptedServer(answer, tls, host)) as server:
        yield server
