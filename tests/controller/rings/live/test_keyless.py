"""Test rings as version 0.1.0 created them: without a key, or with one that the controller cannot derive."""

import json

from testbed.rings.installation import Installation
from testbed.rings.observing import Leader, Object, admin_request, events, get_object
from testbed.samples import ring_keys
from webhook.common.names.rings import Ring
from webhook.rings.core import keys
from webhook.rings.core.keys import RingKey

FLAGS = ("--key-check=1",)
SECRET = "habitat-ring-default-key"


def keyed(pods: list[Object]) -> set[bool]:
    """Return {True} if all pods have a ring key, {False} if none has, and both values for a mix."""
    return {any(v["name"] == "HAB_RING_KEY" for v in pod["spec"]["containers"][0]["env"]) for pod in pods}


def test_ring_without_a_key_stays_keyless_until_it_is_scaled_to_0(
    rings: Installation, namespace: str, leader: Leader
) -> None:
    rings.deploy(namespace, "redis", 3, ring_key="none")
    rings.wait_for_ring(namespace, 3)
    list_path = "/api/v1/namespaces/habitat-webhook/configmaps/habitat-webhook-keyless-rings"
    rings.wait("the list", lambda: f"default.{namespace}\n" in get_object(rings, list_path)["data"]["rings"])
    leader.restart()

    # Templates from 0.1.0 have no annotation about the key.
    rings.patch_template(namespace, "redis", {"metadata": {"annotations": {"habitat.sh/ring-key": None}}})
    rings.cluster.kubectl("rollout", "status", "deployment/redis", f"--namespace={namespace}", "--timeout=60s")
    assert keyed(rings.wait_for_ring(namespace, 3)) == {False}
    before = {pod["metadata"]["uid"] for pod in rings.pods(namespace)}
    rings.cluster.kubectl("delete", "pods", "--all", f"--namespace={namespace}", "--force")
    rings.wait("new pods", lambda: before.isdisjoint(pod["metadata"]["uid"] for pod in rings.pods(namespace)))
    assert keyed(rings.wait_for_ring(namespace, 3)) == {False}

    rings.scale(namespace, "redis", 0)
    rings.cluster.kubectl("wait", "--for=delete", "pods", "--all", f"--namespace={namespace}", "--timeout=60s")
    rings.wait(
        "the end of the list", lambda: f"default.{namespace}\n" not in get_object(rings, list_path)["data"]["rings"]
    )
    rings.scale(namespace, "redis", 2)
    assert keyed(rings.wait_for_ring(namespace, 2)) == {True}
    rings.wait("the key", lambda: get_object(rings, f"/api/v1/namespaces/{namespace}/secrets/{SECRET}"))
    assert not events(rings, namespace, "KeysDiffer", "ReplicaSet")


def test_key_from_0_1_0_is_restored_when_its_secret_is_deleted(
    rings: Installation, namespace: str, leader: Leader
) -> None:
    ring = Ring(namespace, "default")
    old = RingKey(f"{ring}-20250101000000", bytes(range(32)))
    rings.cluster.apply(json.dumps(keys.secret(ring, namespace, old)))
    rings.deploy(namespace, "redis", 2)
    rings.wait_for_ring(namespace, 2)
    path = f"/api/v1/namespaces/{namespace}/secrets/{SECRET}"
    rings.wait("the controller to read the key", lambda: has_read_key(rings, namespace))
    uid = get_object(rings, path)["metadata"]["uid"]
    admin_request(rings, "DELETE", path)
    rings.wait("the key", lambda: get_object(rings, path).get("metadata", {}).get("uid", uid) != uid)
    assert ring_keys.read(get_object(rings, path)) == old
    assert leader.process.metric("ring_keys_missing") == 0


def has_read_key(rings: Installation, namespace: str) -> bool:
    return any((call.verb, call.namespace, call.name) == ("get", namespace, SECRET) for call in rings.api_calls())
