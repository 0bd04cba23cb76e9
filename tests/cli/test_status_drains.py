"""Test the notes of `habitat-webhook status` about zones, Karpenter, and drains. tests/apiserver has real budgets."""

import pytest

from tests.cli.test_status_services import OWN_COMMAND, STARTED, ago, crashes, log, pods, ring_service

READ_ONLY = {"securityContext": {"readOnlyRootFilesystem": True}}
KEEP_POD = {"cluster-autoscaler.kubernetes.io/safe-to-evict": "false"}
ZONE = "topology.kubernetes.io/zone"


def node(name, **labels):
    return {"metadata": {"name": name, "labels": labels}}


def placed(group, nodes):
    for pod, name in zip(group, nodes, strict=True):
        pod["spec"] |= {"nodeName": name, "subdomain": "members"}
    return group


def codes(api, group, nodes):
    api.update({"services/members": 403, "services": [ring_service(None)], "pods": group, "nodes": nodes})
    found = (finding["code"] for finding in api.json("status")["rings"][0]["findings"])
    return [code for code in found if code.startswith(("Majority", "Karpenter"))]


@pytest.mark.parametrize("shape", [{"topology": "leader"}, {"resolve_members": "true"}], ids=["leader", "cluster"])
@pytest.mark.parametrize(
    ("places", "zones", "expected"),
    [
        ("aaa", "xyzzz", ["MajorityOnOneNode"]),
        ("abc", "xxxyz", ["MajorityInOneZone"]),
        ("abd", "xxxyz", ["MajorityInOneZone"]),
        ("ade", "xxxyz", []),
        ("abd", "xxxyy", []),
        ("abc", "", []),
    ],
)
def test_majority_in_one_place_gets_a_note_if_the_cluster_has_enough_places(shape, places, zones, expected, api):
    nodes = [node(name, **{ZONE: zone}) for name, zone in zip("abcde", zones, strict=False)] or 403
    assert codes(api, placed(pods(3, **shape), places), nodes) == expected


@pytest.mark.parametrize(
    ("manifest", "annotations", "on_karpenter", "is_noted"),
    [
        ({"stateless": "false"}, {}, True, True),
        ({"stateless": "false"}, {}, False, False),
        ({"stateless": "false"}, {"karpenter.sh/do-not-disrupt": "true"}, True, False),
        ({"stateless": "false"}, {"cluster-autoscaler.kubernetes.io/safe-to-evict": "true"}, True, False),
        ({"stateless": "false", "data_claim": "data"}, {}, True, False),
        ({}, {}, True, False),
        ({"service": "web"}, KEEP_POD, True, False),
        ({"data_claim": "data"}, KEEP_POD, True, False),
        ({"stateless": "false"}, KEEP_POD, True, True),
    ],
)
def test_data_on_an_injected_empty_dir_gets_a_note_on_a_node_of_karpenter(
    manifest, annotations, on_karpenter, is_noted, api
):
    [pod] = placed(pods(container=READ_ONLY, **manifest), "a")
    if annotations is KEEP_POD:  # With this annotation in its template, the pod gets no list.
        del pod["metadata"]["annotations"]["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"]
    pod["metadata"]["annotations"] |= annotations
    nodes = [node("a", **({"karpenter.sh/nodepool": "default"} if on_karpenter else {}))]
    assert codes(api, [pod], nodes) == ["KarpenterDeletesData"] * is_noted


def test_note_about_a_zone_ends_when_the_pods_are_spread(api):
    nodes = [node(name, **{ZONE: zone}) for name, zone in zip("abcd", "xxyz", strict=True)]
    assert codes(api, placed(pods(3, topology="leader"), "abc"), nodes) == ["MajorityInOneZone"]
    assert codes(api, placed(pods(3, topology="leader"), "acd"), nodes) == []


@pytest.mark.parametrize(
    ("age", "unready_for", "lines", "is_noted"),
    [(200, 201, [], False), (700, 701, [], True), (700, 130, [], True), (200, 201, crashes(3), True)],
    ids=["starts", "never starts", "has failed", "crashes"],
)
def test_drain_is_blocked_by_a_broken_pod_but_not_by_one_that_starts(age, unready_for, lines, is_noted, api):
    *others, _ = pods(3)
    *_, pod = pods(3, ready=False, age=age, container=OWN_COMMAND)
    condition = {"type": "Ready", "status": "False", "lastTransitionTime": ago(unready_for)}
    pod["status"] |= {"startTime": ago(age), "conditions": [condition]}
    pod["status"]["containerStatuses"][0]["started"] = True
    status = {"expectedPods": 3, "desiredHealthy": 2, "currentHealthy": 2, "disruptionsAllowed": 0}
    budget = {"metadata": {"namespace": "shop", "name": "all"}, "spec": {"selector": {}}, "status": status}
    api.update({"services": [ring_service(None)], "pods": [*others, pod], "poddisruptionbudgets": [budget]})
    api.update({"log": log(STARTED, *lines), "secrets/habitat-ring-default-key": {"metadata": {}}})
    assert ("DrainBlocked" in api.run("status").stdout) is is_noted
