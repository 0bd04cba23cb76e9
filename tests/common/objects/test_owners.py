"""Test which workload a pod belongs to."""

import pytest

from webhook.common.objects.owners import ARGO_HASH, DEPLOYMENT_HASH, REVISION_HASH, Workload
from webhook.rings.core.pod_parser import ring_pod

LONG = "x" * 50


@pytest.mark.parametrize(
    ("owner", "labels", "expected", "has_rollouts"),
    [
        ("apps/v1 ReplicaSet db-5d8", {DEPLOYMENT_HASH: "5d8"}, "Deployment/db", True),
        ("apps/v1 ReplicaSet db-5d8", {ARGO_HASH: "5d8"}, "Rollout/db", True),
        ("apps/v1 ReplicaSet db-5d8", {DEPLOYMENT_HASH: "77f", ARGO_HASH: "5d8"}, "Rollout/db", True),
        ("apps/v1 ReplicaSet experiment-baseline", {ARGO_HASH: "5d8"}, "ReplicaSet/experiment-baseline", False),
        ("apps/v1 ReplicaSet db-v001", {}, "ReplicaSet/db-v001", False),
        ("apps/v1 StatefulSet db", {REVISION_HASH: "db-5d8"}, "StatefulSet/db", True),
        ("example.com/v1 StatefulSet db", {REVISION_HASH: "db-5d8"}, "StatefulSet/db", False),
        ("", {DEPLOYMENT_HASH: "5d8"}, "Pod/db-0", False),
    ],
)
def test_workload_is_the_same_for_the_controller_and_the_commands(owner, labels, expected, has_rollouts):
    reference = dict(zip(("apiVersion", "kind", "name"), owner.split(), strict=False), controller=bool(owner))
    metadata = {"namespace": "shop", "name": "db-0", "labels": labels, "ownerReferences": [reference]}
    workload = Workload.of_pod(metadata)
    assert (str(workload), workload.has_rollouts) == (expected, has_rollouts)
    assert ring_pod({"metadata": metadata}).workload == workload


@pytest.mark.parametrize(
    ("kind", "name", "own", "foreign"),
    [
        ("Deployment", "db", "db-5d8-x2x7k", "db-eu-5d8-x2x7k"),
        ("Rollout", "db", "db-5d8-x2x7k", "db-0"),
        ("StatefulSet", "db", "db-0", "db-eu-0"),
        ("ReplicaSet", "db-5d8", "db-5d8-x2x7k", "db-77f-x2x7k"),
        ("Deployment", LONG, f"{LONG}-5d8f77cx2x7k", f"{LONG}y-5d8f77x2x7k"),
    ],
)
def test_workload_recognizes_the_names_of_its_pods(kind, name, own, foreign):
    workload = Workload("shop", "apps", kind, name)
    assert workload.may_have_created(own)
    assert not workload.may_have_created(foreign)
