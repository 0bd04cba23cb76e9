"""Run the image builder until SIGTERM or SIGINT."""

import os
import sys
import threading
from collections.abc import Callable
from http import HTTPStatus

import orjson
from flask import Flask, request
from werkzeug.exceptions import HTTPException

from webhook import __version__
from webhook.common.runtime.build import commit
from webhook.common.runtime.health import health_server
from webhook.common.runtime.http.background import BackgroundServer
from webhook.common.runtime.http.config import PortConfig
from webhook.common.runtime.http.errors import ErrorReporter, HttpError
from webhook.common.runtime.log import Log
from webhook.common.runtime.signals import handle_signals
from webhook.packages.images.cache import remove_unfinished, user_cache
from webhook.packages.images.service.jobs import BuildQueue, ImageBuilderMetrics, JobStatus
from webhook.packages.images.service.request import PATH, ImageRequest
from webhook.packages.images.service.settings import ImageBuilderSettings
from webhook.packages.images.service.worker import ImageBuildWorker

_MAX_BODY_BYTES = 4096


def run(settings: ImageBuilderSettings) -> None:
    """Run the image builder until a signal ends the process. Raises SettingError if a port is in use."""
    log, announce = Log(settings.log_level), Log("info")
    stop = handle_signals(log, announce)
    cache = user_cache()
    remove_unfinished(cache)
    metrics = ImageBuilderMetrics()
    worker = ImageBuildWorker(settings, cache, log)
    queue = BuildQueue(worker.authorize, worker.build_and_push, metrics, log)
    metrics.waiting.set_function(queue.queue_length)
    thread = threading.Thread(target=queue.run, name="images", daemon=True)

    def liveness_problem() -> str | None:
        return None if thread.is_alive() else "the build thread has stopped"

    health = health_server(
        settings.metrics_listen, live=liveness_problem, ready=liveness_problem, metrics=metrics.exposition.text
    )
    server = _create_server(settings.listen, queue.submit)
    thread.start()
    health.start()
    server.start()
    announce(
        "info",
        "image builder started",
        listen=server.address,
        metrics_listen=health.address,
        pid=os.getpid(),
        version=__version__,
        commit=commit(),
    )
    stop.wait()
    # A normal exit would wait for the threads that download, unpack and push, which can take minutes.
    sys.stdout.flush()
    os._exit(0)


class _JsonErrors(ErrorReporter):
    """Formats protocol errors as JSON, like the errors of the application."""

    def refused(self, error: HttpError, client: str) -> tuple[str, bytes]:  # noqa: ARG002 - the base class has it
        return "application/json", orjson.dumps({"message": str(error)})


def _create_server(listen: str, submit: Callable[[ImageRequest], JobStatus]) -> BackgroundServer:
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
