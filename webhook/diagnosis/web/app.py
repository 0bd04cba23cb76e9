"""Create the base of all pages: an application that serves their files to this machine only, with errors in JSON."""

from pathlib import Path
from typing import Any

import flask
import orjson
from werkzeug.exceptions import HTTPException

MAX_BYTES = 256 * 1024
"""The maximum size of a request, which is far more than a manifest that a person edits."""

_HOSTS = ("127.0.0.1", "localhost")
_HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
}


def create_base_app() -> flask.Flask:
    """Return an application without pages."""
    app = flask.Flask("webhook.diagnosis.web", static_folder=str(Path(__file__).parent / "static"))
    app.config["MAX_CONTENT_LENGTH"] = MAX_BYTES

    @app.before_request
    def check_host() -> None:
        """Refuse other host names, because a website could point its own name at this address."""
        if flask.request.host.partition(":")[0] not in _HOSTS:
            flask.abort(421, f"open the page as http://{_HOSTS[0]} or http://{_HOSTS[1]}")

    @app.after_request
    def protect(response: flask.Response) -> flask.Response:
        response.headers.update(_HEADERS)
        return response

    @app.errorhandler(HTTPException)
    def explain(error: HTTPException) -> flask.Response:
        return json_response({"message": error.description}, error.code or 500)

    return app


def json_response(value: Any, status: int = 200) -> flask.Response:
    return flask.Response(orjson.dumps(value), status, content_type="application/json")
