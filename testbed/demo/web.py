"""Serve the demo's page: the playground, with the live cluster in front of it and the dashboard beside it."""

from collections.abc import Callable
from pathlib import Path
from typing import Protocol

import flask

from testbed.demo.apply import Outcome
from testbed.demo.cluster.target import DEMO_NAMESPACE
from testbed.demo.director import UnavailableError
from webhook.admission.watchdog import CpuWatchdog
from webhook.diagnosis.web.app import create_base_app, json_response
from webhook.diagnosis.web.dashboard.feed import Feed
from webhook.diagnosis.web.playground.page import add_playground
from webhook.diagnosis.web.playground.review import SendReview

STATIC = Path(__file__).parent / "static"
_HEAD = """\
<link rel="stylesheet" href="/live/static/live.css">
<script type="module" src="/live/static/live.js"></script>
</head>"""


class Controls(Protocol):
    """What the page can request. `Director` implements it."""

    def start_action(self, action_id: str) -> int: ...

    def dry_run(self, manifest: str, policy: str) -> Outcome | None: ...

    def apply(self, manifest: str, policy: str) -> Outcome: ...


def create_demo_app(
    feed: Feed, picture: Feed, find_controls: Callable[[], Controls | None], send: SendReview, budget: CpuWatchdog
) -> flask.Flask:
    """Return the application. `feed` serves the live view and `picture` the dashboard.

    `find_controls` returns None while there is no cluster.
    """
    app = create_base_app()
    add_playground(app, "/playground", send, budget, DEMO_NAMESPACE)
    app.add_url_rule("/dashboard", "dashboard", lambda: app.send_static_file("rings.html"))
    app.add_url_rule("/rings", "rings", lambda: flask.Response(picture.follow(), content_type="text/event-stream"))
    app.add_url_rule("/live/feed", "feed", lambda: flask.Response(feed.follow(), content_type="text/event-stream"))
    app.add_url_rule("/live/static/<path:name>", "live", lambda name: flask.send_from_directory(STATIC, name))

    def controls() -> Controls:
        if (current := find_controls()) is None:
            raise UnavailableError("The cluster is not running.")
        return current

    @app.get("/")
    def index() -> str:
        return Path(app.static_folder or "", "index.html").read_text().replace("</head>", _HEAD, 1)

    @app.post("/live/action")
    def start_action() -> flask.Response:
        return json_response({"entry": controls().start_action(_string_field("action"))}, 202)

    @app.post("/live/dry-run")
    def dry_run() -> flask.Response:
        return json_response(controls().dry_run(_string_field("manifest"), _string_field("policy")))

    @app.post("/live/apply")
    def apply() -> flask.Response:
        return json_response(controls().apply(_string_field("manifest"), _string_field("policy")))

    @app.errorhandler(UnavailableError)
    def refuse(error: UnavailableError) -> flask.Response:
        return json_response({"message": str(error)}, 409)

    return app


def _string_field(name: str) -> str:
    """Return a field of the request's JSON object. A string of only white space is returned as ""."""
    if not flask.request.is_json:  # Forms on other websites cannot send JSON.
        flask.abort(415, "send application/json")
    body = flask.request.get_json(silent=True)
    value = body.get(name) if isinstance(body, dict) else None
    if not isinstance(value, str):
        flask.abort(400, f"send a JSON object with the string {name}")
    return value if value.strip() else ""
