"""Create the web application of the dashboard."""

import flask

from webhook.admission.watchdog import CpuWatchdog
from webhook.diagnosis.web.app import create_base_app
from webhook.diagnosis.web.dashboard.feed import Feed
from webhook.diagnosis.web.playground.page import add_playground
from webhook.diagnosis.web.playground.review import SendReview


def create_dashboard_app(feed: Feed, send: SendReview, budget: CpuWatchdog) -> flask.Flask:
    """Return the application that shows the rings of a feed, and the playground beside them."""
    app = create_base_app()
    add_playground(app, "/playground", send, budget)
    app.add_url_rule("/", "index", lambda: app.send_static_file("rings.html"))
    app.add_url_rule("/rings", "rings", lambda: flask.Response(feed.follow(), content_type="text/event-stream"))
    return app
