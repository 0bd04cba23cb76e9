"""Serve /livez, /readyz and /metrics. The webhook, the controller and the image builder share this blueprint."""

from collections.abc import Callable

from flask import Blueprint, Flask, Response

from webhook.common.runtime.http.background import BackgroundServer
from webhook.common.runtime.http.config import PortConfig

type Probe = Callable[[], str | None]
"""A health check. It returns None on success, or a sentence that says what is wrong."""

_METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8"


def health_blueprint(*, live: Probe, ready: Probe, metrics: Callable[[], bytes]) -> Blueprint:
    """Return the routes for the kubelet and for Prometheus. `metrics` returns the Prometheus text format."""
    blueprint = Blueprint("health", __name__)

    @blueprint.get("/livez")
    def livez() -> Response:
        return _probe_response(live())

    @blueprint.get("/readyz")
    def readyz() -> Response:
        return _probe_response(ready())

    @blueprint.get("/metrics")
    def scrape() -> Response:
        return Response(metrics(), content_type=_METRICS_TYPE)

    return blueprint


def _probe_response(problem: str | None) -> Response:
    return Response(f"{problem or 'ok'}\n", 503 if problem else 200, mimetype="text/plain")


def health_server(listen: str, *, live: Probe, ready: Probe, metrics: Callable[[], bytes]) -> BackgroundServer:
    """Return a server that has only these routes, on the address of --metrics-listen. Raises SettingError."""
    app = Flask(__name__, static_folder=None)
    app.register_blueprint(health_blueprint(live=live, ready=ready, metrics=metrics))
    return BackgroundServer(listen, "--metrics-listen", PortConfig(app))
