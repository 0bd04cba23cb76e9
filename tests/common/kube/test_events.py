import contextlib
import os
import re
import threading
from collections.abc import Iterator
from typing import Any
from unittest.mock import Mock

import pytest

from testbed.controlplane.client import Cluster, wait_for
from testbed.servers.apiserver import FakeApiServer
from tests.common.kube.conftest import CapturedLog
from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.ring_codes import RingCode
from webhook.common.kube.client import ApiError, Client
from webhook.common.kube.events import Recorder

SECONDS = 60
CONTROLLER = "habitat.sh/controller"


def service(namespace: str, name: str = "habitat-ring-default", uid: str = "") -> dict[str, str]:
    return {"apiVersion": "v1", "kind": "Service", "namespace": namespace, "name": name, "uid": uid or f"uid-{name}"}


@contextlib.contextmanager
def recording(client: Any, log: CapturedLog, **constants: float) -> Iterator[tuple[Recorder, list[int]]]:
    """Yield a recorder, and the numbers of Events that it has dropped."""
    dropped: list[int] = []
    with pytest.MonkeyPatch.context() as patch:
        for name, value in constants.items():
            patch.setattr(f"webhook.common.kube.events._{name.upper()}", value)
        recorder = Recorder(client, controller=CONTROLLER, instance="pod-0", log=log, dropped=dropped.append)
        recorder.start()
        try:
            yield recorder, dropped
        finally:
            recorder.stop(SECONDS)


# With a real API server


def test_event_is_shown_by_kubectl(client: Client, cluster: Cluster, namespace: str, log: CapturedLog) -> None:
    body = {"metadata": {"name": "web"}, "spec": {"ports": [{"port": 80}]}}
    created = client.create(f"/api/v1/namespaces/{namespace}/services", body)
    regarding = service(namespace, "web", created["metadata"]["uid"])
    with recording(client, log) as (recorder, dropped):
        recorder.event(regarding, RingCode.SERVICE_FOREIGN, "it is not ours")
    described = cluster.kubectl("describe", "service", "web", "-n", namespace)
    assert re.search(rf"Warning +ForeignService .* {CONTROLLER} +it is not ours\n", described)
    assert "service/web" in cluster.kubectl("get", "events", "-n", namespace)
    (event,) = events(client, namespace)
    assert (event["action"], event["reportingInstance"]) == ("Reconcile", "pod-0")
    assert (dropped, log.lines) == ([], [])


def test_event_counts_up_for_each_object(client: Client, cluster: Cluster, namespace: str, log: CapturedLog) -> None:
    with recording(client, log, repeat_seconds=0.2) as (recorder, _):
        for _ in range(3):
            recorder.event(service(namespace), EventReason.RING_HEALED, "the Service had drifted")
        recorder.event(service(namespace, "other"), EventReason.RING_HEALED, "the Service had drifted")
        wait_for("both events", lambda: len(events(client, namespace)) == 2)
        for _ in range(4):
            recorder.event(service(namespace), EventReason.RING_HEALED, "the Service had drifted")
        wait_for("the count", lambda: counts(client, namespace) == [0, 7])
        assert "x7 over" in cluster.kubectl("events", "-n", namespace)
        client.delete(path(namespace))  # as the API server does after an hour
        recorder.event(service(namespace), EventReason.RING_HEALED, "the Service had drifted")
    assert counts(client, namespace) == [8]


def test_event_may_have_long_texts_and_no_namespace(client: Client, namespace: str, log: CapturedLog) -> None:
    name = namespace.ljust(253, "n")
    with recording(client, log) as (recorder, _):
        recorder.event(
            {"apiVersion": "v1", "kind": "Node", "name": name, "uid": "u"}, EventReason.RING_HEALED, "é" * 2000
        )
    assert [e["note"] for e in events(client, "default") if e["regarding"]["name"] == name] == ["é" * 512]


def test_event_in_a_terminating_namespace_is_dropped_quietly(client: Client, namespace: str, log: CapturedLog) -> None:
    maps = f"/api/v1/namespaces/{namespace}/configmaps"
    client.create(maps, {"metadata": {"name": "stays", "finalizers": ["test/stay"]}})
    client.delete(f"/api/v1/namespaces/{namespace}")
    with recording(client, log) as (recorder, dropped):
        recorder.event(service(namespace), EventReason.RING_HEALED, "too late")
        recorder.event(service("never-was"), EventReason.RING_HEALED, "nowhere")
        wait_for("both to be dropped", lambda: sum(dropped) == 2)
    client.patch(f"{maps}/stays", {"metadata": {"finalizers": None}})
    assert [line["level"] for line in log.with_message("event dropped")] == ["debug"] * 2


def path(namespace: str) -> str:
    return f"/apis/events.k8s.io/v1/namespaces/{namespace}/events"


def events(client: Client, namespace: str) -> list[dict[str, Any]]:
    """Return only our Events, because the cluster's own controllers write some too."""
    all_events = [item for items, _ in client.list(path(namespace)) for item in items]
    return [event for event in all_events if event.get("reportingController") == CONTROLLER]


def counts(client: Client, namespace: str) -> list[int]:
    return sorted((event.get("series") or {}).get("count", 0) for event in events(client, namespace))


