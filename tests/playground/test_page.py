"""How the page is served: to this machine alone, and whatever is sent."""

from __future__ import annotations

import socket
import time
from typing import Any

import flask
import pytest

from tests.cli.running import DEPLOYMENT
from webhook.playground.dashboard import dashboard
from webhook.playground.feed import Feed
from webhook.playground.server import LOOPBACK, WebhookClient, computing
from webhook.playground.web import MOST_BYTES

SAID: dict[str, Any] = {"manifest": "kind: Pod", "policy": "", "enabled": True, "defaults": {}}


def test_other_host_names_are_refused(app: flask.Flask) -> None:
    """A website that points its own name at this address gets nothing."""
    client = app.test_client()
    assert client.get("/start", headers={"Host": "evil.example:8632"}).status_code == 421
    assert client.get("/start", headers={"Host": "localhost:8632"}).status_code == 200


def test_page_may_load_nothing_from_elsewhere(app: flask.Flask) -> None:
    for path in ("/", "/static/app.js", "/start", "/nowhere"):
        with app.test_client().get(path) as answer:
            rules = answer.headers["Content-Security-Policy"].split("; ")
        assert "default-src 'none'" in rules
        assert not any("unsafe" in rule or "http" in rule for rule in rules)


def test_dashboard_is_as_strict_and_has_the_playground_beside_it(webhook: WebhookClient) -> None:
    feed = Feed()
    feed.publish({"overview": b"{}"})
    with computing() as budget:
        client = dashboard(feed, webhook.ask, budget).test_client()
        for path, kind in (("/", "text/html"), ("/playground", "text/html"), ("/rings", "text/event-stream")):
            with client.get(path) as answer:
                assert answer.content_type.startswith(kind)
                assert "default-src 'none'" in answer.headers["Content-Security-Policy"]
        assert client.post("/preview", json=SAID).status_code == 200
        assert client.get("/rings", headers={"Host": "evil.example:8633"}).status_code == 421


def test_examples_of_the_menu_work_except_for_the_mistake(app: flask.Flask) -> None:
    client = app.test_client()
    examples = {each["name"]: each["text"] for each in client.get("/start").get_json()["workloads"]}
    assert {"standalone", "leader", "restricted", "mistake"} <= examples.keys()
    for name, text in examples.items():
        said = client.post("/preview", json=SAID | {"manifest": text}).get_json()["said"]
        assert ("is invalid" in said[-1]) is (name == "mistake")


def test_form_of_another_site_cannot_ask(app: flask.Flask) -> None:
    assert app.test_client().post("/preview", data="{}", content_type="text/plain").status_code == 415


def test_large_requests_are_refused(app: flask.Flask) -> None:
    answer = app.test_client().post("/preview", json=SAID | {"manifest": "#" * MOST_BYTES})
    assert answer.status_code == 413


@pytest.mark.parametrize(
    "body",
    [
        [],
        {},
        SAID | {"manifest": 3},
        SAID | {"enabled": "yes"},
        SAID | {"defaults": {"group": 1}},
        SAID | {"defaults": []},
    ],
)
def test_request_of_another_shape_is_told_what_is_expected(app: flask.Flask, body: Any) -> None:
    answer = app.test_client().post("/preview", json=body)
    assert answer.status_code == 400
    assert "manifest" in answer.get_json()["message"]


def test_webhook_answers_while_others_connect_and_say_nothing(webhook: WebhookClient, app: flask.Flask) -> None:
    with socket.create_connection((LOOPBACK, webhook.port)):
        answer = app.test_client().post("/preview", json=SAID | {"manifest": DEPLOYMENT})
    assert answer.get_json()["reviews"] == 2


def test_system_that_cannot_tell_the_cpu_time_of_a_thread_sets_no_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    """That is macOS."""
    monkeypatch.delattr(time, "pthread_getcpuclockid")
    with computing() as budget:
        assert budget.run(time.sleep, 0.4) is None  # it would be checked after 0.25 s
