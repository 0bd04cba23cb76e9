"""The demo's server passes valid requests of its own page on, and refuses all others."""

from pathlib import Path
from typing import cast

import pytest
from flask.testing import FlaskClient

import webhook.diagnosis.web
from testbed.demo.state import MAX_ENTRIES, State
from testbed.demo.web import create_demo_app
from tests.demo.sample import SampleDemo
from tests.diagnosis.web.dashboard.test_feed import received
from webhook.admission.watchdog import CpuWatchdog
from webhook.diagnosis.web.dashboard.feed import Feed
from webhook.diagnosis.web.playground.review import SendReview

STATIC = Path(webhook.diagnosis.web.__file__).parent / "static"
PATHS = ("/live/apply", "/live/dry-run", "/live/action")


def client_for(demo: SampleDemo | None) -> FlaskClient:
    without_playground = cast("SendReview", None), cast("CpuWatchdog", None)
    return create_demo_app(Feed(), Feed(), lambda: demo, *without_playground).test_client()


@pytest.fixture
def client() -> FlaskClient:
    return client_for(SampleDemo())


def test_page_is_the_playground_with_two_more_files(client: FlaskClient) -> None:
    plain = (STATIC / "index.html").read_text().splitlines()
    assert [line for line in client.get("/").text.splitlines() if line not in plain] == [
        '<link rel="stylesheet" href="/live/static/live.css">',
        '<script type="module" src="/live/static/live.js"></script>',
    ]


def test_action_is_refused_without_a_cluster() -> None:
    response = client_for(None).post("/live/action", json={"action": "kill-leader"})
    assert (response.status_code, response.json) == (409, {"message": "The cluster is not running."})


def test_action_is_refused_while_another_runs(client: FlaskClient) -> None:
    first, second = (client.post("/live/action", json={"action": action}) for action in ("kill-leader", "roll-out"))
    assert (first.status_code, first.json) == (202, {"entry": 1})
    assert (second.status_code, second.json) == (409, {"message": "Wait until the last action has finished."})


def test_apply_returns_what_kubectl_printed(client: FlaskClient) -> None:
    response = client.post("/live/apply", json={"manifest": "kind: Deployment", "policy": ""})
    assert response.json["accepted"]
    assert response.json["lines"][-1].endswith("created")


@pytest.mark.parametrize("path", PATHS)
def test_only_json_from_this_machine_is_accepted(client: FlaskClient, path: str) -> None:
    body = {"manifest": "", "policy": "", "action": ""}
    assert client.post(path, data=str(body), content_type="text/plain").status_code == 415
    assert client.post(path, json=body, headers={"Host": "example.com"}).status_code == 421


@pytest.mark.parametrize("body", [[], {}, {"manifest": 1, "action": None}, "kill-leader"])
@pytest.mark.parametrize("path", PATHS)
def test_request_without_its_fields_is_refused(client: FlaskClient, path: str, body: object) -> None:
    response = client.post(path, json=body)
    assert response.status_code == 400
    assert "send a JSON object with the string" in response.json["message"]


def test_story_keeps_the_newest_entries() -> None:
    state = State(())
    for number in range(MAX_ENTRIES + 3):
        state.add_line(state.start_entry(f"entry {number}"), "cluster", "It happened.")
    titles = [entry["title"] for entry in received(state.feed.follow())["story"]]
    assert titles == [f"entry {number}" for number in range(MAX_ENTRIES + 2, 2, -1)]
