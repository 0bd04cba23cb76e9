"""Accept the controller's requests for images over HTTP."""

from collections.abc import Callable
from http import HTTPStatus

import orjson
from flask import Flask, request
from werkzeug.exceptions import HTTPException

from webhook.common.runtime.http.background import BackgroundServer
from webhook.common.runtime.http.config import PortConfig
from webhook.common.runtime.http.errors import ErrorReporter, HttpError
from webhook.packages.images.service.jobs import JobStatus
from webhook.packages.images.service.request import PATH, ImageRequest

_MAX_BODY_BYTES = 4096


class _JsonErrors(ErrorReporter):
    """Formats protocol errors as JSON, like the errors of the application."""

    def refused(self, error: HttpError, client: str) -> tuple[str, bytes]:  # noqa: ARG002 - the base class has it
        return "application/json", orjson.dumps({"message": str(error)})


def create_server(listen: str, submit: Callable[[ImageRequest], JobStatus]) -> BackgroundServer:
    """Return a server for the address in --listen. Raises SettingError."""
    app = Flask(__name__, static_folder=None)

    @app.post(PATH)
    def request_image() -> tuple[dict[str, str], int]:
        if request.content_length is None:
            return {"message": "the request has no Content-Length"}, HTTPStatus.LENGTH_REQUIRED
        try:
            status, message = submit(ImageRequest.read(request.get_data()))
        except ValueError as error:
            status, message = HTTPStatus.BAD_REQUEST, str(error)
        return {"message": message}, status

    @app.errorhandler(HTTPException)
    def handle_http_error(error: HTTPException) -> tuple[dict[str, str], int]:
        return {"message": f"only POST {PATH} is supported"}, error.code or HTTPStatus.BAD_REQUEST

    return BackgroundServer(listen, "--listen", PortConfig(app, _JsonErrors(), max_body_bytes=_MAX_BODY_BYTES))
