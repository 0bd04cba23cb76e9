"""The Flask application: `/mutate` reviews pods, `/validate` workloads, and `/guard-rollout` deletions of pods.

It is plain WSGI. `habitat-webhook serve` runs it in the worker of `worker.py`, which adds limits for hostile clients.
Any other server can run it too, but without those limits and without the limit on CPU time:

    gunicorn --threads 8 --certfile tls.crt --keyfile tls.key 'webhook.admission.server.app:create_app()'
"""

from typing import TYPE_CHECKING
from wsgiref.types import WSGIEnvironment

from flask import Blueprint, Flask, Response, request
from werkzeug.exceptions import HTTPException, MethodNotAllowed, NotFound
from werkzeug.wsgi import get_content_length, get_input_stream

from webhook.admission.request import ReviewError, ReviewTooLargeError
from webhook.admission.server.error_recorder import ErrorRecorder
from webhook.admission.server.errors import JSON, ErrorKind, RequestError
from webhook.admission.server.reviewer import Reviewer
from webhook.common.runtime.log import format_stack

if TYPE_CHECKING:
    from webhook.admission.server.rollout_guard import RolloutGuard

MAX_BODY_BYTES = 7 * 1024 * 1024
"""The maximum size of a request. The API server sends two objects of at most 3 MiB, and their envelope."""


def create_app(reviewer: Reviewer | None = None, guard: RolloutGuard | None = None) -> Flask:
    """Return the application for the API server. By default, it has no policy and does not call the API server."""
    reviewer = reviewer or Reviewer.with_defaults()
    app = _create_flask(reviewer.errors)

    @app.post("/mutate")
    def mutate() -> Response:
        environ = request.environ
        return _review_response(reviewer.mutate_pod(_read_body(environ), environ))

    @app.post("/validate")
    def validate() -> Response:
        environ = request.environ
        return _review_response(reviewer.validate_workload(_read_body(environ), environ))

    if guard is not None:

        @app.post("/guard-rollout")
        def guard_rollout() -> Response:
            environ = request.environ
            return _review_response(guard.review(_read_body(environ), environ))

    return app


def create_health_app(health: Blueprint, errors: ErrorRecorder) -> Flask:
    """Return the application for probes and metrics. It has its own port, which must not serve reviews."""
    app = _create_flask(errors)
    app.register_blueprint(health)
    return app


def _read_body(environ: WSGIEnvironment) -> bytes:
    """Return the body of the request. Raises RequestError if its length or its type is not acceptable.

    This reads the WSGI environment directly, because going through `request` takes 3 % of a small review's CPU time.
    """
    length = get_content_length(environ)
    if length is None:
        raise RequestError(ErrorKind.LENGTH, "the request has no Content-Length; send the length of the body")
    if length > MAX_BODY_BYTES:
        raise RequestError(ErrorKind.TOO_LARGE, f"the body has {length} bytes; allowed: {MAX_BODY_BYTES} bytes")
    content_type = environ.get("CONTENT_TYPE", "")
    if content_type != JSON and request.mimetype != JSON:
        raise RequestError(ErrorKind.MEDIA_TYPE, f"the Content-Type is {content_type[:60]!r}; allowed: {JSON}")
    return get_input_stream(environ).read()


def _review_response(body: bytes) -> Response:
    """Return a response with status 200. The body is already bytes, so Werkzeug does not need to wrap it."""
    return Response(body, content_type=JSON, direct_passthrough=True)


def _create_flask(errors: ErrorRecorder) -> Flask:
    """Return an application without routes. It counts each error, and responds with a Status as Kubernetes does."""
    app = Flask(__name__, static_folder=None)
    app.config["PROVIDE_AUTOMATIC_OPTIONS"] = False
    app.url_map.merge_slashes = False

    @app.errorhandler(RequestError)
    def refuse(error: RequestError) -> Response:
        errors.record(error, client=request.remote_addr)
        return Response(error.body(), error.status, content_type=JSON)

    @app.errorhandler(ReviewError)
    def refuse_invalid_review(error: ReviewError) -> Response:
        return refuse(RequestError(ErrorKind.BAD_REQUEST, str(error)))

    @app.errorhandler(ReviewTooLargeError)
    def deny_oversized_review(error: ReviewTooLargeError) -> Response:
        """Deny the object. An HTTP error would let the failure policy admit it."""
        errors.record(RequestError(ErrorKind.TOO_LARGE, str(error), status=200), client=request.remote_addr)
        return Response(error.body, content_type=JSON)

    @app.errorhandler(NotFound)
    @app.errorhandler(MethodNotAllowed)
    def refuse_unknown_route(error: HTTPException) -> Response:
        """List the routes. This is counted but not logged, because scanners cause it."""
        kind = ErrorKind.NOT_FOUND if isinstance(error, NotFound) else ErrorKind.METHOD
        errors.count(kind)
        routes = ", ".join(f"{min(rule.methods or ())} {rule}" for rule in app.url_map.iter_rules())
        refusal = RequestError(kind, f"{error.name}: {request.method} {request.path[:60]}; available: {routes}")
        return Response(refusal.body(), refusal.status, error.get_headers(), content_type=JSON)

    @app.errorhandler(HTTPException)
    def refuse_invalid_request(error: HTTPException) -> Response:
        return refuse(RequestError(ErrorKind.BAD_REQUEST, error.description or error.name, error.code))

    @app.errorhandler(Exception)
    def report_bug(error: Exception) -> Response:
        """Respond with HTTP 500, so that the webhook's failure policy decides."""
        message = "habitat-webhook failed to handle the request; its log has the stack"
        return refuse(RequestError(ErrorKind.INTERNAL, message, exception=format_stack(error)))

    return app
