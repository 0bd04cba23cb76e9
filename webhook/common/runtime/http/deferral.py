"""Keep an application from blocking the event loop. This is a WSGI extension, which other servers do not need.

Small requests are handled in the event loop, because passing one to a thread costs as much as handling it. If an
application finds that a request is expensive, or has to wait, it calls a function of this module. The function raises
`Deferred`, and the server calls the application again later with the same environment. The application must therefore
have no side effects before that point. With any other WSGI server, the functions simply return or block.
"""

import concurrent.futures
import time
from typing import Any
from wsgiref.types import WSGIEnvironment

IN_EVENT_LOOP = "deferral.in_event_loop"
"""True in the event loop, False in a thread, and missing if the server does not support this extension."""

RECEIVED_AT = "deferral.received_at"
"""The value of `time.perf_counter` when the request was complete."""


class Deferred(BaseException):
    """Aborts a call of the application. Like `asyncio.CancelledError`, it passes through error handlers.

    The server calls the application again when the future `until` is done, or in a thread if `until` is None.
    """

    def __init__(self, until: concurrent.futures.Future[Any] | None = None) -> None:
        super().__init__()
        self.until = until


def require_thread(environ: WSGIEnvironment) -> None:
    """Restart the request in a thread if it is running in the event loop."""
    if environ.get(IN_EVENT_LOOP):
        raise Deferred


def wait_for(environ: WSGIEnvironment, future: concurrent.futures.Future[Any]) -> None:
    """Restart the request when the future is done, unless it already is. With other WSGI servers, block instead."""
    if IN_EVENT_LOOP in environ and not future.done():
        raise Deferred(future)
    concurrent.futures.wait([future])


def received_at(environ: WSGIEnvironment) -> float:
    """Return the value of `time.perf_counter` from when the request was complete, or else the current value."""
    return float(environ.get(RECEIVED_AT) or time.perf_counter())
