"""A separate control plane for this folder, because an installation's cluster-scoped names must be unique."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.controlplane.client import Cluster
from testbed.controlplane.cluster import ControlPlane
from testbed.installation.webhook_config import shipped
from tests.docs.shop import admission_error, install, register

SHOP_COLLECTIONS = (
    *(f"/apis/apps/v1/namespaces/shop/{resource}" for resource in ("deployments", "replicasets")),
    *(f"/api/v1/namespaces/shop/{resource}" for resource in ("pods", "events")),
)


@pytest.fixture(scope="package")
def cluster(programs: dict[str, Path]) -> Iterator[Cluster]:
    with ControlPlane() as control_plane:
        install(control_plane)
        yield control_plane


@pytest.fixture
def webhook_down(cluster: Cluster) -> Iterator[Cluster]:
    """Register a webhook that is unreachable. The namespace `shop` is enabled for injection, and empty."""
    register(cluster)
    cluster.wait("the API server to call the webhook", lambda: admission_error(cluster))
    yield cluster
    cluster.delete(shipped())
    cluster.wait("the API server to stop calling the webhook", lambda: not admission_error(cluster))
    cluster.wait(
        "an empty namespace", lambda: not any(cluster.administer("DELETE", path)["items"] for path in SHOP_COLLECTIONS)
    )
    label = {"metadata": {"labels": {"habitat.sh/injection": "enabled"}}}
    cluster.patch("/api/v1/namespaces/shop", label)
