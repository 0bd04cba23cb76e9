"""Serve /livez, /readyz and /metrics in plain HTTP."""

from __future__ import annotations

from collections.abc import Callable
from http import HTTPStatus

from webhook.runtime.plainhttp import PlainHandler, PlainServer

_METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8"


def health_server(
    listen: str, *, live: Callable[[], str | None], ready: Callable[[], str | None], metrics: Callable[[], bytes]
) -> PlainServer:
    """Return a server for the health and the metrics of a process. Raises SettingError.

    listen: the value of --metrics-listen.
    live, ready: return None, or a sentence that says what is wrong. The status is then 503.
    metrics: returns the metrics in Prometheus' text format.
    """
    probes = {"/livez": live, "/readyz": ready}

    class Handler(PlainHandler):
        def do_GET(self) -> None:  # noqa: N802 - the name that http.server looks for
            path = self.path.partition("?")[0]
            if path == "/metrics":
                self.answer(HTTPStatus.OK, _METRICS_TYPE, metrics())
            elif path in probes:
                wrong = probes[path]()
                status = HTTPStatus.SERVICE_UNAVAILABLE if wrong else HTTPStatus.OK
                self.answer(status, "text/plain; charset=utf-8", f"{wrong or 'ok'}\n".encode())
            else:
                self.answer(HTTPStatus.NOT_FOUND, "text/plain", b"not found\n")

    return PlainServer(listen, "--metrics-listen", Handler)
