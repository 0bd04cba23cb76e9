"""Configure a port."""

import ssl
from collections.abc import Callable
from dataclasses import dataclass, field
from wsgiref.types import WSGIApplication

from webhook.common.runtime.http.errors import ErrorReporter


@dataclass(frozen=True, slots=True)
class PortConfig:
    """The application of a port, and its limits. The defaults suit probes and metrics."""

    app: WSGIApplication
    reporter: ErrorReporter = field(default_factory=ErrorReporter)
    tls: Callable[[], ssl.SSLContext | None] | None = None
    """Returns the context for a new connection, or None if there is no certificate yet. Omit it for plain HTTP."""
    max_connections: int = 100
    max_body_bytes: int = 4096
    client_timeout: float = 10.0
    """The seconds that a client has for each phase: the handshake, the head, the body and the response."""
    keep_alive: float = 120.0
    """The seconds until an idle connection is closed."""
    threads: int = 1
    """The number of threads for requests that would block the event loop."""
