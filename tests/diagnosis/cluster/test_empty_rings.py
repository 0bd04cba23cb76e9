"""Test which rings `habitat-webhook ring prune` keeps. tests/controller/rings/live tests it on a real API server."""

import json
from typing import Any

import pytest

from testbed.servers.apiserver import FakeApiServer
from webhook.common.names.rings import Ring
from webhook.rings.core import keys, service

RING = Ring("shop", "pr-1")
SERVICE, KEY = "services/habitat-ring-pr-1", "secrets/habitat-ring-pr-1-key"
CLAIM = "persistentvolumeclaims/data-db-0"
COPY = {"namespace": "shop", "pod": "db-0", "uid": "u", "claim": "data-db-0"}
EARLIER, LATER = 1_800_000_000, 1_800_000_060


def with_record(text: str) -> dict[str, Any]:
    return {SERVICE: service.with_annotation(service.desired_service(RING), service.LEADER_RECORDS, text)}


def record(field: str, copies: Any) -> dict[str, Any]:
    return with_record(json.dumps({"format": 1, "groups": {"db.default": {field: copies}}}))


@pytest.fixture
def api(api: FakeApiServer) -> FakeApiServer:
    master = keys.master_secret("shop", "habitat-webhook-ring-keys", keys.new_master_key())
    for item in (service.desired_service(RING), keys.dry_run_secret(RING, "shop"), master):
        api.put(f"{item['kind'].lower()}s", f"shop/{item['metadata']['name']}", item)
    return api


def test_prune_deletes_the_secrets_and_then_the_service(api: FakeApiServer) -> None:
    api.update(record("inSync", [COPY]))  # The claim is gone.
    objects = ["Secret shop/habitat-ring-pr-1-key", "Service shop/habitat-ring-pr-1"]
    assert api.run("ring", "prune", "other").stdout == "nothing to delete\n"
    assert api.run("ring", "prune", "--dry-run").stdout.splitlines() == [f"would delete {item}" for item in objects]
    assert not any(path.endswith(KEY) for path, _ in api.requests)
    assert api.run("ring", "prune", "pr-1").stdout.splitlines() == [f"deleted {item}" for item in objects]
    assert any(path.endswith(KEY) for path, _ in api.requests)


@pytest.mark.parametrize(
    ("objects", "reason", "exit_code"),
    [
        ({"shop/pods": [{}]}, "it has pods", 0),
        ({"v1/pods": [{}]}, "it has pods in other namespaces", 0),
        (record("inSync", [COPY]) | {CLAIM: {}}, "of the data on shop/data-db-0", 0),
        (record("behind", [COPY]) | {CLAIM: {}}, "of the data on shop/data-db-0", 0),
        (record("leader", COPY) | {CLAIM: {}}, "of the data on shop/data-db-0", 0),
        (with_record('{"format": 2}'), "cannot read its record of who has the data", 0),
        (record("inSync", [COPY]) | {CLAIM: 403}, "403 Forbidden: sorry", 1),
        ({"v1/pods": 403}, "403 Forbidden: sorry", 1),
    ],
)
def test_prune_keeps_a_ring_that_may_be_in_use(
    api: FakeApiServer, objects: dict[str, Any], reason: str, exit_code: int
) -> None:
    api.update(objects)
    result = api.run("ring", "prune")
    [line] = result.stdout.splitlines()
    assert (line.startswith("kept ring pr-1.shop: "), line.endswith(reason), result.exit_code) == (
        True,
        True,
        exit_code,
    )
    assert not any(path.endswith(KEY) for path, _ in api.requests)


def test_prune_also_looks_for_pods_with_discovery_dns(api: FakeApiServer) -> None:
    api.run("ring", "prune", "--dry-run")
    assert "habitat.sh/joins=pr-1" in str(api.requests)


def test_prune_needs_only_its_namespace_for_a_ring_that_is_not_shared(api: FakeApiServer) -> None:
    api["v1/pods"] = 403
    assert api.run("ring", "prune", "--shared-rings=").stdout.count("deleted") == 2


def led_by(**fields):
    return {"leader": COPY | fields, "inSync": [COPY | fields]}


@pytest.mark.parametrize("own", [("leader", COPY | {"since": EARLIER}), ("inSync", [COPY | {"since": EARLIER}])])
@pytest.mark.parametrize(
    ("other", "group", "is_pruned"),
    [
        (Ring("shop", "new"), led_by(since=LATER), True),
        (Ring("shop", "new"), led_by(since=EARLIER), False),
        (Ring("shop", "new"), led_by(since=LATER) | {"inSync": []}, False),
        (Ring("shop", "new"), led_by(since=LATER, claim="data-db-1"), False),
        (Ring("elsewhere", "new"), led_by(since=LATER), False),
    ],
    ids=["taken over", "only inherited", "never Ready", "another claim", "another team"],
)
def test_claim_that_another_ring_has_taken_over_keeps_no_ring(api, own, other, group, is_pruned):
    api.update(record(*own) | {CLAIM: {}})
    text = json.dumps({"format": 1, "groups": {"db.default": group}})
    successor = service.with_annotation(service.desired_service(other), service.LEADER_RECORDS, text)
    api.put("services", f"{other.namespace}/{other.service}", successor)
    assert ("deleted Service shop/habitat-ring-pr-1" in api.run("ring", "prune", "-A", "pr-1").stdout) == is_pruned


def test_ring_that_a_namespace_keeps_is_pruned_only_by_its_name(api: FakeApiServer) -> None:
    api.put("services", "shop/habitat-ring-default", service.desired_service(Ring("shop", "default")))
    assert "kept ring default.shop: workloads that name no ring return to it" in api.run("ring", "prune").stdout
    assert api.run("ring", "prune", "default").stdout == "deleted Service shop/habitat-ring-default\n"
