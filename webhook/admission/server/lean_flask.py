"""Skip the work of Flask that a webhook does not need, by overriding documented methods."""

from wsgiref.types import WSGIEnvironment

from flask import Flask, Request, Response
from werkzeug.datastructures import Headers
from werkzeug.routing import MapAdapter


class PathRoutedFlask(Flask):
    """Routes by method and path alone. Flask would also validate and encode the host, which no route uses."""

    def create_url_adapter(self, request: Request | None) -> MapAdapter | None:
        if request is None:
            return None
        return self.url_map.bind("", path_info=request.path, default_method=request.method)


class FinalResponse(Response):
    """A response whose headers are sent as they are. Werkzeug would copy them, and search them for URLs to correct."""

    def get_wsgi_headers(self, environ: WSGIEnvironment) -> Headers:  # noqa: ARG002 - Werkzeug's signature
        return self.headers
