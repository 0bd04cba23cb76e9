"""A webhook that is registered with the shared cluster."""

import uuid
from collections.abc import Iterator

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.webhook_config import registration
from testbed.processes.admission import Installed, wait_until_called
from testbed.processes.server import WebhookServer


@pytest.fixture(scope="module")
def installed(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Installed]:
    run = f"r{uuid.uuid4().hex[:8]}"
    with WebhookServer(tmp_path_factory.mktemp("webhook")) as server:
        configuration = registration(server.url, server.files.ca.read_bytes(), name=f"habitat-{run}")
        for entry in configuration["webhooks"]:
            entry["namespaceSelector"]["matchExpressions"].append({"key": "run", "operator": "In", "values": [run]})
        webhook = Installed(cluster, server, run)
        with cluster.temporary(configuration), webhook.namespace() as namespace:
            wait_until_called(cluster, namespace)
            yield webhook
