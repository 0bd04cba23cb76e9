"""Operate a StatefulSet on a real API server."""

import time
from typing import Any

from testbed.controlplane.client import Cluster
from tests.admission.stateful_sets import timestamp
from webhook.admission.rollouts import STATEFUL_SET_CONTROLLER


class UnscheduledGroup:
    """A StatefulSet whose pods no kubelet runs, so that the test decides when they are Ready."""

    def __init__(self, cluster: Cluster, namespace: str, min_ready_seconds: int = 2) -> None:
        self.cluster, self.namespace = cluster, namespace
        self.pods = f"/api/v1/namespaces/{namespace}/pods"
        self.path = f"/apis/apps/v1/namespaces/{namespace}/statefulsets/db"
        labels = {"habitat.sh/topology": "leader"}
        pod_spec = {"schedulerName": "none", "containers": [{"name": "db", "image": "db"}]}
        spec = {
            "replicas": 3,
            "podManagementPolicy": "Parallel",
            "minReadySeconds": min_ready_seconds,
            "serviceName": "db",
        }
        spec |= {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod_spec}}
        cluster.administer("POST", self.path.removesuffix("/db"), {"metadata": {"name": "db"}, "spec": spec})

    def patch(self, path: str, body: Any, expected: tuple[int, ...] = (200,)) -> None:
        headers = {"Content-Type": "application/merge-patch+json"}
        status, response = self.cluster.request("PATCH", path, body, headers=headers)
        assert status in expected, response

    def wait_for_pod(self, ordinal: int, other_than: str = "") -> str:
        """Return the uid of a pod."""

        def uid() -> str | None:
            found = self.cluster.request("GET", f"{self.pods}/db-{ordinal}")[1]["metadata"].get("uid")
            return found if found != other_than else None

        return self.cluster.wait(f"a new pod db-{ordinal}", uid)

    def set_ready(
        self, ordinal: int, status: str, seconds_ago: float = 60, *, uid: str = "", served: bool = True
    ) -> None:
        """Report a running pod's readiness, and whether it has ever been Ready. With `uid`, that pod may be gone."""
        since, path = time.time() - seconds_ago, f"{self.pods}/db-{ordinal}/status"
        conditions = [{"type": "Ready", "status": status, "lastTransitionTime": timestamp(since)}]
        started = timestamp(since - 60 if served else since)
        body = {"status": {"phase": "Running", "conditions": conditions, "startTime": started}}
        if uid:
            self.patch(path, body | {"metadata": {"uid": uid}}, (200, 404, 409, 422))
        else:
            self.patch(path, body)

    def refusal(self, ordinal: int, user: str = STATEFUL_SET_CONTROLLER) -> str:
        """Return why a user cannot delete a pod, or ""."""
        headers = {"Impersonate-User": user, "Impersonate-Group": "system:masters"}
        _, response = self.cluster.request("DELETE", f"{self.pods}/db-{ordinal}?dryRun=All", headers=headers)
        return response.get("message", "")
