"""The page is served to this machine only, and responds to any request."""

import socket
import time
from typing import Any

import flask
import pytest

from testbed.processes.command_line import DEPLOYMENT
from webhook.diagnosis.web.app import MAX_BYTES
from webhook.diagnosis.web.dashboard.app import create_dashboard_app
from webhook.diagnosis.web.dashboard.feed import Feed
from webhook.diagnosis.web.playground.server import LOOPBACK, WebhookClient, cpu_watchdog

REQUEST: dict[str, Any] = {"manifest": "kind: Pod", "policy": "", "enabled": True, "defaults": {}}


def test_page_may_load_nothing_from_elsewhere(app: flask.Flask) -> None:
    for path in ("/", "/static/app.js", "/start", "/nowhere"):
        with app.test_client().get(path) as response:
            rules = response.headers["Content-Security-Policy"].split("; ")
        assert "default-src 'none'" in rules
        assert not any("unsafe" in rule or "http" in rule for rule in rules)


def test_dashboard_is_as_strict_and_has_the_playground_beside_it(webhook: WebhookClient) -> None:
    feed = Feed()
    feed.publish({"overview": b"{}"})
    with cpu_watchdog() as budget:
        client = create_dashboard_app(feed, webhook.send, budget).test_client()
        for path, kind in (("/", "text/html"), ("/playground", "text/html"), ("/rings", "text/event-stream")):
            with client.get(path) as response:
                assert response.content_type.startswith(kind)
                assert "default-src 'none'" in response.headers["Content-Security-Policy"]
        assert client.post("/preview", json=REQUEST).status_code == 200
        assert client.get("/rings", headers={"Host": "evil.example:8633"}).status_code == 421


def test_examples_of_the_menu_work_except_for_the_mistake(app: flask.Flask) -> None:
    client = app.test_client()
    examples = {example["name"]: example["text"] for example in client.get("/start").get_json()["workloads"]}
    assert {"standalone", "leader", "restricted", "mistake"} <= examples.keys()
    titles = [example["title"] for example in client.get("/start").get_json()["workloads"]]
    assert [title for title in titles if not title or title.endswith((":", "."))] == []
    for name, text in examples.items():
        lines = client.post("/preview", json=REQUEST | {"manifest": text}).get_json()["said"]
        assert ("is invalid" in lines[-1]) is (name == "mistake")


@pytest.mark.parametrize(
    ("sent", "status"),
    [
        ({"json": REQUEST, "headers": {"Host": "localhost:8632"}}, 200),
        ({"json": REQUEST, "headers": {"Host": "evil.example:8632"}}, 421),  # a website that points its name here
        ({"data": "{}", "content_type": "text/plain"}, 415),  # a form on another website
        ({"json": REQUEST | {"manifest": "#" * MAX_BYTES}}, 413),
        ({"json": []}, 400),
        ({"json": {}}, 400),
        ({"json": REQUEST | {"manifest": 3}}, 400),
        ({"json": REQUEST | {"enabled": "yes"}}, 400),
        ({"json": REQUEST | {"defaults": {"group": 1}}}, 400),
        ({"json": REQUEST | {"defaults": []}}, 400),
    ],
)
def test_page_answers_only_its_own_requests(app: flask.Flask, sent: dict[str, Any], status: int) -> None:
    response = app.test_client().post("/preview", **sent)
    assert response.status_code == status
    assert status != 400 or "manifest" in response.get_json()["message"]


def test_webhook_answers_while_others_connect_and_say_nothing(webhook: WebhookClient, app: flask.Flask) -> None:
    with socket.create_connection((LOOPBACK, webhook.port)):
        response = app.test_client().post("/preview", json=REQUEST | {"manifest": DEPLOYMENT})
    assert response.get_json()["reviews"] == 2


def test_cpu_watchdog_sets_no_limit_without_a_clock_for_threads(monkeypatch: pytest.MonkeyPatch) -> None:
    """macOS has no such clock."""
    monkeypatch.delattr(time, "pthread_getcpuclockid", raising=False)
    with cpu_watchdog() as budget:
        assert budget.run(time.sleep, 0.4) is None  # it would be checked after 0.25 s
