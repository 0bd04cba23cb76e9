"""Test `habitat-webhook status` on pods that are not ready: which logs it requests, and what it concludes."""

import json
import re
import time
from collections import Counter
from datetime import UTC, datetime
from email.utils import formatdate
from typing import Any
from unittest.mock import Mock

import pytest
from click.testing import Result

from testbed.samples.ring_pods import injected_pod, stored
from testbed.servers.apiserver import FakeApiServer
from testbed.servers.scripted import Request
from tests.support.kubelet_events import probe_event
from webhook.common.findings.pod_causes import Cause
from webhook.diagnosis.cluster import pod_logs
from webhook.diagnosis.cluster.connection import connect
from webhook.diagnosis.cluster.observed_pods import observe_pod
from webhook.diagnosis.cluster.pod_logs import MAX_LOGS, PodLogs
from webhook.diagnosis.cluster.reads import Reads
from webhook.diagnosis.status.reported import FlaggedPods
from webhook.inject.files import CONFIG_VOLUME

UNKNOWN_BIND = (
    b"[Err: 7] Invalid bind(s), database\n[2026-12-17T11:36:03Z ERROR hab_launch] Launcher exiting with code 86\n"
)
NO_QUORUM = b"web.default(SR): Waiting to execute hooks; election in progress, and we have no quorum.\n"


def crashing(name: str, code: int = 86, owner: str = "web-6d8f") -> dict[str, Any]:
    state = {"waiting": {"reason": "CrashLoopBackOff"}}
    return unready(name, state, {"terminated": {"exitCode": code, "reason": "Error"}}, owner)


def waiting(name: str, since: float | None = None) -> dict[str, Any]:
    started = datetime.fromtimestamp(since or time.time() - 60, UTC).isoformat()
    pod = unready(name, {"running": {"startedAt": started}}, {}, "web-6d8f")
    pod["metadata"]["creationTimestamp"] = started
    return pod


def unready(name: str, state: dict[str, Any], last: dict[str, Any], owner: str) -> dict[str, Any]:
    pod = stored(injected_pod(name, discovery="none"), ready=False, running=False, owner=owner)
    pod["metadata"]["ownerReferences"][0]["uid"] = owner
    pod["status"]["containerStatuses"] = [{"name": "web", "state": state, "lastState": last, "restartCount": 4}]
    return pod


def status(
    api: FakeApiServer, pods: list[dict[str, Any]], log: bytes | int, *options: str
) -> tuple[Result, dict[str, Any]]:
    """Return the command's result, and the query of each log request by pod name."""
    api.update(pods=pods, log=log)
    result = api.run("status", *options)
    return result, {path.split("/")[-2]: query for path, query in api.requests if path.endswith("/log")}


def test_crash_loop_is_explained_by_the_log_of_the_run_that_ended(api: FakeApiServer) -> None:
    result, queries = status(api, [crashing("web-1"), crashing("web-2")], UNKNOWN_BIND)
    assert result.exit_code == 1
    assert (
        "error UnknownBind: shop/web-1 and shop/web-2: the package does not declare the bind database" in result.stdout
    )
    query = {"container": "web", "tailLines": "200", "limitBytes": "262144", "previous": "true", "timestamps": "true"}
    assert queries == {"web-1": query}, "pods of a workload with the same exit code share one log"


def test_containers_that_a_probe_has_stopped_do_not_share_a_log(api: FakeApiServer) -> None:
    exited = b"hab-launch(SV): Child for service 'web.default' with PID 9 exited with code exit status: %d\n"
    api["web-2/log"] = exited % 4
    result, _ = status(api, [crashing("web-1", code=0), crashing("web-2", code=0)], exited % 3)
    assert "shop/web-1: the run hook exits with 3" in result.stdout
    assert "shop/web-2: the run hook exits with 4" in result.stdout


