"""Test the Flask application with its test client."""

import io
import json
from concurrent.futures import Future
from threading import Timer
from unittest.mock import Mock

import pytest
from flask.testing import FlaskClient

from testbed.samples.reviews import encode_json, review, review_in_process
from webhook.admission.context import ContextBuilder
from webhook.admission.lookups import NamespaceError, NamespacePending
from webhook.admission.server.app import MAX_BODY_BYTES, create_app
from webhook.admission.server.metrics import ServeMetrics
from webhook.admission.server.reviewer import Reviewer
from webhook.common.runtime.log import Log
from webhook.inject.annotations.context import EngineSettings

JSON = "application/json"
VALID = encode_json(review())


class Application:
    """The application with its metrics and its log."""

    def __init__(self, contexts=None) -> None:
        self.metrics, self.log = ServeMetrics(), io.BytesIO()
        reviewer = Reviewer(contexts or ContextBuilder(EngineSettings()), self.metrics, Log("info", self.log))
        self.client: FlaskClient = create_app(reviewer).test_client()

    def errors(self, kind: str) -> float | None:
        return self.metrics.exposition.registry.get_sample_value("habitat_webhook_errors_total", {"kind": kind})


def test_mutate_responds_with_the_bytes_of_the_engine() -> None:
    response = Application().client.post(
        "/mutate?timeout=5s", data=VALID, content_type="Application/JSON; charset=utf-8"
    )
    assert (response.content_type, response.data) == (JSON, review_in_process(VALID).body)


REFUSED = [
    ({"data": b"{"}, 400, "bad_request", "not JSON"),
    ({"data": b"[" * 100_000 + b"]" * 100_000}, 400, "bad_request", "not JSON"),
    ({"data": encode_json(review({}))}, 400, "bad_request", "request.object"),
    ({"path": "/validate"}, 400, "bad_request", "no pod template"),
    *(({"content_type": value}, 415, "media_type", JSON) for value in ("text/plain", "application/yaml", "")),
    *(({"method": value}, 405, "method", "POST /mutate") for value in ("GET", "PUT", "DELETE", "OPTIONS", "PATCH")),
    *(
        ({"path": value}, 404, "not_found", "POST /mutate")
        for value in ("/", "/mutate/", "/metrics", "/livez", "/static/x")
    ),
    ({"data": None}, 411, "length", "Content-Length"),
    ({"environ_overrides": {"CONTENT_LENGTH": str(MAX_BODY_BYTES + 1)}}, 413, "too_large", str(MAX_BODY_BYTES)),
]


@pytest.mark.parametrize(("change", "code", "kind", "words"), REFUSED, ids=[row[2] for row in REFUSED])
def test_bad_request_gets_a_status_and_is_counted(change: dict, code: int, kind: str, words: str) -> None:
    application = Application()
    request = {"path": "/mutate", "method": "POST", "data": VALID, "content_type": JSON} | change
    response = application.client.open(**request)
    status = response.get_json()
    assert (response.status_code, status["code"], status["kind"], status["status"]) == (code, code, "Status", "Failure")
    assert words in status["message"]
    assert response.headers.get("Allow") == ("POST" if code == 405 else None)
    assert application.errors(kind) == 1
    assert b"exception" not in application.log.getvalue()


def test_review_blocks_for_its_namespace_in_other_servers() -> None:
    lookup = Future()

    def build_context(request, finished_lookup=None):
        if finished_lookup is None:
            Timer(0, lookup.set_exception, [NamespaceError("no route")]).start()
            raise NamespacePending(lookup)
        return finished_lookup.result(timeout=0)

    application = Application(Mock(build=build_context))
    response = application.client.post("/mutate", data=VALID, content_type=JSON)
    assert (response.status_code, response.get_json()["message"], application.errors("namespace")) == (
        503,
        "no route",
        1,
    )


def test_bug_outside_the_engine_is_a_status_500_without_its_text(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("webhook.admission.server.reviewer.parse_pod_review", Mock(side_effect=KeyError("swordfish")))
    application = Application()
    response = application.client.post("/mutate", data=VALID, content_type=JSON)
    assert (response.status_code, response.get_json()["kind"], application.errors("internal")) == (500, "Status", 1)
    assert json.loads(application.log.getvalue())["exception"].endswith("KeyError")
    assert b"swordfish" not in response.data + application.log.getvalue()
