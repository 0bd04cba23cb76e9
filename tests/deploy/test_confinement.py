"""The policies let the controller change only its own annotations and labels of injected pods."""

from typing import Any

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.rights import CONFINEMENT_WITH_ALLOWED_KEYS, RIGHTS
from tests.deploy.confined import (
    APPLY_PATCH,
    CREATED,
    MERGE_PATCH,
    PASSED,
    STRATEGIC_PATCH,
    Confined,
    add,
    remove,
    with_confinement,
)

ANNOTATION, LABEL = "/metadata/annotations/{}", "/metadata/labels/{}"
PEERS, GENERATION = ANNOTATION.format("habitat.sh~1peers"), ANNOTATION.format("habitat.sh~1config-generation")
AWAITED = ANNOTATION.format("habitat.sh~1awaited-members")
COST = ANNOTATION.format("controller.kubernetes.io~1pod-deletion-cost")
LEADER, FOLLOWER = LABEL.format("habitat.sh~1leader"), LABEL.format("habitat.sh~1follower")
SWITCHOVER, REFUSED = ANNOTATION.format("habitat.sh~1switchover"), ANNOTATION.format("habitat.sh~1switchover-refused")


def test_peers_of_an_injected_pod_are_written_changed_and_removed(confined: Confined, pod: str) -> None:
    path = f"{pod}?fieldManager=habitat-webhook-peers"
    same = {"op": "test", "path": "/metadata/uid", "value": confined.read(pod)["metadata"]["uid"]}
    for value in ("10.128.0.7\n10.128.0.8:9640", "10.128.0.8:9640", ""):
        assert confined.request("PATCH", path, [same, *add(PEERS, value)]) == PASSED
        assert confined.read(pod)["metadata"]["annotations"]["habitat.sh/peers"] == value
    assert confined.request("PATCH", path, remove(PEERS)) == PASSED
    assert "habitat.sh/peers" not in confined.read(pod)["metadata"]["annotations"]


def test_generation_role_labels_and_deletion_cost_are_written_and_removed(confined: Confined, pod: str) -> None:
    for path, values in {
        GENERATION: ("a1", "0" * 64),
        AWAITED: ("none", "10.0.0.1 10.0.0.2", ""),
        LEADER: ("true", "false"),
        FOLLOWER: ("true",),
        COST: ("1000",),
    }.items():
        for patch in (*(add(path, value) for value in values), remove(path), add(path, values[0]) + remove(path)):
            assert confined.request("PATCH", pod, patch) == PASSED


def test_switchover_is_answered_but_never_requested(confined: Confined, pod: str) -> None:
    assert "may only remove habitat.sh/switchover" in confined.refused("PATCH", pod, add(SWITCHOVER, "any"))
    assert "up to 32 letters" in confined.refused("PATCH", pod, add(REFUSED, "a sentence"))
    assert confined.request("PATCH", pod, add(SWITCHOVER, "web-2"), token=confined.other) == PASSED
    assert confined.request("PATCH", pod, add(FOLLOWER, "true")) == PASSED
    assert confined.request("PATCH", pod, remove(SWITCHOVER) + add(REFUSED, "TargetNotReady")) == PASSED


@pytest.mark.parametrize("kind", [MERGE_PATCH, STRATEGIC_PATCH, APPLY_PATCH])
def test_every_kind_of_patch_passes(confined: Confined, shared_pod: str, kind: str) -> None:
    marks = {"annotations": {"habitat.sh/config-generation": "b"}, "labels": {"habitat.sh/leader": "true"}}
    body = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web", **marks}}
    assert confined.request("PATCH", f"{shared_pod}?dryRun=All&fieldManager=x", body, kind) == PASSED


