"""Test the controller while the API server is down, and after its watch has expired."""

import time

from testbed.controlplane.suspension import suspended
from testbed.processes.controller import ControllerProcess
from testbed.rings.installation import Installation

OUTAGE_SECONDS = 30.0


def test_controller_survives_30_s_without_the_api_server_and_resumes(
    rings: Installation, namespace: str, controller: ControllerProcess
) -> None:
    rings.deploy(namespace, "redis", 4, ring="payments")
    rings.wait_for_ring(namespace, 4)
    with rings.outage():
        deadline = time.monotonic() + OUTAGE_SECONDS
        rings.wait("the leadership to end", lambda: not controller.leads)
        while time.monotonic() < deadline:
            assert controller.process.poll() is None
            assert controller.get("/livez")[0] == 200, "a restart would not bring the API server back"
            assert controller.metric("leader") == 0
            time.sleep(1)
    rings.wait("the leadership to come back", lambda: controller.leads)
    rings.scale(namespace, "redis", 8)
    rings.wait_for_ring(namespace, 8)
    assert controller.get("/livez")[0] == controller.get("/readyz")[0] == 200
    messages = [line["message"] for line in controller.lines()]
    assert messages.count("started leading") == 2
    assert messages.count("stopped leading") == 1
    assert "informer recovered" in messages


def test_controller_whose_watch_has_expired_finds_what_it_has_missed(
    rings: Installation, namespace: str, controller: ControllerProcess
) -> None:
    """Pods are replaced while the controller is suspended. The restarted API server has no history, and sends 410."""
    rings.deploy(namespace, "redis", 6, ring="payments")
    before = {p["metadata"]["uid"] for p in rings.wait_for_ring(namespace, 6)}
    rings.deploy(namespace, "ends", 3, ring="short")
    rings.wait_for_ring(namespace, 3, "app=ends")
    lists = controller.metric("api_calls_total", verb="list", resource="pods", status="200")
    with suspended(controller.pid):
        with rings.outage():
            pass
        path = f"/api/v1/namespaces/{namespace}/pods?labelSelector=habitat.sh/service"
        rings.scale(namespace, "ends", 0)
        status, response = rings.cluster.request("DELETE", path)
        assert status == 200, response

        def replaced() -> bool:
            pods = rings.pods(namespace)
            return len(pods) == 6 and not before & {p["metadata"]["uid"] for p in pods}

        rings.wait("six new pods", replaced)
        with rings.outage():
            pass
    rings.wait_for_ring(namespace, 6)
    after = controller.metric("api_calls_total", verb="list", resource="pods", status="200")
    assert after > lists, "it has listed all pods again"
    rings.wait("the counts", lambda: (controller.metric("rings"), controller.metric("ring_members")) == (1, 6))
