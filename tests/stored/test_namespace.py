"""Today's code takes over a namespace as 0.12.0 has left it, on real kubelets with Supervisor 2.2.28.

All workloads share the ring `default`. `proxy`, and `idle`, which has no pods, have a bind to the group `web.default`.
`redis` is a leader group with claims. The sample also has the installation's master key.
"""

import pytest

from testbed.samples.pods import patched
from tests.controller.rings.harness import Api, Harness
from tests.stored import load
from webhook.common.names.rings import Ring
from webhook.common.objects import implicit_rings
from webhook.inject.annotations.context import InjectionContext
from webhook.rings.core import keys, service, tokens
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.leaders import record

RING = Ring("shop", "default")
STORED = load("namespaces/0.12.0.json.xz")
PODS = [ring_pod(content) for content in STORED.values() if content["kind"] == "Pod"]
RING_SERVICE = STORED["Service/habitat-ring-default"]


def test_running_pods_are_in_the_ring_default():
    assert {(pod.ring, pod.has_implicit_ring) for pod in PODS} == {(RING, True)}
    assert [pod.service_group for pod in PODS] == ["proxy.default", *["redis.default"] * 3, *["web.default"] * 2]


@pytest.mark.parametrize(
    ("workload", "binds"),
    [
        ("Deployment/web", []),
        ("Deployment/proxy", ["--bind=backend:web.default"]),
        ("Deployment/idle", ["--bind=backend:web.default"]),
        ("StatefulSet/redis", []),
    ],
)
def test_next_pod_of_a_workload_joins_that_ring_with_its_binds(workload, binds):
    template = STORED[workload]["spec"]["template"]
    metadata = template["metadata"] | {"name": "next", "namespace": "shop"}
    claims = [{"name": "data", "persistentVolumeClaim": {"claimName": "data-redis-3"}}] * ("redis" in workload)
    spec = template["spec"] | {"volumes": [*template["spec"].get("volumes", ()), *claims]}
    context = InjectionContext("shop", implicit_rings=implicit_rings.names_in([RING_SERVICE]))
    pod = patched({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}, context)
    [container] = pod["spec"]["containers"]
    assert (ring_pod(pod).ring, ring_pod(pod).key.secret) == (RING, "habitat-ring-default-key")
    assert [argument for argument in container["args"] if argument.startswith("--bind=")] == binds


def test_master_key_derives_the_key_and_the_token_that_the_pods_have():
    master = keys.read_master_key(STORED["Secret/habitat-webhook-ring-keys"])
    key = keys.read_ring_key(STORED["Secret/habitat-ring-default-key"])
    assert (key, key.revision) == (master.key_of(RING), "default.shop-20270109233354")
    token, _ = tokens.derive(master, key, RING, "shop", shared=False)
    assert tokens.secret(RING, "shop", token)["data"] == STORED["Secret/habitat-ring-default-gateway-token"]["data"]


def test_record_names_the_leader_and_the_claims_with_its_data():
    [(group, stored)] = record.from_text(RING_SERVICE["metadata"]["annotations"][service.LEADER_RECORDS]).items()
    assert (group, stored.phase, stored.term, stored.voters) == ("redis.default", "Leading", 10, 3)
    assert (stored.leader.pod, stored.leader.member_id) == ("redis-0", "00000000000094bd3bf7f973cb508bc1")
    assert [copy.claim for copy in stored.in_sync] == ["data-redis-0", "data-redis-2", "data-redis-1"]


def test_controller_takes_the_ring_over_without_changing_a_pod_or_its_service():
    api = Api()
    api.objects["services"]["shop/habitat-ring-default"] = RING_SERVICE
    Harness(api).reconcile(*PODS)
    assert (api.patches, api.objects["services"]) == ([], {"shop/habitat-ring-default": RING_SERVICE})
