"""Test how `status` finds the controller's Lease, and what it says if it cannot."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from testbed.controlplane.client import Cluster
from testbed.samples.ring_pods import injected_pod, stored
from testbed.servers.apiserver import FakeApiServer, webhook_deployment
from webhook.common.kube.times import micro_time
from webhook.common.names.rings import Ring
from webhook.diagnosis.status.lease import read_lease
from webhook.rings.core import service

OWN = "namespaces/hab/leases/habitat-webhook-controller"
DEFAULT = "namespaces/habitat-webhook/leases/habitat-webhook-controller"
DOWN, RUNS, UNKNOWN = (True, False), (False, False), (False, True)


def lease(age: float, seconds: int = 10) -> dict[str, Any]:
    renewed = micro_time(datetime.now(UTC) - timedelta(seconds=age))
    return {"metadata": {"name": "lease"}, "spec": {"renewTime": renewed, "leaseDurationSeconds": seconds}}


@pytest.fixture
def api(api: FakeApiServer) -> FakeApiServer:
    api["shop/pods"] = [stored(injected_pod("web"), "10.0.0.1")]
    api["services"] = [service.desired_service(Ring("shop", "default"))]
    api["secrets/habitat-ring-default-key"] = {"metadata": {}}
    return api


@pytest.mark.parametrize(
    ("deployments", "leases", "expected"),
    [
        ([webhook_deployment()], {OWN: (0,)}, RUNS),
        ([webhook_deployment()], {OWN: (60,)}, DOWN),
        ([webhook_deployment(replicas=0)], {OWN: (5, 1)}, RUNS),
        ([webhook_deployment()], {OWN: (100, 300)}, RUNS),
        ([webhook_deployment(replicas=0)], {OWN: (100, 300)}, DOWN),
        ([webhook_deployment(replicas=0)], {}, DOWN),
        ([webhook_deployment()], {}, UNKNOWN),
        ([webhook_deployment("--lease", "mine")], {OWN: (60,), "hab/leases/mine": (0,)}, RUNS),
        ([webhook_deployment(), webhook_deployment("--lease=b")], {OWN: (60,), "leases/b": (0,)}, RUNS),
        (
            [webhook_deployment(), webhook_deployment("--lease=b", "--watch-namespaces=other")],
            {OWN: (60,), "leases/b": (0,)},
            DOWN,
        ),
        (403, {DEFAULT: (60,)}, DOWN),
        ([], {}, UNKNOWN),
    ],
)
def test_status_judges_the_lease_that_the_deployment_names(
    api: FakeApiServer, deployments: object, leases: dict[str, tuple[int, ...]], expected: tuple[bool, bool]
) -> None:
    api.update({"apps/v1/deployments": deployments} | {path: lease(*times) for path, times in leases.items()})
    report = api.json("status")
    assert ("ControllerDown" in [f["code"] for f in report["findings"]], report["controllerUnchecked"]) == expected


def test_status_tells_a_team_that_it_could_not_check_the_controller(api: FakeApiServer) -> None:
    api.update({"apps/v1/deployments": 403, DEFAULT: 403})
    result = api.run("status")
    assert result.exit_code == 0
    assert (
        "\nnot checked, because you lack permission: the installation's permissions, whether the controller runs\n"
        in result.stdout
    )
    assert result.stdout.endswith(": nothing is wrong in what could be checked\n")


def test_status_needs_no_controller_in_a_namespace_without_pods(api: FakeApiServer) -> None:
    api.update({"shop/pods": [], DEFAULT: lease(600)})
    report = api.json("status")
    assert (report["ok"], report["controllerUnchecked"]) == (True, False)


def test_lease_has_the_time_of_a_real_api_server_whatever_the_controllers_clock(
    cluster: Cluster, namespace: str
) -> None:
    path = f"/apis/coordination.k8s.io/v1/namespaces/{namespace}/leases"
    created = cluster.administer("POST", path, lease(3600))
    stored_at = datetime.fromisoformat(created["metadata"]["creationTimestamp"]).timestamp()
    assert read_lease(created).renewed_at == pytest.approx(stored_at, abs=600)
