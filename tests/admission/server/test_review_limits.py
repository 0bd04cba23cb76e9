"""Test that no review can take more than its share of time and memory."""

from pathlib import Path

import pytest

from testbed.controlplane.client import wait_for
from testbed.processes.server import WebhookServer, encode_request, expect_response
from testbed.samples.reviews import encode_json, padded_pod, pod, review
from tests.support.platforms import needs_linux
from webhook.admission.request import MAX_VALUES
from webhook.admission.server.app import MAX_BODY_BYTES
from webhook.admission.server.reviewer import MAX_INLINE_ITEMS


@pytest.mark.parametrize("size", [10, 100_000], ids=["in the main loop", "in a thread"])
@needs_linux("the CPU clock of another thread")
def test_endless_review_is_interrupted_and_the_next_one_succeeds(faulty: WebhookServer, size: int) -> None:
    for uid in (f"loop-{size}-1", f"loop-{size}-2"):
        with faulty.expect_errors("internal"):
            status, reply = faulty.post(encode_json(review(padded_pod(size), uid=uid)))
        assert (status, uid in reply["message"]) == (500, True)
        line = faulty.wait_for_line("habitat-webhook failed to review request", uid=uid)
        assert line["exception"].endswith("CpuLimitError")
        assert faulty.serves_review()
    assert all(line["pid"] == faulty.worker for line in faulty.lines() if "pid" in line), "the worker was not replaced"


MANY = [f"a{number:020}" for number in range(MAX_INLINE_ITEMS)]
COSTLY = {
    "bytes": padded_pod(100_000),
    "args": pod() | {"spec": {"containers": [{"name": "app", "args": MANY}]}},
    "command": pod() | {"spec": {"containers": [{"name": "app", "command": MANY}]}},
    "annotations": pod() | {"metadata": {"annotations": dict.fromkeys(MANY, "")}},
}


@pytest.mark.parametrize("many", COSTLY)
def test_costly_review_does_not_block_ordinary_ones(tmp_path: Path, many: str) -> None:
    with WebhookServer(tmp_path, faulty=True) as server, server.connect() as costly:
        costly.sendall(encode_request(encode_json(review(COSTLY[many], uid="held"))))
        wait_for("the review to begin", lambda: server.metric("in_flight_requests") == 1)
        assert server.serves_review(uid="release")
        expect_response(costly, "held")


def test_object_with_too_many_values_is_denied_without_parsing(faulty: WebhookServer) -> None:
    dense = pod() | {"spec": {"containers": [{}] * MAX_VALUES}}
    body = encode_json(review(dense, uid="dense-1"))
    assert len(body) < MAX_BODY_BYTES
    with faulty.expect_errors("too_large"):
        status, reply = faulty.post(body)
    response = reply["response"]
    assert (status, response["uid"], response["allowed"]) == (200, "dense-1", False)
    assert response["status"]["code"] == 422
    assert f"habitat-webhook allows {MAX_VALUES}" in response["status"]["message"]


def test_body_with_too_many_values_and_no_uid_is_a_bad_request(faulty: WebhookServer) -> None:
    status, reply = faulty.post(b'{"a":[' + b"{}," * MAX_VALUES + b"{}]}")
    assert status == 400
    assert "allows" in reply["message"]
