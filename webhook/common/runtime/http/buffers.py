"""Limit the total memory of large requests and of unread responses."""

from collections import Counter
from typing import Protocol

from webhook.common.runtime.http.errors import Failure, HttpError

SMALL_BODY_BYTES = 64 * 1024
"""Requests up to this size need no reservation, and are handled in the event loop."""

MAX_RESERVED_BYTES = 24 * 1024 * 1024
"""The maximum total size of the requests that are large or wait for a thread."""

MAX_UNREAD_BYTES = 16 * 1024 * 1024
"""The maximum total size of the responses that clients have not read yet."""


class Sender(Protocol):
    """A connection whose client is sending a request."""

    @property
    def receiving_body(self) -> bool:
        """Whether the body is still arriving."""

    def refuse(self, error: HttpError) -> None:
        """Stop receiving the request, and respond with an error."""


class RequestBuffers:
    """Reserves memory for requests."""

    def __init__(self) -> None:
        self._reserved: dict[Sender, int] = {}

    def reserve(self, sender: Sender, content_length: int) -> None:
        """Reserve memory for a connection's request. Raises HttpError if there is not enough.

        To make room, requests whose bodies are still arriving are refused, oldest first. Otherwise, a few slow clients
        could block all others.
        """
        if sender in self._reserved:
            return
        size = max(content_length, SMALL_BODY_BYTES)
        while sum(self._reserved.values()) + size > MAX_RESERVED_BYTES:
            slowest = next((other for other in self._reserved if other.receiving_body), None)
            if slowest is None:
                raise _overloaded_error()
            self.release(slowest)
            slowest.refuse(_overloaded_error())
        self._reserved[sender] = size

    def release(self, sender: Sender) -> None:
        """Release the reservation of a connection, if it has one."""
        self._reserved.pop(sender, None)


def _overloaded_error() -> HttpError:
    return HttpError(Failure.OVERLOADED, 503, "there are too many large requests at the same time; try again")


class Receiver(Protocol):
    """A connection whose client is receiving a response."""

    address: str

    def fail(self, failure: Failure, reason: str) -> None:
        """Report a failure, and close the connection at once."""


class ResponseBuffers:
    """Tracks the responses that did not fit into the kernel's buffer."""

    def __init__(self) -> None:
        self._unread: dict[Receiver, int] = {}

    def add(self, receiver: Receiver, size: int) -> None:
        """Track a response. Above the limit, close the connections of the address with the most unread bytes."""
        self._unread[receiver] = size
        if sum(self._unread.values()) <= MAX_UNREAD_BYTES:
            return
        by_address = Counter[str]()
        for other, unread in self._unread.items():
            by_address[other.address] += unread
        [(address, _)] = by_address.most_common(1)
        for other in [other for other in self._unread if other.address == address]:
            self.remove(other)
            other.fail(Failure.OVERLOADED, "too many responses wait to be read")

    def remove(self, receiver: Receiver) -> None:
        """Stop tracking the response of a connection, if it has one."""
        self._unread.pop(receiver, None)
