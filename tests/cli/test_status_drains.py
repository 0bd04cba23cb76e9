"""Test the notes of `habitat-webhook status` about zones and Karpenter. tests/apiserver has those about budgets."""

import pytest

from tests.cli.test_status_services import pods, ring_service

READ_ONLY = {"securityContext": {"readOnlyRootFilesystem": True}}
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
    ],
)
def test_data_on_an_injected_empty_dir_gets_a_note_on_a_node_of_karpenter(
    manifest, annotations, on_karpenter, is_noted, api
):
    [pod] = placed(pods(container=READ_ONLY, **manifest), "a")
    pod["metadata"]["annotations"] |= annotations
    nodes = [node("a", **({"karpenter.sh/nodepool": "default"} if on_karpenter else {}))]
    assert codes(api, [pod], nodes) == ["KarpenterDeletesData"] * is_noted
