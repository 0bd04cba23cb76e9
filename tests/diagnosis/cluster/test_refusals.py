"""Test which refusals `status` reports. tests/controller/rings/live tests them on a real API server."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from testbed.processes.command_line import template
from testbed.samples.ring_pods import injected_pod, stored
from testbed.servers.apiserver import FakeApiServer

Object = dict[str, Any]

QUOTA = 'Error creating: pods "web-abc-x" is forbidden: exceeded quota: full'
DENIED = 'Error creating: pods "web-abc-x" is forbidden: violates PodSecurity'
KEY = "secrets/habitat-ring-default-key"
FAILURE = {"type": "ReplicaFailure", "status": "True", "lastTransitionTime": "2020-01-01T00:00:00Z"}


def ago(seconds: float) -> str:
    return (datetime.now(UTC) - timedelta(seconds=seconds)).isoformat()


def event(reason: str, message: str, age: float = 0, *, kind: str = "ReplicaSet", action: str = "") -> Object:
    version = "batch/v1" if kind == "Job" else "apps/v1"
    return {
        "metadata": {"namespace": "shop"},
        "involvedObject": {"apiVersion": version, "kind": kind, "name": "web-abc", "uid": "u"},
        "reason": reason,
        "action": action,
        "message": message,
        "firstTimestamp": ago(3000),
        "lastTimestamp": ago(age),
    }


def pod(age: float = 3600, kind: str = "ReplicaSet", **metadata: str) -> Object:
    result = stored(injected_pod("web-0"), "10.0.0.1", owner="web-abc")
    result["metadata"] |= {"creationTimestamp": ago(age), **metadata}
    result["metadata"]["ownerReferences"][0] |= {"kind": kind, "apiVersion": "batch/v1" if kind == "Job" else "apps/v1"}
    return result


def creator(status: Object, revision: str = "2", **spec: Any) -> Object:
    metadata = {"uid": "u", "annotations": {"deployment.kubernetes.io/revision": revision}}
    return {"metadata": metadata, "spec": {"replicas": 4, "template": template(), **spec}, "status": status}


def messages(api: FakeApiServer, code: str) -> list[str]:
    report = api.json("status")
    return [f["message"] for part in (*report["rings"], report) for f in part["findings"] if f["code"] == code]


@pytest.mark.parametrize(
    ("kind", "raw", "pod_age", "is_reported"),
    [
        ("ReplicaSet", creator({"conditions": [FAILURE]}), None, True),
        ("ReplicaSet", creator({}), None, False),
        ("ReplicaSet", creator({"conditions": [FAILURE]}, replicas=0), None, False),
        ("ReplicaSet", creator({"conditions": [FAILURE]}, template={"spec": {}}), None, False),
        ("ReplicaSet", creator({"conditions": [FAILURE]}, template={"spec": {}}), 3600, True),
        ("ReplicaSet", creator({"conditions": [FAILURE]}) | {"metadata": {"uid": "another"}}, None, False),
        ("StatefulSet", creator({"replicas": 1}), 3600, True),
        ("StatefulSet", creator({"replicas": 1}), 10, False),
        ("StatefulSet", creator({"replicas": 4}), 3600, False),
        ("DaemonSet", creator({"desiredNumberScheduled": 2, "currentNumberScheduled": 1}), 3600, True),
        ("DaemonSet", creator({"desiredNumberScheduled": 2, "currentNumberScheduled": 2}), 3600, False),
        ("Job", creator({}), None, True),
        ("Job", creator({}, suspend=True), None, False),
        ("Job", creator({"active": 1}), None, False),
        ("Job", creator({"succeeded": 1}, completions=2), None, True),
        ("Job", creator({"conditions": [{"type": "Failed", "status": "True"}]}), None, False),
    ],
)
def test_failed_create_is_reported_while_the_workload_lacks_pods(
    api: FakeApiServer, kind: str, raw: Object, pod_age: float | None, is_reported: bool
) -> None:
    api.update({"events": [event("FailedCreate", DENIED, 60, kind=kind)], "web-abc": raw})
    api["pods"] = [pod(pod_age, kind)] if pod_age else []
    assert len(messages(api, "PodsRefused")) == is_reported


@pytest.mark.parametrize(
    ("message", "own", "total", "idle", "changes", "is_reported"),
    [
        pytest.param(QUOTA, {}, 4, 600, {}, True, id="stuck"),
        pytest.param(QUOTA, {}, 4, -60, {}, False, id="just progressed"),
        pytest.param(DENIED, {}, 4, -60, {}, True, id="no quota"),
        pytest.param(QUOTA, {"replicas": 1}, 4, 600, {}, False, id="new pod starts"),
        pytest.param(QUOTA, {}, 3, 20, {}, False, id="old pod has just gone"),
        pytest.param(QUOTA, {}, 3, 600, {}, True, id="new pod does not fit"),
        pytest.param(QUOTA, {}, 3, 600, {"terminating": True}, False, id="old pod terminates"),
        pytest.param(DENIED, {}, 4, 600, {"revision": "3"}, False, id="old ReplicaSet"),
        pytest.param("in namespace shop because it is being terminated", {}, 0, 600, {}, False, id="namespace"),
    ],
)
def test_rollout_is_reported_only_if_the_refusal_holds_it_up(
    api: FakeApiServer, message: str, own: Object, total: int, idle: int, changes: Object, is_reported: bool
) -> None:
    replica_set = creator({"conditions": [FAILURE], **own})
    replica_set["metadata"]["ownerReferences"] = [{"kind": "Deployment", "name": "web", "uid": "u", "controller": True}]
    conditions = [
        {"type": "Progressing", "status": "True", "reason": "ReplicaSetUpdated", "lastUpdateTime": ago(idle)},
        {"type": "Available", "status": "True"},
    ]
    api["deployments/web"] = creator({"replicas": total, "conditions": conditions}, changes.get("revision", "2"))
    api.update({"events": [event("FailedCreate", message)], "web-abc": replica_set})
    api["pods"] = [pod(deletionTimestamp=ago(-600))] if changes.get("terminating") else []
    assert len(messages(api, "PodsRefused")) == is_reported


@pytest.mark.parametrize(
    ("kind", "status"), [("Job", {}), ("DaemonSet", {"desiredNumberScheduled": 2}), ("StatefulSet", {})]
)
@pytest.mark.parametrize(("pod_age", "is_reported"), [(None, True), (3600, True), (30, False)])
def test_wait_for_a_quota_counts_from_the_first_refusal_since_the_last_pod(
    api: FakeApiServer, kind: str, status: Object, pod_age: float | None, is_reported: bool
) -> None:
    api["events"] = [event("FailedCreate", QUOTA, age, kind=kind) | {"firstTimestamp": ago(age)} for age in (-60, 60)]
    api.update({"web-abc": creator(status), "pods": [pod(pod_age, kind)] if pod_age else []})
    assert len(messages(api, "PodsRefused")) == is_reported


def test_workload_without_pods_is_an_error_with_a_bounded_and_escaped_reason(api: FakeApiServer) -> None:
    api["events"] = [event("FailedCreate", f"Error creating: no\x1b[2J{'!' * 9000}")]
    api["web-abc"] = creator({"conditions": [FAILURE]})
    result = api.run("status")
    line = "error PodsRefused: ReplicaSet/web-abc in namespace shop: the API server refuses its pods: no\\x1b[2J!!"
    assert (result.exit_code, line in result.stdout, result.stdout.count("!") < 1024) == (1, True, True)


@pytest.mark.parametrize("forbidden", ["events", "replicasets"])
def test_status_says_which_refusals_it_could_not_check(api: FakeApiServer, forbidden: str) -> None:
    api.update({"events": 403 if forbidden == "events" else [event("FailedCreate", DENIED)], "web-abc": 403})
    report = api.json("status")
    assert (report["ok"], report["refusalsUnchecked"]) == (True, [forbidden])


@pytest.mark.parametrize(
    ("history", "action", "secret", "expected"),
    [
        ([("WriteRefused", 20), ("WriteRefused", 10)], "WriteService", {}, ["10"]),
        ([("WriteRefused", 20), ("RefusalEnded", 10)], "WriteService", {}, []),
        ([("PodUpdateDenied", 10), ("RefusalEnded", 20)], "UpdatePod", {}, ["10"]),
        ([("RolloutNotStarted", 10)], "StartRollout", {}, ["10"]),
        ([("WriteRefused", 600)], "WriteService", {}, []),
        ([("WriteRefused", 10)], "CreateKey", {"metadata": {}}, []),
        ([("WriteRefused", 10)], "CreateKey", 403, ["10"]),
        ([("SecretNotVerified", 10)], "CreateKey", 403, []),
        ([("SecretNotVerified", 10)], "CreateKey", 404, ["10"]),
    ],
)
def test_refused_write_is_reported_while_it_holds_and_does_harm(
    api: FakeApiServer, history: list[tuple[str, int]], action: str, secret: Any, expected: list[str]
) -> None:
    api["events"] = [event(reason, str(age), age, action=action) for reason, age in history]
    api.update({"pods": [pod()], KEY: secret})
    assert messages(api, "WriteRefused") == expected


def test_refused_write_replaces_the_promise_of_a_repair(api: FakeApiServer) -> None:
    api["pods"] = [pod()]
    assert "within seconds" in api.run("status").stdout
    api["events"] = [event("WriteRefused", "no", action="WriteService")]
    assert "within seconds" not in api.run("status").stdout