@pytest.mark.parametrize("ahead", [-3600, 3600])
def test_wrong_clock_of_this_machine_changes_neither_ages_nor_findings(
    ahead: int, api: FakeApiServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    now = time.time() + ahead
    monkeypatch.setattr(Request, "date_time_string", lambda _: formatdate(now, usegmt=True))
    late, young = waiting("web-1", now - 65), waiting("web-2", now - 2)
    result, queries = status(api, [late, young], NO_QUORUM, "-o", "wide")
    assert list(queries) == ["web-1"]
    assert "previous" not in queries["web-1"]
    assert "error NoQuorum: shop/web-1: " in result.stdout
    assert re.search(r"web-1 .* 6\ds ", result.stdout), result.stdout


USELESS = {"binary": b"\xff\xfe\x00" * 100_000, "escapes": b"\x1b[2J" * 80_000, "empty": b"", "forbidden": 403}


@pytest.mark.parametrize("log", USELESS.values(), ids=USELESS)
def test_status_explains_by_the_exit_code_without_a_useful_log(log: bytes | int, api: FakeApiServer) -> None:
    result, _ = status(api, [crashing("web-1", code=2)], log)
    guess = "the Supervisor exits with 2: it refuses its arguments"
    expected = {b"": guess, 403: f"{guess}; for details, you need permission to get pods/log"}
    message = expected.get(log, "the Supervisor's container exits with 2")
    assert f"error BadArguments: shop/web-1: {message}\n" in result.stdout
    assert "\x1b" not in result.stdout


def test_number_of_logs_is_bounded(api: FakeApiServer) -> None:
    pods = [crashing(f"web-{n}", owner=f"owner-{n}") for n in range(3 * MAX_LOGS)]
    result, queries = status(api, pods, UNKNOWN_BIND, "-o", "json")
    assert len(queries) == MAX_LOGS
    assert json.loads(result.stdout)["unchecked"] == [
        {"subject": "40 further logs", "reason": "a report reads only 20"}
    ]
    counts = Counter(f["code"] for f in json.loads(result.stdout)["findings"] for _ in f["pods"])
    assert counts == {"NotServing": 3 * MAX_LOGS, "UnknownBind": MAX_LOGS, "SupervisorExits": 2 * MAX_LOGS}


def test_pod_logs_are_cached_until_the_pod_is_ready(api: FakeApiServer) -> None:
    api["log"], raw = UNKNOWN_BIND, crashing("web-1")
    pod = observe_pod(raw)
    with connect(api.kubeconfig, "") as client:
        logs = PodLogs(Reads(client))
        for pods, reads in (([pod], 1), ([pod], 1), ([], 1), ([pod], 2)):
            causes = [reason.cause for reason in logs.examine(pods, time.time(), FlaggedPods())[0].values()]
            assert (causes, len(api.requests)) == ([Cause.UNKNOWN_BIND] * len(pods), reads)


@pytest.mark.parametrize(
    "line", [NO_QUORUM, b"web.default(SR): Waiting for service binds...\n"], ids=["election", "bind"]
)
def test_log_of_a_supervisor_that_waits_is_soon_read_again(api: FakeApiServer, monkeypatch, line: bytes) -> None:
    api["log"], raw, started_at = line, waiting("web-1"), time.monotonic()
    pod = observe_pod(raw)
    with connect(api.kubeconfig, "") as client:
        logs = PodLogs(Reads(client))
        for seconds, reads in ((0, 1), (1, 1), (5, 2)):
            monkeypatch.setattr(pod_logs, "time", Mock(monotonic=Mock(return_value=started_at + seconds)))
            logs.examine([pod], time.time(), FlaggedPods())
            assert len(api.requests) == reads


def creating(**annotations: str) -> dict[str, Any]:
    return stored(injected_pod("web-1", discovery="none", **annotations), running=False)


@pytest.mark.parametrize(
    ("annotation", "kind"), [("config_secret", "Secret"), ("config_map", "ConfigMap"), ("files_secret", "Secret")]
)
@pytest.mark.parametrize("may_get", [True, False])
def test_mounted_object_that_is_missing_is_an_error(api: FakeApiServer, annotation, kind, may_get) -> None:
    pod = creating(**{annotation: "gone"})
    if not may_get:
        message = f'MountVolume.SetUp failed for volume "x" : {kind.lower()} "gone" not found'
        api.update({f"{kind.lower()}s/gone": 403, "events": [probe_event(pod, message, "FailedMount")]})
    result, _ = status(api, [pod], 404)
    assert result.exit_code == 1
    assert f"error ReferenceMissing: shop/web-1: there is no {kind} gone" in result.stdout


@pytest.mark.parametrize(
    ("cause", "expected"),
    [
        (
            "references non-existent secret key: user.toml",
            "ReferenceMissing: shop/web-1: a Secret or ConfigMap lacks a key",
        ),
        ('secret "web" not found', "NotReady"),
    ],
    ids=["key", "created since"],
)
def test_event_about_a_mounted_object_that_exists_counts_only_for_a_key(api: FakeApiServer, cause, expected) -> None:
    pod = creating(config_secret="web")
    message = f'MountVolume.SetUp failed for volume "{CONFIG_VOLUME}" : {cause}'
    api.update(
        {"secrets/web": {"metadata": {"name": "web", "uid": "1"}}, "events": [probe_event(pod, message, "FailedMount")]}
    )
    assert expected in status(api, [pod], 404)[0].stdout


def test_claim_that_is_missing_is_an_error(api: FakeApiServer) -> None:
    pod, message = creating(), '0/3 nodes are available: persistentvolumeclaim "data" not found. preemption: 0/3 nodes'
    pod["status"]["conditions"] = [
        {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message}
    ]
    assert "ReferenceMissing: shop/web-1: there is no PersistentVolumeClaim data" in status(api, [pod], 404)[0].stdout
