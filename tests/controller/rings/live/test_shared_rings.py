"""Test that a ring across namespaces has one peer graph, one key, and a Service only in its own namespace."""

from itertools import product

from testbed.rings.installation import ENABLED, SHARED, Installation, bare_pod, healthy, peers
from testbed.rings.observing import (
    Leader,
    Object,
    admin_request,
    get_object,
    leaked_key_parts,
    service_names,
    wait_for_event,
)
from testbed.samples import ring_keys
from testbed.samples.pods import patched
from webhook.inject.annotations.context import EngineSettings, InjectionContext

HOME = "infra"
FLAGS = ("--key-check=1",)


def test_shared_ring_has_one_service_and_one_key_once_its_namespace_exists(
    rings: Installation, namespace: str, leader: Leader
) -> None:
    rings.cluster.kubectl("delete", "namespace", HOME, "--timeout=120s")
    rings.deploy(namespace, "app", 2, ring=SHARED)
    rings.wait_for_ring(namespace, 2)
    admin_request(rings, "POST", "/api/v1/namespaces", {"metadata": {"name": HOME, "labels": ENABLED}}, expected=201)

    def key(key_namespace: str, ring: str) -> Object:
        return rings.wait(
            "the key", lambda: get_object(rings, f"/api/v1/namespaces/{key_namespace}/secrets/habitat-ring-{ring}-key")
        )

    copy = key(namespace, SHARED)
    rings.deploy(HOME, "app", 2, ring="shared")
    try:
        rings.wait("one ring", lambda: len(pods := rings.pods(HOME) + rings.pods(namespace)) == 4 and healthy(pods))
        assert key(HOME, "shared")["data"] == copy["data"]
        assert (service_names(rings, HOME), service_names(rings, namespace)) == ({"habitat-ring-shared"}, set())
        wait_for_event(rings, HOME, "RingKeyCreated", "Service", note=ring_keys.read(copy).revision)
        assert leaked_key_parts(rings, leader.process, HOME, [copy]) == []
    finally:
        rings.scale(HOME, "app", 0)


def test_ring_that_is_not_shared_is_refused_at_admission(rings: Installation, namespace: str) -> None:
    pod = bare_pod("stranger", ring="hidden.infra")
    response = admin_request(rings, "POST", f"/api/v1/namespaces/{namespace}/pods", pod, expected=422)
    assert '"hidden.infra" is a ring in namespace infra that is not shared' in response["message"]


def test_namespace_that_is_not_listed_gets_no_key_token_or_peers(rings, namespace, leader):
    """The pods are injected beforehand, so the webhook has no say."""

    def create(pod_namespace, name):
        pod = bare_pod(name, ring=f"limited.{HOME}", gateway_auth="managed")
        pod = patched(pod, InjectionContext(pod_namespace, settings=EngineSettings(shared_rings=None)))
        pod["metadata"]["annotations"]["habitat.sh/inject"] = "false"
        admin_request(rings, "POST", f"/api/v1/namespaces/{pod_namespace}/pods", pod, expected=201)

    def secrets(secret_namespace):
        return rings.cluster.get("secrets", "-n", secret_namespace)["items"]

    leader.restart(f"--shared-rings=limited.{HOME}:{namespace}")
    with rings.namespace() as outsider:
        for pod_namespace, name in product((outsider, namespace), "ab"):
            create(pod_namespace, name)
        rings.wait_for_ring(namespace, 2)
        rings.wait("the key and the token", lambda: len(secrets(namespace)) == 2)
        wait_for_event(rings, outsider, "RingNotShared", "Pod")
        assert (secrets(outsider), [peers(pod) for pod in rings.pods(outsider)]) == ([], [[], []])
