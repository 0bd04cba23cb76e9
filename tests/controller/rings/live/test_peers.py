"""Test which pods get peer lists on a real API server, and how many writes that takes."""

import json
from typing import Any

import pytest

from testbed.rings.installation import Installation, address, bare_pod
from testbed.rings.observing import Leader, get_object, service_names, wait_for_event
from webhook.common.kube.client import Client
from webhook.common.names.keys import PEERS
from webhook.rings.core.peers import MAX_PEERS, PEERS_PER_POD

pytestmark = pytest.mark.usefixtures("leader")


def running(rings: Installation, namespace: str, name: str, size: int) -> list[dict[str, Any]]:
    """Wait until all pods of a Deployment have addresses, and return them."""
    return rings.wait(
        f"{size} pods of {name}",
        lambda: pods if len(pods := [p for p in rings.pods(namespace, f"app={name}") if address(p)]) == size else [],
    )


def test_owner_of_dns_pods_gets_an_event_if_there_is_nothing_to_join(rings: Installation, namespace: str) -> None:
    """Their Supervisors exit, since the ring's name does not resolve."""
    rings.deploy(namespace, "redis", 1, ring="payments", discovery="dns")
    [pod] = running(rings, namespace, "redis", 1)
    state = {"name": "main", "restartCount": 2, "state": {"waiting": {"reason": "CrashLoopBackOff"}}}
    status = {"status": {"containerStatuses": [{"image": "core/redis:1", "imageID": "", "ready": False} | state]}}
    target = (pod["metadata"]["name"], f"--namespace={namespace}", "--subresource=status", "--type=merge")
    rings.cluster.kubectl("patch", "pod", *target, f"--patch={json.dumps(status)}")
    wait_for_event(rings, namespace, "NothingToJoin", "ReplicaSet", note=f"ring payments.{namespace} has a ready pod")


def addresses_of(rings: Installation, namespace: str) -> set[str]:
    """Return the addresses to which the name of the ring's Service resolves."""
    selector = "kubernetes.io/service-name=habitat-ring-payments"
    path = f"/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices?labelSelector={selector}"
    _, slices = rings.cluster.request("GET", path)
    return {a for s in slices["items"] for e in s["endpoints"] or [] for a in e["addresses"]}


def test_peer_lists_and_endpoints_have_only_injected_pods_with_discovery_managed(
    rings: Installation, namespace: str, admin: Client
) -> None:
    others = {
        "dns": {"discovery": "dns", "ring": "payments"},
        "none": {"discovery": "none"},
        "far": {"peer": "a.example"},
    }
    for name, settings in others.items():
        rings.deploy(namespace, name, 1, **settings)
        running(rings, namespace, name, 1)
    rings.deploy(namespace, "managed", 2, ring="payments")
    managed = rings.wait_for_ring(namespace, 2, "app=managed")
    rings.wait("the endpoints", lambda: addresses_of(rings, namespace) == set(map(address, managed)))

    for ring in ("payments", "other"):
        metadata = {"name": ring, "labels": {"app": "by-hand", "habitat.sh/ring": ring, "habitat.sh/service": "redis"}}
        admin.create(f"/api/v1/namespaces/{namespace}/pods", bare_pod(ring) | {"metadata": metadata})
    running(rings, namespace, "by-hand", 2)
    rings.scale(namespace, "managed", 3)
    managed = rings.wait_for_ring(namespace, 3, "app=managed")
    assert set(rings.patches(namespace)) <= {p["metadata"]["name"] for p in managed}
    assert service_names(rings, namespace) == {"habitat-ring-payments"}


def test_peer_list_that_is_overwritten_is_repaired(rings: Installation, namespace: str, admin: Client) -> None:
    rings.deploy(namespace, "redis", 2)
    path = f"/api/v1/namespaces/{namespace}/pods/{rings.wait_for_ring(namespace, 2)[0]['metadata']['name']}"
    for text in ("", None, "192.0.2.1\n" * 15_000, "192.0.2.1\n\nx y z") * 2:
        admin.patch(path, {"metadata": {"annotations": {PEERS: text}}})
    rings.wait_for_ring(namespace, 2)


def test_ring_grows_loses_many_pods_and_ends_with_its_namespace(rings: Installation, leader: Leader) -> None:
    """`make bench-rings` goes up to 5,000 pods."""
    with rings.namespace(ring="default") as namespace:
        rings.deploy(namespace, "goes", 10)
        rings.deploy(namespace, "stays", 20)
        rings.wait_for_ring(namespace, 30)
        grown = rings.patches(namespace)
        assert grown.total() <= 30 + MAX_PEERS * (MAX_PEERS + 1), (
            "only the first pods need a write for each that follows"
        )
        assert max(grown.values()) <= MAX_PEERS, "without a death each write makes a list longer"
        rings.scale(namespace, "goes", 0)
        rings.wait_for_ring(namespace, 20)
        # In a young ring each of the K seeds is in all lists, and any of them may be among the dead.
        assert rings.patches(namespace).total() - grown.total() <= PEERS_PER_POD * 30 + 2 * 10
    rings.wait("the namespace to go", lambda: not get_object(rings, f"/api/v1/namespaces/{namespace}"), seconds=120)
    process = leader.process
    rings.wait("nothing left to do", lambda: process.metric("rings") == process.metric("queue_depth") == 0)
    # On a busy machine a renewal of the Lease may fail.
    assert [line for line in process.lines() if line["level"] == "warning" and "lease" not in line] == []
    assert process.metric("reconcile_failures_total") == process.metric("writes_total", result="error") == 0
