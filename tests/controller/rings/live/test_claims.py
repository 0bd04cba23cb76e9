"""Test on a real API server that the controller's account can tell when a PersistentVolumeClaim was created."""

import contextlib
from datetime import datetime

from testbed.rings.installation import Installation
from testbed.rings.observing import admin_request
from webhook.common.kube.client import Client
from webhook.common.runtime.log import Log
from webhook.controller.leaders.staleness import read_claim


def test_claim_has_the_time_of_its_creation_and_a_missing_one_has_none(rings: Installation, namespace: str) -> None:
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    path, body = (
        f"/api/v1/namespaces/{namespace}/persistentvolumeclaims",
        {"metadata": {"name": "data-0"}, "spec": spec},
    )
    created = admin_request(rings, "POST", path, body, expected=201)["metadata"]["creationTimestamp"]
    with contextlib.closing(Client.connect(rings.kubeconfig)) as client:
        times = [read_claim(client, Log("error"), namespace, name).created for name in ("data-0", "data-1")]
    assert times == [datetime.fromisoformat(created).timestamp(), None]