# With a stand-in that records the writes


def patched_counts(api: FakeApiServer) -> list[int]:
    return [body["series"]["count"] for _, body in api.patches]


def test_recorder_delays_repeats_during_and_after_a_write(log: CapturedLog) -> None:
    api = FakeApiServer(hangs=True)
    with recording(api.client(), log) as (recorder, dropped):
        recorder.event(service("shop"), EventReason.RING_HEALED, "during")
        wait_for("the write that hangs", lambda: not recorder._heap)
        for note in ("during", "after", "last"):
            recorder.event(service("shop"), EventReason.RING_HEALED, note)
        api.gate.set()
        wait_for("the events", lambda: len(api.created) == 3)
        for note in ["after"] * 2000 + ["overtakes the repeats"]:
            recorder.event(service("shop"), EventReason.RING_HEALED, note)
        wait_for("the new event", lambda: len(api.created) == 4)
        assert patched_counts(api) == []
    assert (patched_counts(api), dropped) == ([2, 2001], [])  # written when it was stopped


def test_recorder_never_blocks_and_drops_events_beyond_the_limit(log: CapturedLog) -> None:
    api = FakeApiServer(hangs=True)
    with recording(api.client(), log, max_waiting=10) as (recorder, dropped):
        recorder.event(service("shop"), EventReason.RING_HEALED, "under way")
        wait_for("the write that hangs", lambda: not recorder._heap)
        for number in range(25):
            recorder.event(service("shop"), EventReason.RING_HEALED, f"number {number}")
        assert sum(dropped) == 15
        recorder.event(service("shop"), EventReason.RING_HEALED, "number 3")
        assert sum(dropped) == 15
        api.gate.set()
    assert len(api.created) == 11
    assert [body["series"]["count"] for body in api.created if "series" in body] == [2]
    recorder.event(service("shop"), EventReason.RING_HEALED, "after the end")
    assert sum(dropped) == 16


def test_namespace_with_many_events_leaves_room_for_those_of_others(log: CapturedLog) -> None:
    api = FakeApiServer(hangs=True)
    with recording(api.client(), log, writes_per_second=1e6) as (recorder, _):
        for number in range(1200):
            recorder.event(service("evil"), RingCode.NOT_SHARED, f"number {number}")
        recorder.event(service("bank"), EventReason.RING_FORMED, "new")
        api.gate.set()
        wait_for("the other's", lambda: [body for body in api.created if body["metadata"]["namespace"] == "bank"])
        assert len(api.created) < 110
        recorder.event(service("evil"), RingCode.NOT_SHARED, "there is room again")
        wait_for("that", lambda: api.created[-1]["note"] == "there is room again")


UNREACHABLE = ApiError(0, "NewConnectionError", "refused")


@pytest.mark.parametrize("failures", [[UNREACHABLE] * 8, [ApiError(403, "Forbidden", "no right")], [RuntimeError()]])
def test_recorder_drops_after_lasting_failures_and_retries_others(log: CapturedLog, failures: list[Exception]) -> None:
    api = FakeApiServer()
    api.on_call = Mock(side_effect=[*failures, UNREACHABLE, ApiError(503, "ServiceUnavailable", "starting"), None])
    with recording(api.client(), log, initial_retry_seconds=0.001) as (recorder, dropped):
        recorder.event(service("shop"), EventReason.RING_HEALED, "again")
        [line] = wait_for("it to be dropped", lambda: log.with_message("event dropped"))
        recorder.event(service("shop"), EventReason.RING_HEALED, "again")
        wait_for("the event", lambda: api.created)
    assert (sum(dropped), line["level"]) == (1, "warning")
    assert str(failures[0]) in line["error"]
    assert "series" not in api.created[0]


def test_recorder_limits_the_rate_of_writes(log: CapturedLog) -> None:
    api = FakeApiServer()
    with recording(api.client(), log, writes_per_second=0.001) as (recorder, _):
        for number in range(200):
            recorder.event(service("shop"), EventReason.RING_HEALED, f"number {number}")
        wait_for("the first ones", lambda: len(api.created) == 50)
        threading.Event().wait(0.2)
        assert len(api.created) == 50


def test_old_events_are_forgotten(log: CapturedLog) -> None:
    api = FakeApiServer()
    with recording(api.client(), log, window_seconds=0.01, max_waiting=5) as (recorder, _):
        for number in range(3):
            recorder.event(service("shop"), EventReason.RING_HEALED, "again")
            wait_for("the event", lambda number=number: len(api.created) == number + 1)
            threading.Event().wait(0.02)
    assert len(recorder._entries) == 1
    assert patched_counts(api) == []


def test_pending_events_are_written_at_the_end_after_a_fork(log: CapturedLog) -> None:
    """The gunicorn arbiter creates the recorder, and a forked worker uses it."""
    api = FakeApiServer(hangs=True)
    recorder = Recorder(api.client(), controller=CONTROLLER, instance="pod-0", log=log, dropped=print)
    child = os.fork()
    if not child:
        recorder.start()
        recorder.event(service("shop"), EventReason.INJECTION_WARNING, "something will surprise")
        threading.Timer(0.3, api.gate.set).start()
        recorder.stop(SECONDS)
        os._exit(len(api.created))
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 1
