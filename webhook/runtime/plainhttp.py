"""Serve small answers in plain HTTP, on a separate thread."""

from __future__ import annotations

import socket
import threading
from collections import deque
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from webhook.runtime.settings import SettingError, address, address_text

_CLIENT_SECONDS = 5.0
_MOST_CONNECTIONS = 64
"""Any pod may connect. A new connection beyond this number closes the oldest one, so that others always work."""


class PlainHandler(BaseHTTPRequestHandler):
    """Answers requests. Subclasses have a method for each HTTP method."""

    timeout = _CLIENT_SECONDS
    server_version = "habitat-webhook"
    sys_version = ""

    def answer(self, status: int, kind: str, body: bytes) -> None:
        """Send an answer. kind: its Content-Type."""
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002 -- the base class calls it so
        """Log nothing, because probes arrive every few seconds."""


class PlainServer:
    """Serves one address.

    listen: as host:port. setting: the flag that has it. Raises SettingError if the address cannot be used.
    """

    def __init__(self, listen: str, setting: str, handler: type[PlainHandler]) -> None:
        host, port = address(listen, setting)
        connections: deque[Any] = deque()

        class Server(ThreadingHTTPServer):
            address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
            request_queue_size = 2 * _MOST_CONNECTIONS

            def process_request(self, request: Any, client_address: Any) -> None:
                connections.append(request)
                if len(connections) > _MOST_CONNECTIONS:
                    with suppress(OSError, IndexError):
                        connections.popleft().shutdown(socket.SHUT_RDWR)
                super().process_request(request, client_address)

            def shutdown_request(self, request: Any) -> None:
                with suppress(ValueError):
                    connections.remove(request)
                super().shutdown_request(request)

        try:
            self._server = Server((host, port), handler)
        except OSError as error:
            raise SettingError(
                f"{setting} is {listen!r}, which cannot be used ({error.strerror or error}); set a free port, or "
                "port 0 to select one automatically"
            ) from None
        self._thread = threading.Thread(target=self._server.serve_forever, name=setting.strip("-"), daemon=True)

    @property
    def address(self) -> str:
        """The address with the actual port, such as "127.0.0.1:8080"."""
        return address_text(self._server.server_address)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._server.shutdown()
        self._server.server_close()
