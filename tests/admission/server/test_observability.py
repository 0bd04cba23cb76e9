"""Test what an operator sees: health, metrics and the log."""

import contextlib
import http.client
import itertools
import json
import socket
from pathlib import Path

import pytest
from prometheus_client.parser import text_string_to_metric_families

from testbed.controlplane.client import wait_for
from testbed.processes.faulty_serve import SLOW_SECONDS
from testbed.processes.server import WebhookServer, encode_request
from testbed.samples.reviews import SERVICE, encode_json, padded_pod, pod, review
from tests.support.platforms import needs_proc
from webhook.admission.server.metrics import ServeMetrics
from webhook.common.runtime.metrics import PREFIX


def test_health_port_does_not_serve_reviews(server: WebhookServer) -> None:
    status, text = server.get("/mutate")
    assert status == 404
    assert "/readyz" in json.loads(text)["message"]


def test_reviews_are_counted_by_reason(server: WebhookServer) -> None:
    cases = {
        "Injected": pod(),
        "NotAnnotated": pod({}),
        "OptedOut": pod(SERVICE | {"habitat.sh/inject": "false"}),
        "Invalid": pod({"habitat.sh/service": "no spaces allowed"}),
        "NotAPod": {"kind": "ConfigMap", "apiVersion": "v1"},
    }
    for reason, obj in cases.items():
        before = server.metric("reviews_total", reason=reason)
        server.post(encode_json(review(obj)))
        assert server.metric("reviews_total", reason=reason) == before + 1
        assert server.lines()[-1]["reason"] == reason


def test_labels_are_bounded_and_every_series_exists_from_the_start(server: WebhookServer) -> None:
    server.post(encode_json(review(pod(SERVICE | {"habitat.sh/group": "unheard-of"}, namespace="secret-project"))))
    text = server.get("/metrics")[1]
    assert "unheard-of" not in text
    assert "secret-project" not in text
    declared = ServeMetrics().exposition.declared
    result: dict[str, set[tuple[tuple[str, str], ...]]] = {name: set() for name in declared}
    for family in text_string_to_metric_families(text):
        for sample in family.samples:
            if sample.name in result:
                result[sample.name].add(tuple(sample.labels.items()))
            elif family.name.startswith(PREFIX):
                assert declared[family.name].kind == "histogram"
    for name, metric in declared.items():
        if metric.kind != "histogram" and name != "habitat_webhook_build_info":
            series = itertools.product(
                *([(label, value) for value in values] for label, values in metric.labels.items())
            )
            assert result[name] == set(series), name


def test_log_has_one_line_for_a_decision_and_no_values(server: WebhookServer) -> None:
    server.post(encode_json(review(uid="line-1", dryRun=True)))
    line = server.wait_for_line("review", uid="line-1")
    assert line.keys() == {
        "time", "level", "message", "uid", "namespace", "owner", "operation", "decision", "reason", "container", "ops",
        "warnings", "problems", "dry_run", "duration_ms",
    }  # fmt: skip
    assert (line["namespace"], line["owner"]) == ("shop", "ReplicaSet/redis-5d8f")
    assert (line["decision"], line["reason"], line["container"]) == ("inject", "Injected", "redis")
    assert line["ops"] > 0
    assert line["dry_run"] is True
    assert line["duration_ms"] > 0
    server.post(
        encode_json(review(pod(SERVICE | {"habitat.sh/config": "a = 'hunter2'", "habitat.sh/org": "hunter 3"})))
    )
    assert server.lines()[-1]["problems"] == ["habitat.sh/org"]
    assert not [secret for secret in ("hunter", "swordfish") if secret in server.output.read_text()]


def test_log_level_warning_drops_decisions_and_keeps_refusals(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--log-level", "warning") as server:
        server.post(encode_json(review()))
        server.post(b"nonsense")
        assert server.wait_for_line("the body is not JSON")["level"] == "warning"
        assert [line["message"] for line in server.lines() if line["level"] == "info"] == ["serving"]


def test_engine_error_is_http_500_with_the_uid_in_log_and_response(faulty: WebhookServer) -> None:
    with faulty.expect_errors("internal"):
        status, reply = faulty.post(encode_json(review(uid="fail-1")))
    assert (status, reply["kind"], reply["code"]) == (500, "Status", 500)
    assert "fail-1" in reply["message"]
    assert "quoting" not in json.dumps(reply)
    line = faulty.wait_for_line("habitat-webhook failed to review request")
    assert (line["level"], line["uid"], line["namespace"]) == ("error", "fail-1", "shop")
    assert line["exception"].endswith("RuntimeError")
    assert "testbed/processes/faulty_serve.py" in line["exception"]
    assert "quoting" in line["exception"], "the line of code"
    assert "quoting fail-1" not in line["exception"], "an exception's own text could quote the pod"
    assert faulty.serves_review(), "the next review succeeds"
    assert faulty.post(encode_json(review(padded_pod(), uid="fail-2")))[0] == 500, "in a thread too"


@pytest.mark.parametrize("size", [10, 100_000])
def test_slow_review_is_measured(faulty: WebhookServer, size: int) -> None:
    before = faulty.metric("review_duration_seconds_sum", endpoint="mutate")
    faulty.post(encode_json(review(padded_pod(size), uid="slow")))
    assert faulty.metric("review_duration_seconds_sum", endpoint="mutate") >= before + SLOW_SECONDS


def test_client_that_disconnects_before_its_response_does_no_harm(faulty: WebhookServer) -> None:
    with faulty.expect_errors("internal", 0):
        for size in (10, 100_000):
            with faulty.connect() as connection:
                connection.sendall(encode_request(encode_json(review(padded_pod(size), uid=f"slow-{size}"))))
            faulty.wait_for_line("review", uid=f"slow-{size}")
        wait_for("the connections' end", lambda: faulty.metric("connections") == 1)
        assert faulty.serves_review()


def resident_kib(pid: int) -> int:
    status = Path(f"/proc/{pid}/status").read_text()
    return int(status.partition("VmRSS:")[2].split()[0])


@needs_proc
def test_memory_stays_flat_over_many_reviews(tmp_path: Path) -> None:
    with WebhookServer(tmp_path) as server, contextlib.closing(server.client()) as client:
        bodies = [encode_json(review(padded_pod(size))) for size in (10, 5_000, 40_000)]

        def post(times: int) -> int:
            for number in range(times):
                client.request("POST", "/mutate", bodies[number % 3], {"Content-Type": "application/json"})
                assert client.getresponse().read()
            return resident_kib(server.worker)

        warm = post(600)
        assert post(1500) < warm + 2 * 1024


def test_server_listens_on_ipv6_addresses(tmp_path: Path) -> None:
    """This is what the chart configures with `listenAddress="[::]"`."""
    with WebhookServer(tmp_path, "--listen=[::1]:0", "--metrics-listen=[::1]:0") as server:
        reported = server.wait_for_line("serving", listen=f"[::1]:{server.port}")
        with contextlib.closing(http.client.HTTPConnection(reported["metrics_listen"], timeout=10)) as client:
            client.request("GET", "/livez")
            assert client.getresponse().status == 200
        assert server.trust is not None
        with socket.create_connection(("::1", server.port), timeout=10) as plain:
            server.trust.wrap_socket(plain, server_hostname="localhost").close()
