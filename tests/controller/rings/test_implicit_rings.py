"""Test what the controller records about the rings that the webhook has chosen, and when it removes them."""

import pytest

from testbed.rings.model.client import GROUP
from testbed.samples.ring_pods import injected_pod, stored
from tests.controller.rings.harness import Harness
from tests.rings.leaders.groups import state
from webhook.common.kube.errors import ApiError
from webhook.common.names.rings import Ring
from webhook.common.objects import implicit_rings
from webhook.rings.binds.bound_services import bound_service
from webhook.rings.core import service
from webhook.rings.core.keys import MasterKey
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.leaders import record

WEB, DEFAULT, NAMED = (Ring("shop", name) for name in ("web", "default", "named"))
IMPLICIT_RING_SECONDS = 6 * 3600
COPIES = "shop/habitat-ring-key-copies"


def pod(name="web-0", *implicit, **annotations):
    return ring_pod(stored(injected_pod(name, implicit_rings=frozenset(implicit), **annotations), running=False))


def settle(harness, *pods, ring=WEB):
    """Reconcile a ring until its own writes are seen, and then the copies of its namespace's keys."""
    ring = pods[0].ring if pods else ring
    for _ in range(2):
        harness.watch(*pods, ring=ring)
        harness.controller._reconcile(ring)
    harness.reconciler.reconcile(Ring.placeholder("shop"))


def objects(harness):
    return sorted(key for kind in ("services", "secrets") for key in harness.api.objects[kind] if "shop/" in key)


def seen_by_webhook(harness):
    """Return the implicit rings that the Services show, and those that the controller lists."""
    harness.api.objects["configmaps"]["habitat-webhook/habitat-webhook-keyless-rings"] = {"metadata": {}}
    assert harness.controller.keyless._write()
    listed = implicit_rings.read(harness.api.objects["configmaps"]["habitat-webhook/habitat-webhook-keyless-rings"])
    return implicit_rings.names_in(harness.api.objects["services"].values()), listed.get("shop", set())


def test_pod_that_names_the_ring_default_draws_no_other_workload_into_it(harness):
    settle(harness, pod(ring="default"))
    assert seen_by_webhook(harness) == (set(), set())
    settle(harness, pod("earlier-0", "default"))
    assert seen_by_webhook(harness) == ({"default"}, {"default"})


def test_group_keeps_its_own_ring_only_if_it_had_that_before_the_ring_default(harness):
    settle(harness, pod())
    assert seen_by_webhook(harness) == ({"web"}, set())
    settle(harness, pod("after-rollback-0", "default"))
    settle(harness, pod("stray-0", service="stray"))
    assert seen_by_webhook(harness)[1] == {"default", "web"}


def test_leftover_service_does_not_take_a_group_out_of_the_ring_default(harness):
    settle(harness, pod())
    settle(harness, pod("after-rollback-0", "default"))
    settle(harness, ring=WEB)
    assert seen_by_webhook(harness)[1] == {"default"}


def test_ring_default_is_listed_while_its_service_is_refused(harness):
    harness.api.refusals["create"] = ApiError(403, "Forbidden", "exceeded quota")
    settle(harness, pod("web-0", "default"))
    assert seen_by_webhook(harness) == (set(), {"default"})


def test_implicit_ring_goes_away_with_its_secrets_and_can_start_again(harness, clock):
    settle(harness, pod())
    names = objects(harness)
    assert names == [
        COPIES,
        "shop/habitat-ring-web",
        "shop/habitat-ring-web-gateway-token",
        "shop/habitat-ring-web-key",
    ]
    key = harness.reconciler.keys.material(WEB)
    for seconds, expected in ((0, names), (IMPLICIT_RING_SECONDS - 1, names), (2, [])):
        clock.now += seconds
        settle(harness)
        assert objects(harness) == expected
    settle(harness, pod())
    assert (objects(harness), harness.reconciler.keys.material(WEB)) == (names, key)


