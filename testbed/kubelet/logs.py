"""Keep the logs of simulated containers, and serve them to the API server as a kubelet does."""

import contextlib
import ssl
import tempfile
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from datetime import UTC, datetime
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

from testbed.controlplane.pki import Authority
from testbed.controlplane.ports import LOOPBACK

MAX_LINES = 2000
_FOLLOW_POLL_SECONDS = 0.2
_SHUTDOWN_POLL_SECONDS = 0.05


class NoLogError(Exception):
    """A container has no log. kubectl prints the message."""


class ContainerLog:
    """The last lines of one run of a container. One thread writes them, and any thread may read them."""

    def __init__(self) -> None:
        self.closed = False
        self._lines: deque[tuple[int, float, str]] = deque(maxlen=MAX_LINES)
        self._count = 0

    def write(self, text: str) -> None:
        self._count += 1
        self._lines.append((self._count, time.time(), text))

    def close(self) -> None:
        self.closed = True

    def read(self, options: Mapping[str, str]) -> Iterator[str]:
        """Yield the lines that the query of a log request selects. With `follow`, continue until the run ends."""
        since = time.time() - int(options["sinceSeconds"]) if "sinceSeconds" in options else 0.0
        if "sinceTime" in options:
            since = datetime.fromisoformat(options["sinceTime"]).timestamp()
        position = self._count - int(options.get("tailLines", self._count))
        while True:
            is_last_pass = self.closed or options.get("follow") != "true"
            for number, written_at, text in self._lines.copy():
                if number > position and written_at >= since:
                    position = number
                    yield f"{_timestamp(written_at)} {text}\n" if options.get("timestamps") == "true" else f"{text}\n"
            if is_last_pass:
                return
            time.sleep(_FOLLOW_POLL_SECONDS)


def _timestamp(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%S.%f000Z")


LogFinder = Callable[[str, str, str, bool], ContainerLog]
"""Takes a namespace, a pod, a container, and whether the previous run is meant. Raises NoLogError."""


@contextlib.contextmanager
def serve_logs(find_log: LogFinder) -> Iterator[int]:
    """Serve the kubelet's /containerLogs on a free loopback port, and yield that port.

    The API server does not verify a kubelet's certificate by default, so any certificate works.
    """

    class Handler(BaseHTTPRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError):  # The client has gone.
                super().handle()

        def do_GET(self) -> None:
            url = urlsplit(self.path)
            options = dict(parse_qsl(url.query))
            match url.path.split("/"):
                case ["", "containerLogs", namespace, pod, container]:
                    try:
                        log = find_log(namespace, pod, container, options.get("previous") == "true")
                    except NoLogError as error:
                        self._respond(HTTPStatus.BAD_REQUEST, iter([str(error)]))
                    else:
                        self._respond(HTTPStatus.OK, log.read(options))
                case _:
                    self.do_POST()

        def do_POST(self) -> None:
            self._respond(HTTPStatus.BAD_REQUEST, iter(["This node is simulated. It serves logs and nothing else."]))

        def _respond(self, status: HTTPStatus, lines: Iterator[str]) -> None:
            self.send_response(status)
            self.send_header("Content-Type", "text/plain")
            self.end_headers()
            for line in lines:
                self.wfile.write(line.encode())

        def log_message(self, *_: object, **__: object) -> None:
            """Do not print a line for each request."""

    with ThreadingHTTPServer((LOOPBACK, 0), Handler, bind_and_activate=False) as server:
        # The server's own `server_bind` would look up the name of its address.
        server.socket.bind((LOOPBACK, 0))
        server.server_activate()
        server.socket = _tls_context().wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, args=(_SHUTDOWN_POLL_SECONDS,), name="logs", daemon=True).start()
        try:
            yield server.socket.getsockname()[1]
        finally:
            server.shutdown()


def _tls_context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with tempfile.TemporaryDirectory(prefix="habitat-kubelet-") as directory:
        pair = Authority(Path(directory)).server("kubelet", names=["localhost"], addresses=[LOOPBACK])
        context.load_cert_chain(pair.certificate, pair.key)
    return context
