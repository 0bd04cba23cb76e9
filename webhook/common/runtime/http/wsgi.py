"""Call a WSGI application (PEP 3333), and collect its whole response."""

import asyncio
import gc
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any
from wsgiref.types import WSGIEnvironment

from webhook.common.runtime.http.buffers import SMALL_BODY_BYTES
from webhook.common.runtime.http.config import PortConfig
from webhook.common.runtime.http.deferral import IN_EVENT_LOOP, RECEIVED_AT, Deferred
from webhook.common.runtime.http.parser import Request


@dataclass(slots=True)
class Response:
    """A buffered response. `status` has the code and its phrase, such as "200 OK"."""

    status: str = ""
    headers: list[tuple[str, str]] = field(default_factory=list)
    body: list[bytes] = field(default_factory=list)

    def start(self, status: str, headers: list[tuple[str, str]], _exc_info: object = None) -> Callable[[bytes], None]:
        """Implement WSGI's `start_response`. Nothing has been sent yet, so a later call replaces an earlier one."""
        self.status, self.headers = status, headers
        self.body.clear()
        return self.body.append


class Application:
    """Calls the application of a port. `address` is the port's own, as `getsockname` returns it."""

    def __init__(self, config: PortConfig, address: tuple[Any, ...]) -> None:
        self._app = config.app
        self._threads = ThreadPoolExecutor(config.threads, thread_name_prefix="request")
        self._base_environ: WSGIEnvironment = {
            "SCRIPT_NAME": "",
            "SERVER_NAME": address[0],
            "SERVER_PORT": str(address[1]),
            "wsgi.version": (1, 0),
            "wsgi.url_scheme": "https" if config.tls else "http",
            "wsgi.errors": sys.stderr,
            "wsgi.input_terminated": True,
            "wsgi.multithread": True,
            "wsgi.multiprocess": True,
            "wsgi.run_once": False,
        }

    async def respond(self, request: Request, client: str, before_thread: Callable[[], None]) -> Response:
        """Return the response to a complete request.

        `before_thread` is called before the request moves to a thread, and can refuse it by raising an error.
        """
        environ = self._base_environ | request.environ
        environ |= {"REMOTE_ADDR": client, "wsgi.input": request.body, RECEIVED_AT: time.perf_counter()}
        environ[IN_EVENT_LOOP] = request.content_length <= SMALL_BODY_BYTES
        # Closing frees the body at once, even if an exception of the application keeps the environment in a cycle.
        with request.body:
            return await self._call_until_done(environ, before_thread)

    async def _call_until_done(self, environ: WSGIEnvironment, before_thread: Callable[[], None]) -> Response:
        while True:
            try:
                if environ[IN_EVENT_LOOP]:
                    return self._call(environ)
                before_thread()
                return await asyncio.wrap_future(self._threads.submit(self._call_in_thread, environ))
            except Deferred as deferred:
                until = deferred.until  # Wait outside this block, because the traceback keeps the call's memory.
                deferred.__traceback__ = None
            if until is None:
                environ[IN_EVENT_LOOP] = False
            else:
                # The shield keeps a closed connection from canceling a future that other requests wait for.
                await asyncio.gather(asyncio.shield(asyncio.wrap_future(until)), return_exceptions=True)

    def _call(self, environ: WSGIEnvironment) -> Response:
        environ["wsgi.input"].seek(0)
        response = Response()
        chunks = self._app(environ, response.start)
        try:
            response.body.extend(chunks)
        finally:
            if hasattr(chunks, "close"):
                chunks.close()
        return response

    def _call_in_thread(self, environ: WSGIEnvironment) -> Response:
        """Call the application without garbage collection, which would stall the event loop for 10 ms per pass."""
        gc.disable()
        try:
            return self._call(environ)
        finally:
            gc.enable()

    def close(self) -> None:
        """Cancel the calls that wait for a thread."""
        self._threads.shutdown(wait=False, cancel_futures=True)
