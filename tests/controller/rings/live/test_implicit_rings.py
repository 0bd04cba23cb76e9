"""Test on a real API server which ring the webhook chooses, and that the controller removes such a ring again."""

import pytest

from testbed.rings.installation import Installation, bare_pod
from testbed.rings.observing import Leader, admin_request, get_object, service_names
from webhook.common.names.rings import Ring
from webhook.rings.core import service

FLAGS = ("--ring-linger=0.02",)
pytestmark = pytest.mark.usefixtures("leader")


@pytest.fixture
def namespace(rings: Installation):
    with rings.namespace() as name:
        yield name


def secrets(rings, namespace):
    items = admin_request(rings, "GET", f"/api/v1/namespaces/{namespace}/secrets")["items"]
    return {each["metadata"]["name"].removeprefix("habitat-ring-"): set(each["data"]) for each in items}


def next_ring(rings, namespace):
    pod = admin_request(rings, "POST", f"/api/v1/namespaces/{namespace}/pods?dryRun=All", bare_pod("a"), expected=201)
    return pod["metadata"]["labels"]["habitat.sh/ring"]


def test_deleted_workloads_leave_nothing(rings: Installation, namespace: str) -> None:
    def wait_for(*names: str) -> None:
        expected = {f"{name}-key": {"ring-key"} for name in names} | {
            f"{name}-gateway-token": {"token"} for name in names
        }
        expected |= {"key-copies": set(names)} if names else {}
        rings.wait(f"the Secrets of {names}", lambda: secrets(rings, namespace) == expected)
        rings.wait("their Services", lambda: service_names(rings, namespace) == {f"habitat-ring-{n}" for n in names})

    for name in ("web", "redis"):
        rings.deploy(namespace, name, 1)
    wait_for("web", "redis")
    rings.scale(namespace, "web", 0)
    wait_for("redis")
    rings.scale(namespace, "redis", 0)
    wait_for()


def test_webhook_follows_the_ring_default_without_a_controller(rings: Installation, namespace: str, leader: Leader):
    leader.stop()
    path = f"/api/v1/namespaces/{namespace}/services"
    rings.wait("the account", lambda: get_object(rings, f"/api/v1/namespaces/{namespace}/serviceaccounts/default"))
    assert next_ring(rings, namespace) == "app"
    admin_request(rings, "POST", path, service.desired_service(Ring(namespace, "default")), expected=201)
    rings.wait("the ring default", lambda: next_ring(rings, namespace) == "default")
    admin_request(rings, "DELETE", f"{path}/habitat-ring-default")
    rings.wait("the group's ring", lambda: next_ring(rings, namespace) == "app")
    leader.restart()
