"""Test on a real API server that a ring's Service is created, repaired, and deleted, unless it is a foreign one."""

import time
from collections.abc import Iterator
from typing import Any

import pytest

from testbed.rings.installation import Installation
from testbed.rings.observing import Leader, Object, admin_request, get_object, requests, wait_for_event
from webhook.common.names.rings import Ring
from webhook.rings.core import service

NAME = "habitat-ring-payments"
LINGER = 1
FLAGS = (f"--ring-linger={LINGER}",)
pytestmark = pytest.mark.usefixtures("leader")
OURS = {"app.kubernetes.io/managed-by": "habitat-webhook", "habitat.sh/ring": "payments"}


@pytest.fixture(scope="module")
def ring(rings: Installation, leader: Leader) -> Iterator[str]:
    """Yield a namespace with a ring of two pods, for tests that change its Service and leave it repaired."""
    with rings.namespace() as namespace:
        rings.deploy(namespace, "redis", 2, ring="payments")
        rings.wait_for_ring(namespace, 2)
        wait_for_service(rings, namespace)
        yield namespace


def path(namespace: str, name: str = NAME) -> str:
    return f"/api/v1/namespaces/{namespace}/services/{name}"


def wait_for_service(rings: Installation, namespace: str, *, unlike: str = "") -> Object:
    """Wait until the ring's Service exists without drift and with a uid other than `unlike`, and return it."""

    def attempt() -> Object:
        current = get_object(rings, path(namespace))
        is_correct = (
            current and service.is_ours(current) and not service.drift(current) and current["metadata"]["uid"] != unlike
        )
        return current if is_correct else {}

    return rings.wait("the ring's Service", attempt, seconds=30)


def update_spec(rings: Installation, namespace: str, **spec: Any) -> Object:
    """Update fields of the Service's spec as a user would. None removes a field."""

    def attempt() -> Object:
        current = get_object(rings, path(namespace))
        changed = {k: v for k, v in (current["spec"] | spec).items() if v is not None}
        status, response = rings.cluster.request("PUT", path(namespace), current | {"spec": changed})
        assert status in (200, 409), response
        return response if status == 200 else {}

    return rings.wait("the update to be accepted", attempt)


def test_service_is_created_once_with_an_event(rings: Installation, ring: str) -> None:
    metadata = wait_for_service(rings, ring)["metadata"]
    assert list(metadata["annotations"]) == [service.KEY_REVISION]
    formed = wait_for_event(rings, ring, "RingFormed", "Service")
    assert (formed["type"], formed["regarding"]["uid"]) == ("Normal", metadata["uid"])
    assert [r.code for r in requests(rings, ring, "create", "services")] == [201]


def test_service_is_repaired_in_place_and_keeps_what_others_wrote(rings: Installation, ring: str) -> None:
    rings.cluster.kubectl("label", "service", NAME, f"--namespace={ring}", "team=a")
    ports = [{"name": "hab-http", "port": 9631, "targetPort": 80}, {"name": "web", "port": 80}]
    drifted = update_spec(rings, ring, selector={"app": "web"}, ports=ports, externalIPs=["192.0.2.1"])["metadata"]
    repaired = wait_for_service(rings, ring)["metadata"]
    assert (repaired["uid"], repaired["labels"]) == (drifted["uid"], OURS | {"team": "a"})
    event = wait_for_event(rings, ring, "ServiceRepaired", "Service", note='spec.selector is "app=web"')
    assert (event["type"], event["regarding"]["uid"]) == ("Warning", drifted["uid"])
    assert [r.code for r in requests(rings, ring, "update", "services")] == [200]


def test_deleted_service_comes_back(rings: Installation, ring: str) -> None:
    before = wait_for_service(rings, ring)
    admin_request(rings, "DELETE", path(ring))
    wait_for_service(rings, ring, unlike=before["metadata"]["uid"])


