from __future__ import annotations

from collections.abc import Iterator

import flask
import pytest
from selenium.webdriver import Chrome

from tests.playground import browser
from webhook.playground.page import page
from webhook.playground.server import WebhookClient, computing, listening, serving


@pytest.fixture(scope="session")
def webhook() -> Iterator[WebhookClient]:
    with serving() as running:
        yield running


@pytest.fixture(scope="session")
def app(webhook: WebhookClient) -> Iterator[flask.Flask]:
    with computing() as budget:
        yield page(webhook.ask, budget)


@pytest.fixture(scope="session")
def address(app: flask.Flask) -> Iterator[str]:
    with listening(app) as port:
        yield f"http://127.0.0.1:{port}"


@pytest.fixture(scope="session")
def driver() -> Iterator[Chrome]:
    """One browser for all modules. A test that asks for it needs the mark `browser.needed`."""
    with browser.browser() as running:
        yield running
