"""The route /guard-rollout: what it reads, that it fails open, and its effect on a real StatefulSet controller."""

import json
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation import rights
from testbed.installation.webhook_config import VALIDATING, registration
from testbed.processes.server import WebhookServer
from testbed.servers.apiserver import FakeApiServer, fake_api_server
from tests.admission.server.unscheduled_group import UnscheduledGroup
from tests.admission.stateful_sets import OWNER, deletion_review, pod, stateful_set, timestamp
from webhook.admission.request import MAX_VALUES
from webhook.admission.server import rollout_guard
from webhook.admission.server.app import create_app
from webhook.admission.server.metrics import ServeMetrics
from webhook.common.kube.client import Client
from webhook.common.runtime.log import Log


class Guarded:
    """A guard whose StatefulSet lacks db-2, so that it delays the deletion of db-1."""

    def __init__(self, api: FakeApiServer) -> None:
        self.api, self.metrics = api, ServeMetrics()
        api["statefulsets/db"] = stateful_set()
        api["pods/db-0"] = api["pods/db-1"] = pod("old down=1", time.time())
        self.client = Client.connect(api.kubeconfig)
        self.guard = rollout_guard.RolloutGuard(self.client, self.metrics, Log("error"))

    def post(self, **changes: Any) -> Any:
        body = deletion_review(**changes)
        return create_app(guard=self.guard).test_client().post("/guard-rollout", data=body, mimetype="application/json")

    def counted(self, result: str) -> bool:
        return f'rollout_reviews_total{{result="{result}"}} 1.0' in self.metrics.text().decode()


@pytest.fixture
def guarded(tmp_path: Path) -> Iterator[Guarded]:
    with fake_api_server(tmp_path) as api:
        guarded = Guarded(api)
        yield guarded
        guarded.guard.stop()
        guarded.client.close()


def test_guard_reads_objects_by_name_and_says_what_it_waits_for(guarded: Guarded) -> None:
    response = guarded.post().json["response"]
    assert (response["allowed"], response["status"]["code"], response["status"]["details"]) == (False, 429, {})
    assert response["status"]["message"].endswith("waits for db-2 to be created")
    read = [path.partition("/shop/")[2] for path, _ in guarded.api.requests]
    assert read == ["statefulsets/db", "pods/db-0", "pods/db-1", "pods/db-2"]
    assert guarded.counted("delayed")


@pytest.mark.parametrize(
    "changes",
    [
        {"userInfo": {"username": "admin"}},
        {"userInfo": None},
        {"oldObject": None},
        {"owner": OWNER | {"kind": "ReplicaSet"}},
        {"owner": OWNER | {"uid": "guessed"}},
        {"owner": OWNER | {"name": "deleted"}},
        {"owner": OWNER | {"name": "../../pods/db-0"}},
        {"name": "db-3"},
    ],
    ids=str,
)
def test_guard_allows_other_deletions_without_reading_a_pod(guarded: Guarded, changes: dict[str, Any]) -> None:
    assert guarded.post(**changes).json["response"] == {"uid": "u", "allowed": True}
    assert not [path for path, _ in guarded.api.requests if "/pods/" in path]


@pytest.mark.parametrize(
    "responses",
    [{"statefulsets/db": 403}, {"pods/db-0": 500}, {"statefulsets/db": stateful_set(replicas=2**31 - 1)}],
    ids=["no permission", "an error", "too many replicas"],
)
def test_guard_allows_what_it_cannot_read(guarded: Guarded, responses: dict[str, Any]) -> None:
    guarded.api.update(responses)
    assert guarded.post().json["response"]["allowed"]
    assert guarded.counted("unchecked")


def test_guard_allows_after_its_deadline(guarded: Guarded, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rollout_guard, "DEADLINE_SECONDS", 0)
    assert guarded.post().json["response"]["allowed"]
    assert guarded.counted("unchecked")


@pytest.mark.parametrize(("changes", "status"), [({"operation": "UPDATE"}, 400), ({"x": [10] * MAX_VALUES}, 413)])
def test_guard_leaves_invalid_reviews_to_the_failure_policy(guarded: Guarded, changes: Any, status: int) -> None:
    assert guarded.post(**changes).status_code == status


def test_real_controller_waits_for_a_new_pod_and_then_continues(
    cluster: Cluster, namespace: str, tmp_path: Path
) -> None:
    """Without the guard, the controller of each supported release would delete db-1 while db-0 starts."""
    group = UnscheduledGroup(cluster, namespace)
    old = [group.wait_for_pod(ordinal) for ordinal in range(3)]
    for ordinal in range(3):
        group.set_ready(ordinal, "True")
    with (
        rights.installed(cluster, rights.SERVE, account=rights.SERVE_ACCOUNT) as role,
        WebhookServer(tmp_path, f"--kubeconfig={role.kubeconfig()}") as server,
    ):
        ca = server.files.ca.read_bytes()
        with cluster.temporary(registration(server.url, ca, kind=VALIDATING, name=namespace, namespaces=[namespace])):
            cluster.wait("all pods", lambda: cluster.administer("GET", group.path)["status"]["availableReplicas"] == 3)
            group.patch(group.path, {"spec": {"template": {"metadata": {"annotations": {"release": "2"}}}}})
            group.wait_for_pod(2, other_than=old[2])
            cluster.wait("the guard", lambda: group.refusal(0).endswith("waits for db-2 to become Ready"))
            assert not group.refusal(0, "system:serviceaccount:kube-system:generic-garbage-collector")

            cluster.administer("DELETE", f"{group.pods}/db-0")
            group.wait_for_pod(0, other_than=old[0])
            group.set_ready(1, "False", seconds_ago=0)
            group.set_ready(2, "True")
            events = f"/api/v1/namespaces/{namespace}/events?fieldSelector=reason=FailedDelete"
            cluster.wait("an Event", lambda: "to become Ready" in json.dumps(cluster.administer("GET", events)))
            assert group.wait_for_pod(1) == old[1]

            ready_at = int(time.time())
            group.set_ready(0, "True", seconds_ago=0)
            group.wait_for_pod(1, other_than=old[1])
            created = cluster.administer("GET", f"{group.pods}/db-1")["metadata"]["creationTimestamp"]
            assert created >= timestamp(ready_at + 2), "the rollout did not wait for minReadySeconds"
