"""Test on a real API server that ring keys are created once and in time, are reported when lost, and never leak.

The simulated kubelet cannot see Secrets. Pods with the annotation simulated.kubelet/hold wait until a test releases
them, and the others run 2 to 3 s after they get an address.
"""

import json
import time
from collections.abc import Iterator

import pytest

from testbed.rings.installation import Installation, deployment
from testbed.rings.observing import Leader, Object, admin_request, get_object, leaked_key_parts, wait_for_event
from testbed.samples import ring_keys
from webhook.common.names.rings import Ring
from webhook.rings.core import keys, service

HOLD = "simulated.kubelet/hold"
FLAGS = ("--key-check=1", "--ring-linger=1", "--log-level=debug")
SECRET = "habitat-ring-payments-key"
SERVICE = "habitat-ring-payments"
MASTER = "/api/v1/namespaces/habitat-webhook/secrets/habitat-webhook-ring-keys"
QUOTA = {"metadata": {"name": "none"}, "spec": {"hard": {"count/secrets": "0"}}}


@pytest.fixture(autouse=True)
def check_for_leaks(rings: Installation, namespace: str, leader: Leader) -> Iterator[list[Object]]:
    """Collect the keys of a test, and assert afterwards that the controller has leaked none, even in its debug log."""
    secrets: list[Object] = []
    yield secrets
    secrets += admin_request(rings, "GET", f"/api/v1/namespaces/{namespace}/secrets")["items"]
    assert secrets
    assert leaked_key_parts(rings, leader.process, namespace, secrets) == []


def deploy(rings: Installation, namespace: str, replicas: int, *, held: bool = False) -> None:
    body = deployment(namespace, "redis", replicas, ring="payments")
    if held:
        body["spec"]["template"]["metadata"]["annotations"][HOLD] = "true"
    rings.cluster.apply(json.dumps(body))


def secret(rings: Installation, namespace: str) -> Object:
    return get_object(rings, f"/api/v1/namespaces/{namespace}/secrets/{SECRET}")


def wait_for_secret(rings: Installation, namespace: str) -> Object:
    return rings.wait("the key", lambda: secret(rings, namespace), seconds=30)


def delete_key(rings: Installation, namespace: str) -> None:
    admin_request(rings, "DELETE", f"/api/v1/namespaces/{namespace}/secrets/{SECRET}")


def states(rings: Installation, namespace: str) -> set[str]:
    """Return the states of all containers: "running", for example, or the reason why one is waiting."""
    pods = rings.pods(namespace)
    container_states = [s["state"] for p in pods for s in p.get("status", {}).get("containerStatuses", [{"state": {}}])]
    return {s.get("waiting", {}).get("reason") or next(iter(s), "") for s in container_states}


def release_pods(rings: Installation, namespace: str) -> None:
    """Release the held pods, and wait until all are running."""
    rings.cluster.kubectl("annotate", "pods", "--all", f"--namespace={namespace}", f"{HOLD}-")
    rings.wait("all pods to run", lambda: states(rings, namespace) == {"running"}, seconds=30)


def revision(rings: Installation, namespace: str) -> str | None:
    ring_service = get_object(rings, f"/api/v1/namespaces/{namespace}/services/{SERVICE}")
    return service.key_revision(ring_service) if ring_service else None


def test_key_exists_before_the_pods_run_and_the_service_names_its_revision(rings: Installation, namespace: str) -> None:
    deploy(rings, namespace, 3, held=True)
    stored = wait_for_secret(rings, namespace)
    rings.wait_for_ring(namespace, 3)
    assert states(rings, namespace) == {"CreateContainerConfigError"}
    key = ring_keys.read(stored)
    rings.wait("the revision on the Service", lambda: revision(rings, namespace) == key.revision)
    for kind in ("Service", "ReplicaSet"):
        event = wait_for_event(rings, namespace, "RingKeyCreated", kind, note=key.revision)
        assert event["type"] == "Normal"

    release_pods(rings, namespace)
    assert secret(rings, namespace) == stored


def test_deleted_key_comes_back_unless_the_master_key_is_lost(
    rings: Installation, namespace: str, leader: Leader
) -> None:
    """The next controller creates another master key, but a running ring keeps its key."""
    deploy(rings, namespace, 2)
    stored = wait_for_secret(rings, namespace)
    release_pods(rings, namespace)
    delete_key(rings, namespace)
    assert wait_for_secret(rings, namespace)["data"] == stored["data"]
    stored, known_revision = secret(rings, namespace), ring_keys.read(stored).revision
    rings.wait("the revision on the Service", lambda: revision(rings, namespace) == known_revision)
    leader.stop()
    admin_request(rings, "DELETE", MASTER)
    time.sleep(1)  # A revision contains the second in which its master key was created.
    leader.restart()
    rings.wait("another master key", lambda: get_object(rings, MASTER))
    rings.scale(namespace, "redis", 3)
    rings.wait_for_ring(namespace, 3)
    assert secret(rings, namespace) == stored

    delete_key(rings, namespace)
    for kind in ("Service", "ReplicaSet"):
        event = wait_for_event(
            rings, namespace, "RingKeyMissing", kind, note=f"Its key {known_revision} cannot be derived"
        )
        assert event["type"] == "Warning"
    rings.wait("the metric to report the missing key", lambda: leader.process.metric("ring_keys_missing") == 1)
    kept = {k: v for k, v in stored["metadata"].items() if k in ("name", "namespace", "labels", "annotations")}
    admin_request(rings, "POST", f"/api/v1/namespaces/{namespace}/secrets", stored | {"metadata": kept}, expected=201)
    rings.wait("the metric to be 0 again", lambda: leader.process.metric("ring_keys_missing") == 0)


def forbid_secrets(rings: Installation, namespace: str) -> str:
    """Forbid new Secrets with a ResourceQuota, and return the quota's path."""
    path = f"/api/v1/namespaces/{namespace}/resourcequotas"
    admin_request(rings, "POST", path, QUOTA, expected=201)
    probe = keys.dry_run_secret(Ring(namespace, "other"), namespace)

    def in_force() -> bool:
        return rings.cluster.request("POST", f"/api/v1/namespaces/{namespace}/secrets?dryRun=All", probe)[0] == 403

    rings.wait("the quota to be in force", in_force)
    return f"{path}/none"


def quota_errors(leader: Leader, namespace: str) -> list[Object]:
    lines = [line for line in leader.process.lines() if line.get("ring") == f"payments.{namespace}"]
    return [line for line in lines if "exceeded quota" in line.get("error", "")]


def test_quota_that_forbids_secrets_is_reported_and_holds_up_nothing_but_the_key(
    rings: Installation, namespace: str, leader: Leader
) -> None:
    path = forbid_secrets(rings, namespace)
    failures = leader.process.metric("reconcile_failures_total")
    deploy(rings, namespace, 3, held=True)
    rings.wait_for_ring(namespace, 3)
    rings.wait("the Service", lambda: get_object(rings, f"/api/v1/namespaces/{namespace}/services/{SERVICE}"))
    [line, *_] = rings.wait("the log to report the quota", lambda: quota_errors(leader, namespace))
    assert (line["level"], line["message"]) == ("warning", "ring not reconciled")
    assert leader.process.metric("reconcile_failures_total") > failures

    admin_request(rings, "DELETE", path)
    stored = wait_for_secret(rings, namespace)
    rings.wait("the revision on the Service", lambda: revision(rings, namespace) == ring_keys.read(stored).revision)
    release_pods(rings, namespace)