def test_service_that_was_turned_into_an_external_name_is_repaired(rings: Installation, ring: str) -> None:
    no_address: Object = {"clusterIP": None, "clusterIPs": None, "ipFamilies": None, "ipFamilyPolicy": None}
    update_spec(rings, ring, type="ExternalName", externalName="example.com", **no_address)
    assert "externalName" not in wait_for_service(rings, ring)["spec"]
    wait_for_event(rings, ring, "ServiceRepaired", "Service", note='spec.type is "ExternalName", not "ClusterIP"')


def test_service_with_a_cluster_ip_is_recreated(rings: Installation, namespace: str) -> None:
    """A user has restored our Service from a file without `clusterIP: None`, before the ring has any pods."""
    manifest = service.desired_service(Ring(namespace, "payments"))
    manifest["spec"] |= {"type": "NodePort", "clusterIP": None}
    manifest["metadata"]["labels"] |= {"team": "b"}
    # Without a key, the Service would be removed if the pods took longer than LINGER.
    manifest = service.with_annotation(manifest, service.KEY_REVISION, "20260101000000")
    created = admin_request(rings, "POST", path(namespace, ""), manifest, expected=201)
    assert service.needs_recreation(created)
    rings.deploy(namespace, "redis", 1, ring="payments")
    after = wait_for_service(rings, namespace, unlike=created["metadata"]["uid"])
    assert after["metadata"]["labels"] == OURS | {"team": "b"}
    event = wait_for_event(rings, namespace, "ServiceRecreated", "Service", note="spec.clusterIP is ")
    assert (event["type"], event["regarding"]["uid"]) == ("Warning", after["metadata"]["uid"])


def test_foreign_service_is_not_touched_and_the_ring_forms_without_it(
    rings: Installation, namespace: str, leader: Leader
) -> None:
    manifest: Object = {
        "metadata": {"name": NAME, "labels": {"app.kubernetes.io/managed-by": "Helm"}},
        "spec": {"selector": {"app": "web"}, "ports": [{"port": 80}]},
    }
    admin_request(rings, "POST", path(namespace, ""), manifest, expected=201)
    before = get_object(rings, path(namespace))
    rings.deploy(namespace, "redis", 3, ring="payments")
    rings.wait_for_ring(namespace, 3)
    on_service = wait_for_event(rings, namespace, "ForeignService", "Service")
    on_owner = wait_for_event(rings, namespace, "ForeignService", "ReplicaSet")
    assert (on_service["type"], on_owner["type"]) == ("Warning", "Warning")
    assert "lacks the label app.kubernetes.io/managed-by=habitat-webhook" in on_service["note"]
    assert leader.process.metric("foreign_services") == 1
    # The controller leaves the Service alone even when the ring becomes empty.
    rings.scale(namespace, "redis", 0)
    rings.wait("the ring to be empty", lambda: leader.process.metric("foreign_services") == 0)
    assert get_object(rings, path(namespace)) == before
    assert not requests(rings, namespace, "update", "services")
    assert not requests(rings, namespace, "delete", "services")

    admin_request(rings, "DELETE", path(namespace))
    rings.scale(namespace, "redis", 2)
    rings.wait_for_ring(namespace, 2)
    wait_for_service(rings, namespace)


def test_service_is_removed_when_the_ring_has_been_empty_for_the_linger(rings: Installation, namespace: str) -> None:
    """The Service of a ring with a managed key stays, because it names that key."""
    rings.deploy(namespace, "redis", 2, ring="payments", ring_key="none")
    rings.wait_for_ring(namespace, 2)
    wait_for_service(rings, namespace)
    before = time.time()
    rings.scale(namespace, "redis", 0)
    rings.wait("the Service to be removed", lambda: not get_object(rings, path(namespace)))
    assert [r.code for r in requests(rings, namespace, "delete", "services")] == [200]
    assert requests(rings, namespace, "delete", "services")[0].received_at - before >= LINGER
