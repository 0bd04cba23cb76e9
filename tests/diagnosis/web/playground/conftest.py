from collections.abc import Iterator

import flask
import pytest
from selenium.webdriver import Chrome

from testbed import browser
from webhook.diagnosis.web.playground.page import create_playground_app
from webhook.diagnosis.web.playground.server import WebhookClient, cpu_watchdog, listening, serve_webhook


@pytest.fixture(scope="session")
def webhook() -> Iterator[WebhookClient]:
    with serve_webhook() as running:
        yield running


@pytest.fixture(scope="session")
def app(webhook: WebhookClient) -> Iterator[flask.Flask]:
    with cpu_watchdog() as budget:
        yield create_playground_app(webhook.send, budget)


@pytest.fixture(scope="session")
def address(app: flask.Flask) -> Iterator[str]:
    with listening(app) as port:
        yield f"http://127.0.0.1:{port}"


@pytest.fixture(scope="module")
def driver() -> Iterator[Chrome]:
    """Return a browser, which costs CPU time even while idle. A test that uses it needs the mark `needs_browser`."""
    with browser.start_browser() as running:
        yield running