def test_pod_without_labels_is_written_to(confined: Confined, namespace_path: str) -> None:
    bare = confined.create_pod(namespace_path, labels={}, annotations={"habitat.sh/injected": "{}"})
    peers, leader = {"habitat.sh/peers": "10.0.0.1"}, {"habitat.sh/leader": "true"}
    for written in ({"annotations": peers}, {"labels": leader}, {"labels": None}):
        assert confined.request("PATCH", bare, {"metadata": written}) == PASSED


def test_large_pod_is_within_the_cost_budget(confined: Confined, namespace_path: str) -> None:
    """200 KiB in 2,000 annotations, 1,000 labels and 40 containers: far more than real pods have."""
    annotations = {f"example.com/{number:06}": "x" * 75 for number in range(2000)}
    labels = {f"example.com/{number:06}": f"{number}" for number in range(1000)}
    env = [{"name": f"NAME_{number}", "value": "x" * 100} for number in range(50)]
    containers = [{"name": f"c{number}", "image": "example/web:1", "env": env} for number in range(40)]
    metadata = {"name": "large", "annotations": annotations | {"habitat.sh/injected": "{}"}, "labels": labels}
    confined.create(f"{namespace_path}/pods", {"metadata": metadata, "spec": {"containers": containers}})
    peers = "\n".join(f"10.128.{number}.255:65535" for number in range(40))
    assert confined.request("PATCH", f"{namespace_path}/pods/large", add(PEERS, peers)) == PASSED
    message = confined.refused("PATCH", f"{namespace_path}/pods/large", add(LABEL.format("app"), "web"))
    assert message.endswith("and not these: app")


@pytest.mark.parametrize(("before", "desired"), [("", "999"), ("", "-1"), ("7", "1000"), ("7", "")])
def test_another_deletion_cost_is_not_touched(confined: Confined, pod: str, before: str, desired: str) -> None:
    if before:
        assert confined.request("PATCH", pod, add(COST, before), token=confined.other) == PASSED
    message = confined.refused("PATCH", pod, add(COST, desired) if desired else remove(COST))
    assert message.endswith("pod-deletion-cost with the value 1000, and remove it again")


def test_value_of_another_account_does_not_stop_other_writes(confined: Confined, pod: str) -> None:
    """The policies check the values that the controller writes, not those that are already there."""
    foreign = {"habitat.sh/peers": "# mine", "habitat.sh/config-generation": "Mine!"}
    body = {"metadata": {"annotations": foreign}}
    assert confined.request("PATCH", pod, body, token=confined.other) == PASSED
    for patch in (add(LEADER, "true"), add(PEERS, "10.0.0.1"), add(GENERATION, "a")):
        assert confined.request("PATCH", pod, patch) == PASSED


def test_key_that_another_webhook_sets_in_each_update_can_be_allowed(cluster: Cluster, namespace_path: str) -> None:
    """The policies see the pod after all mutating webhooks, so they cannot tell their changes from the controller's."""
    with with_confinement(cluster, RIGHTS, CONFINEMENT_WITH_ALLOWED_KEYS) as confined:
        pod = confined.create_pod(namespace_path)
        for path in (ANNOTATION, LABEL):
            touched = add(path.format("example.com~1touched"), "1")
            assert confined.request("PATCH", pod, add(PEERS, "10.0.0.1") + touched) == PASSED
            assert "controller.allowedMetadataKeys" in confined.refused("PATCH", pod, add(path.format("other"), "1"))
        # This render also has rings.gossip=none, with which the controller chooses no leaders.
        assert "may only remove the labels" in confined.refused("PATCH", pod, add(LEADER, "true"))


