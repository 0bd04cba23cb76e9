"""Describe why a request or a connection failed before it reached the application."""

from enum import Enum, auto


class Failure(Enum):
    """The kind of a failure."""

    BAD_REQUEST = auto()
    INTERNAL = auto()
    LENGTH = auto()
    OVERLOADED = auto()
    TIMEOUT = auto()
    TLS = auto()
    TOO_LARGE = auto()
    TRUNCATED = auto()


class HttpError(Exception):
    """A request is refused with an HTTP status, and its connection is closed."""

    def __init__(self, failure: Failure, status: int, message: str) -> None:
        super().__init__(message)
        self.failure = failure
        self.status = status


class ErrorReporter:
    """Receives the failures of a port. Subclasses count and log them."""

    def refused(self, error: HttpError, client: str) -> tuple[str, bytes]:  # noqa: ARG002 - for subclasses
        """Return the content type and the body of the response to a refused request."""
        return "text/plain; charset=utf-8", f"{error}\n".encode()

    def failed(self, failure: Failure, message: str, client: str) -> None:
        """Record that a connection failed without a response."""

    def evicted(self) -> None:
        """Record that a connection was closed to make room for others."""