@pytest.mark.parametrize(
    "reason", ["default", "default without a key", "named", "key in use", "token in use", "foreign key", "claim"]
)
def test_other_empty_rings_stay(harness, clock, reason):
    first = {"default": pod("a", "default"), "named": pod(ring="web")}.get(reason, pod())
    first = pod("a", "default", ring_key="none") if reason == "default without a key" else first
    if reason == "foreign key":
        harness.api.objects["secrets"]["shop/habitat-ring-web-key"] = {"metadata": {"name": "habitat-ring-web-key"}}
    settle(harness, first)
    if reason == "token in use":
        harness.controller._on_pod(None, pod("b", service="b", gateway_auth_secret="habitat-ring-web-gateway-token"))
    if reason == "key in use":
        harness.controller._on_pod(None, pod("b", peer="10.0.0.1", ring_key="habitat-ring-web-key"))
    if reason == "claim":
        data = state(claims=True).record
        annotations = harness.api.objects["services"]["shop/habitat-ring-web"]["metadata"]["annotations"]
        annotations[service.LEADER_RECORDS] = record.to_text({GROUP: data})
        claim = {"metadata": {"creationTimestamp": "2026-01-01T00:00:00Z"}}
        harness.api.objects["persistentvolumeclaims"][f"shop/{data.in_sync[-1].claim}"] = claim
    before = objects(harness)
    for _ in range(3):
        settle(harness, ring=first.ring)
        clock.now += IMPLICIT_RING_SECONDS
    assert objects(harness) == before
    harness.api.objects["persistentvolumeclaims"].clear()
    for _ in range(2):
        settle(harness, ring=first.ring)
        clock.now += IMPLICIT_RING_SECONDS
    assert objects(harness) == ([] if reason == "claim" else before)


def test_service_of_a_named_ring_without_a_key_is_deleted_after_the_whole_linger(harness, clock):
    harness.api.add_service(NAMED)
    assert harness.reconcile(ring=NAMED).requeue_after == 300
    clock.now += 3600
    harness.controller.on_stopped_leading()
    harness.controller.on_started_leading()
    assert harness.reconcile(ring=NAMED).requeue_after == 300, "the ring may have had pods under another controller"
    clock.now += 200
    harness.reconcile(pod(ring="named", ring_key="none", gateway_auth="none"))
    assert harness.reconcile(ring=NAMED).requeue_after == 300
    clock.now += 301
    assert (harness.reconcile(ring=NAMED).requeue_after, harness.api.objects["services"]) == (None, {})


@pytest.mark.parametrize("also_lost", ["", "services"])
def test_key_and_token_of_an_implicit_ring_survive_the_loss_of_the_master_key(harness, clock, also_lost):
    settle(harness, pod())
    key, token = harness.reconciler.keys.material(WEB), harness.reconciler.tokens._rings[WEB].by_namespace["shop"][0]
    del harness.api.objects["secrets"]["habitat-webhook/habitat-webhook-ring-keys"]
    harness.api.objects[also_lost].clear()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("webhook.rings.core.keys.new_master_key", lambda: MasterKey("20300101000000", bytes(32)))
        settle(after := Harness(harness.api), pod())
    assert (after.reconciler.keys.material(WEB), token in after.reconciler.tokens._rings[WEB].by_namespace["shop"]) == (
        key,
        True,
    )


def test_refused_copy_is_no_error_and_is_written_later(harness, clock):
    harness.watch(pod(), ring=WEB)
    harness.reconcile(pod())
    harness.reconcile(pod())
    harness.api.refusals["create"] = ApiError(403, "Forbidden", "exceeded quota")
    assert (harness.reconciler.reconcile(Ring.placeholder("shop")).error, COPIES in objects(harness)) == (None, False)
    harness.api.refusals.clear()
    clock.now += 60
    harness.reconciler.reconcile(Ring.placeholder("shop"))
    assert COPIES in objects(harness)


def test_new_consumer_makes_the_ring_of_its_provider_publish(harness):
    binds = next(feature for feature in harness.controller._features if hasattr(feature, "neighbors"))
    spec = {"clusterIP": "10.96.0.1", "selector": {"habitat.sh/service": "web"}, "ports": [{"port": 80}]}
    binds._services = {"shop/web": bound_service({"metadata": {"namespace": "shop", "name": "web"}, "spec": spec})}
    for each in (pod(), pod("other-0", service="other")):
        harness.controller._on_pod(None, each)
    requested = []
    harness.rings.rounds.loop.enqueue = requested.append
    harness.controller._on_pod(None, pod("proxy-0", service="proxy", bind="backend:service/web"))
    assert set(requested) == {WEB, Ring("shop", "proxy")}