OWNER = {"apiVersion": "v1", "kind": "Pod", "name": "x", "uid": "u"}
REFUSED_CHANGES = {
    "image": (add("/spec/containers/0/image", "example/evil:1"), "these fields of a pod: spec"),
    "deadline": (add("/spec/activeDeadlineSeconds", 1), "these fields of a pod: spec"),
    "toleration": (add("/spec/tolerations/-", {"operator": "Exists"}), "these fields of a pod: spec"),
    "annotation": (add(ANNOTATION.format("a.b~1c"), "x"), "and not these: a.b/c"),
    "record": (add(ANNOTATION.format("habitat.sh~1injected"), "x"), "and not these: habitat.sh/injected"),
    "setting": (add(ANNOTATION.format("habitat.sh~1service"), "x"), "and not these: habitat.sh/service"),
    "removed setting": (remove(ANNOTATION.format("habitat.sh~1service")), "and not these: habitat.sh/service"),
    "removed record": (remove(ANNOTATION.format("habitat.sh~1injected")), "and not these: habitat.sh/injected"),
    "label": (add(LABEL.format("app"), "other"), "habitat.sh/follower of a pod, and not these: app"),
    "ring": (add(LABEL.format("habitat.sh~1ring"), "other"), "and not these: habitat.sh/ring"),
    "new label": (add(LABEL.format("tier"), "front"), "and not these: tier"),
    "removed label": (remove(LABEL.format("app")), "and not these: app"),
    "finalizers": (add("/metadata/finalizers", ["a.b/c"]), "these fields of a pod's metadata: finalizers"),
    "owners": (add("/metadata/ownerReferences", [OWNER]), "these fields of a pod's metadata: ownerReferences"),
    "own and another": (add(PEERS, "10.0.0.1") + add(ANNOTATION.format("x"), "y"), "and not these: x"),
}


@pytest.mark.parametrize("change", REFUSED_CHANGES)
def test_nothing_else_of_a_pod_is_changed(confined: Confined, shared_pod: str, change: str) -> None:
    patch, message = REFUSED_CHANGES[change]
    before = confined.read(shared_pod)
    assert confined.refused("PATCH", shared_pod, patch).endswith(message)
    assert confined.read(shared_pod) == before


@pytest.mark.parametrize(
    ("field", "names"),
    [("annotations", {"habitat.sh/injected", "habitat.sh/service"}), ("labels", {"app", "habitat.sh/ring"})],
)
def test_message_has_every_refused_name(confined: Confined, shared_pod: str, field: str, names: set[str]) -> None:
    message = confined.refused("PATCH", shared_pod, remove(f"/metadata/{field}"))
    assert set(message.rpartition(": ")[2].split(", ")) == names


