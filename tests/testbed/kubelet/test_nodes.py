"""A simulated kubelet recognizes from the API server's response that a pod has been replaced."""

import contextlib
import json
from collections.abc import Iterator
from functools import partial

import pytest

from testbed.controlplane.client import Cluster
from testbed.kubelet.api import KubeletClient
from testbed.kubelet.nodes import is_gone
from webhook.common.kube.errors import ApiError


@pytest.fixture
def client(cluster: Cluster) -> Iterator[KubeletClient]:
    with contextlib.closing(KubeletClient.of(cluster.access)) as client:
        yield client


def test_pod_that_has_replaced_another_is_neither_changed_nor_deleted(
    cluster: Cluster, namespace: str, client: KubeletClient
) -> None:
    pod = {"kind": "Pod", "metadata": {"name": "fluid"}, "spec": {"containers": [{"name": "main", "image": "main"}]}}
    cluster.kubectl("create", "-n", namespace, "-f", "-", input=json.dumps({"apiVersion": "v1"} | pod))
    path = f"/api/v1/namespaces/{namespace}/pods/fluid"
    change = {"metadata": {"uid": "another"}, "status": {"phase": "Failed"}}
    for call in (partial(client.remove, path, "another"), partial(client.patch, f"{path}/status", change)):
        with pytest.raises(ApiError) as refused:
            call()
        assert is_gone(refused.value)
    assert "deletionTimestamp" not in client.get(path)["metadata"]
