"""The controller reads what it has stored in Secrets, ConfigMaps, workloads, and pods. The keys are test data."""

from base64 import b64decode

from tests.stored import load
from webhook.common.names.rings import Ring, own_ring_name
from webhook.common.objects import applied_groups, implicit_rings, keyless
from webhook.controller.core import key_copies
from webhook.controller.follow.workload import parse_workload
from webhook.packages.images.follow_record import FollowRecord
from webhook.rings.configuration.sources import SourceVersion
from webhook.rings.core import keys, tokens
from webhook.rings.core.pod_parser import ring_pod

RING = Ring("shop", "default")
MASTER = keys.MasterKey("20261220120000", bytes(range(32)))


def test_master_key_derives_the_stored_ring_key():
    stored = load("controller/keys-d3daaa0.json")
    assert keys.read_master_key(stored["master"]) == MASTER
    key = keys.read_ring_key(stored["ring"])
    assert (key.revision, key.material.hex()[:16]) == ("default.shop-20261220120000", "b9a7345e697985a0")
    assert keys.secret(RING, "shop", MASTER.key_of(RING)) == stored["ring"]


def test_master_key_derives_the_stored_tokens():
    stored = load("controller/tokens-2abf734c.json")
    for namespace, is_shared, start in (("shop", False, b"7b4db55136635f9e"), ("guest", True, b"1f70a0de81c002cb")):
        assert b64decode(stored[namespace]["data"]["token"]).startswith(start)
        token, _ = tokens.derive(MASTER, MASTER.key_of(RING), RING, namespace, shared=is_shared)
        assert tokens.secret(RING, namespace, token) == stored[namespace]


def test_keyless_rings_stay_keyless():
    assert keyless.read(load("controller/keyless-d957f710.json")) == {"default.shop", "shared.infra"}


def test_groups_with_applied_values_stay_listed():
    stored = load("controller/applied-307996f0.json")
    groups = (("default.shop", "web.default"), ("shared.infra", "db.blue"))
    assert applied_groups.read(stored) == {applied_groups.entry(*group) for group in groups}
    assert keyless.read(stored) == {"old.shop"}


def test_sources_keep_their_generations():
    """Another generation would make the copy in each pod look outdated."""
    stored = load("controller/generations-699f5069.json")
    current = [SourceVersion.read(each["source"]["kind"], each["source"]).generation for each in stored]
    assert current == [each["generation"] for each in stored] == ["1e2973a9ce3c5c81", "66f0f8090c6c443b"]


def test_followed_releases_are_read():
    first, second, third = "1.0.0-20260101000000", "1.1.0-20260201000000", "1.2.0-20260301000000"
    message = "The service keeps restarting."
    assert [parse_workload(raw, "Deployment").record for raw in load("controller/followed-bd54b9e4.json")] == [
        FollowRecord(second, state="current", latest=second, previous=first, completed="2026-12-20T12:00:00Z"),
        FollowRecord(second, state="updating", latest=second, before=first),
        FollowRecord(second, state="changed", latest=third, changed=first, failed=third, message=message),
    ]


def test_leader_and_follower_labels_are_read():
    pods = map(ring_pod, load("controller/labels-9bd81dfc.json"))
    assert [(pod.leader_label, pod.follower_label, pod.has_deletion_cost, pod.switchover_refused) for pod in pods] == [
        ("true", "", True, "TargetNotReady"),
        ("", "true", False, ""),
    ]


IMPLICIT = load("controller/implicit-rings-acb1c2c2.json")


def test_service_groups_keep_the_names_of_their_rings():
    names = [own_ring_name(each["service"], each["group"], each["org"]) for each in IMPLICIT["names"]]
    assert names == [each["ring"] for each in IMPLICIT["names"]]
    assert names[:4] == ["redis", "redis--cache", "web--blue--acme", "my-app---0e86b84b266ac700"]


def test_implicit_rings_are_told_from_named_ones():
    pods = [ring_pod(pod) for pod in IMPLICIT["pods"]]
    assert [(pod.ring.name, pod.has_implicit_ring) for pod in pods] == [("web--blue", True), ("default", False)]
    assert implicit_rings.names_in(IMPLICIT["services"]) == {"web--blue"}
    assert implicit_rings.read(IMPLICIT["configMap"]) == {"shop": {"default", "web--blue"}}


def test_copy_of_a_ring_key_is_read():
    key = keys.read_ring_key(IMPLICIT["copies"], "web--blue")
    assert (key.revision, key.material.hex()[:8]) == ("web--blue.shop-20270110044633", "ed9b5447")
    assert IMPLICIT["copies"]["metadata"]["name"] == key_copies.NAME