def test_owners_and_finalizers_of_a_pod_cannot_be_removed(confined: Confined, namespace_path: str) -> None:
    # A real owner: the garbage collector would delete the pod of one that is not there.
    owner = confined.create(f"{namespace_path}/configmaps", {"metadata": {"name": "owner"}})["metadata"]
    reference = {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": owner["uid"]}
    held = confined.create_pod(namespace_path, finalizers=["a.b/c"], ownerReferences=[reference])
    try:
        for name in ("finalizers", "ownerReferences"):
            message = confined.refused("PATCH", held, remove(f"/metadata/{name}"))
            assert message.endswith(f"these fields of a pod's metadata: {name}")
        assert confined.request("PATCH", held, add(PEERS, "10.0.0.1")) == PASSED
    finally:
        confined.request("PATCH", held, remove("/metadata/finalizers"), token=confined.other)


@pytest.mark.parametrize("annotations", [{"habitat.sh/service": "web"}, {}], ids=["annotated", "plain"])
def test_pod_that_was_not_injected_is_not_touched(
    confined: Confined, namespace_path: str, annotations: dict[str, str]
) -> None:
    path = confined.create_pod(namespace_path, annotations=annotations)
    # Nor by bringing the record along.
    for written in ({"habitat.sh/peers": "10.0.0.1"}, {"habitat.sh/peers": "", "habitat.sh/injected": "{}"}):
        message = confined.refused("PATCH", path, {"metadata": {"annotations": written}})
        assert message.endswith("only injected pods; this one lacks the annotation habitat.sh/injected")


GOOD_PEERS = (
    *("", "10.128.0.7", "10.128.0.7:9638", "1.0.0.0", "223.255.255.255:65535", "126.0.0.1:1", "128.0.0.1"),
    *("10.0.0.1\n10.0.0.2\n10.0.0.3", "10.0.0.1:9638\n10.0.0.2"),
)
BAD_PEERS = {
    "blank lines": ("10.0.0.1\n\n10.0.0.2", "\n", "10.0.0.1\n", "\n10.0.0.1"),
    "separators": ("10.0.0.1\r\n10.0.0.2", "10.0.0.1 10.0.0.2", "10.0.0.1,10.0.0.2"),
    "comments": ("# peers", "10.0.0.1 # web-0"),
    "spaces": (" 10.0.0.1", "10.0.0.1 ", " ", "10.0.0.1\t"),
    "IPv6": ("2001:db8::1", "[2001:db8::1]:9638", "::ffff:10.0.0.1"),
    "names": ("web.shop.svc", "localhost", "web:9638", "10.0.0.1\n10.0.0.2\nx"),
    "numbers": ("10.0.0.256", "256.0.0.1", "10.0.0.01", "0x0a.0.0.1", "10.0.0.\u0661"),
    "other forms": ("10.0.0", "10.0.0.1.2", "10.0.0.0/8"),
    "ports": ("10.0.0.1:0", "10.0.0.1:65536", "10.0.0.1:", "10.0.0.1:1:2", "10.0.0.1:+1"),
    "addresses of no pod": ("0.0.0.0", "127.0.0.1", "224.0.0.1", "255.255.255.255"),
    "too long": ("\n".join(["10.128.100.100:65535"] * 60), "\n".join(["10.128.100.100"] * 15000)),
}


def test_peers_that_a_supervisor_takes_pass(confined: Confined, shared_pod: str) -> None:
    path = f"{shared_pod}?dryRun=All"
    responses = {peers: confined.request("PATCH", path, add(PEERS, peers)) for peers in GOOD_PEERS}
    assert responses == dict.fromkeys(GOOD_PEERS, PASSED)


@pytest.mark.parametrize("case", BAD_PEERS)
def test_peers_that_would_end_or_strand_a_supervisor_are_refused(
    confined: Confined, shared_pod: str, case: str
) -> None:
    for peers in BAD_PEERS[case]:
        message = confined.refused("PATCH", shared_pod, add(PEERS, peers))
        assert "may set habitat.sh/peers only to lines of one IPv4 address each" in message


@pytest.mark.parametrize("value", ["A", "a-b", "a b", "a\n", "é", "0" * 65], ids=ascii)
def test_generation_of_other_characters_or_longer_is_refused(confined: Confined, shared_pod: str, value: str) -> None:
    message = confined.refused("PATCH", shared_pod, add(GENERATION, value))
    assert message.endswith("may set habitat.sh/config-generation only to at most 64 characters of a-z and 0-9")


CONTAINER = {"name": "web", "image": "example/web:1"}
NEW = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "new"}, "spec": {"containers": [CONTAINER]}}
EPHEMERAL = {"spec": {"ephemeralContainers": [CONTAINER | {"name": "shell"}]}}
BOUND = {"metadata": {"name": "web"}, "target": {"kind": "Node", "name": "node-1"}}
EVICTED = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "web"}}


def requesting(cpu: str) -> dict[str, Any]:
    container = CONTAINER | {"resources": {"requests": {"cpu": cpu}}}
    return {"spec": {"containers": [container], "nodeSelector": {"no": "node"}}}


OTHER_OPERATIONS: list[tuple[str, tuple[Any, ...]]] = [
    ("UPDATE pods/status", ("PATCH", "/pods/web/status", {"status": {"podIP": "10.9.9.9"}})),
    ("UPDATE pods/ephemeralcontainers", ("PATCH", "/pods/web/ephemeralcontainers", EPHEMERAL, STRATEGIC_PATCH)),
    ("UPDATE pods/resize", ("PATCH", "/pods/waiting/resize", requesting("200m"), STRATEGIC_PATCH)),
    ("CREATE pods/binding", ("POST", "/pods/web/binding", BOUND)),
    ("CREATE bindings", ("POST", "/bindings", BOUND)),
    ("CREATE pods/eviction", ("POST", "/pods/web/eviction", EVICTED)),
    ("CONNECT pods/exec", ("POST", "/pods/web/exec?command=sh&stdout=1")),
    ("CONNECT pods/attach", ("POST", "/pods/web/attach?stdout=1")),
    ("CONNECT pods/portforward", ("POST", "/pods/web/portforward")),
    ("CONNECT pods/proxy", ("GET", "/pods/web/proxy/")),
    ("DELETE pods", ("DELETE", "/pods/web")),
    ("DELETE pods", ("DELETE", "/pods")),  # the whole collection
    ("CREATE pods", ("POST", "/pods", NEW)),
    ("CREATE pods", ("PATCH", "/pods/new?fieldManager=x", NEW, APPLY_PATCH)),
]


def test_no_other_verb_and_no_subresource_leads_to_a_pod(confined: Confined, namespace_path: str, pod: str) -> None:
    # A pod that no node takes: the API server lets nobody resize one on a node that says nothing of resources, as
    # simulated ones do.
    waiting = {"metadata": {"name": "waiting", "annotations": {"habitat.sh/injected": "{}"}}}
    confined.create(f"{namespace_path}/pods", waiting | requesting("100m"))
    before = confined.read(pod)
    resizes = any(entry["name"] == "pods/resize" for entry in confined.read("/api/v1")["resources"])  # not in 1.30
    for operation, (method, path, *rest) in (
        entry for entry in OTHER_OPERATIONS if resizes or "resize" not in entry[0]
    ):
        message = confined.refused(method, namespace_path + path, *rest)
        assert message.endswith(f"may only update pods; this is {operation}"), path
    assert confined.read(pod) == before
    assert [p["metadata"]["name"] for p in confined.read(f"{namespace_path}/pods")["items"]] == ["waiting", "web"]


def test_update_by_put_is_held_to_the_same(confined: Confined, shared_pod: str) -> None:
    body = confined.read(shared_pod)
    body["metadata"]["annotations"]["habitat.sh/peers"] = "10.0.0.1"
    assert confined.request("PUT", f"{shared_pod}?dryRun=All", body) == PASSED
    body["spec"]["containers"][0]["image"] = "example/evil:1"
    assert confined.refused("PUT", shared_pod, body).endswith("these fields of a pod: spec")


@pytest.mark.parametrize("who", ["other", "namesake"])
def test_other_accounts_are_not_held_by_the_policies(
    confined: Confined, namespace_path: str, pod: str, who: str
) -> None:
    token = getattr(confined, who)
    assert confined.request("PATCH", pod, add("/spec/containers/0/image", "x:2"), token=token) == PASSED
    assert confined.request("PATCH", pod, add(PEERS, "# x"), token=token) == PASSED
    for kind, spec in (("secrets", {}), ("services", {"spec": {"ports": [{"port": 1}]}})):
        assert (
            confined.request("POST", f"{namespace_path}/{kind}", {"metadata": {"name": "any"}} | spec, token=token)
            == CREATED
        )
        assert confined.request("DELETE", f"{namespace_path}/{kind}/any", token=token) == PASSED
    assert confined.request("DELETE", pod, token=token) == PASSED


@pytest.mark.parametrize("value", ["*", "none\n", "$(id)", "1" * 1025], ids=lambda value: ascii(value[:8]))
def test_awaited_members_that_are_no_addresses_are_refused(confined: Confined, shared_pod: str, value: str) -> None:
    assert "only to IPv4 addresses, or to none" in confined.refused("PATCH", shared_pod, add(AWAITED, value))
