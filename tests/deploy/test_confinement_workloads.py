"""The policies let the controller change only the release in the tag of one image of a workload.

RBAC gives the account every verb here, so only the policies can refuse a request.
"""

from collections.abc import Iterator
from typing import Any

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.rights import FOLLOW, RIGHTS
from tests.deploy.confined import (
    PASSED,
    Confined,
    add,
    remove,
    with_confinement,
)

KINDS = {"deployments": "Deployment", "statefulsets": "StatefulSet", "daemonsets": "DaemonSet"}
IMAGE, OTHER = "registry.example.com:5000/acme/web", "example/sidecar:1.0-20260101000000"
OLD, NEW = f"{IMAGE}:1.3.2-20261020083000", f"{IMAGE}:1.4.0-20261201101500"
TEMPLATE, CONTAINERS = "/spec/template/spec", "/spec/template/spec/containers"
STATUS, LABEL = "/metadata/annotations/habitat.sh~1follow-status", "/metadata/labels/habitat.sh~1followed"


@pytest.fixture(scope="module")
def follower(cluster: Cluster) -> Iterator[Confined]:
    """The controller with the rights and the policies of follow.enabled, and a broad role beside them."""
    with with_confinement(cluster, RIGHTS, FOLLOW) as confined:
        yield confined


def workload(kind: str, name: str = "web", **parts: Any) -> dict[str, Any]:
    containers = [{"name": "web", "image": OLD, "env": [{"name": "A", "value": "a"}]}, {"name": "log", "image": OTHER}]
    spec = {"containers": containers, "initContainers": [{"name": "copy", "image": OLD}]}
    template = {"metadata": {"labels": {"app": name}, "annotations": {"habitat.sh/service": "web"}}, "spec": spec}
    return {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"name": name, "annotations": {"habitat.sh/follow": "stable"}, "labels": {"a": "b"}},
        "spec": {"selector": {"matchLabels": {"app": name}}, "template": template},
    } | parts


@pytest.fixture(scope="module")
def namespace_path(cluster: Cluster) -> Iterator[str]:
    with cluster.namespace() as name:
        yield f"/apis/apps/v1/namespaces/{name}"


@pytest.fixture(scope="module")
def deployment(follower: Confined, namespace_path: str) -> str:
    """For tests in which everything is refused."""
    follower.create(f"{namespace_path}/deployments", workload("Deployment", "common"))
    return f"{namespace_path}/deployments/common"


def image(index: int, new: str, kind: str = "containers") -> list[dict[str, Any]]:
    return [{"op": "replace", "path": f"{TEMPLATE}/{kind}/{index}/image", "value": new}]


@pytest.mark.parametrize("resource", KINDS)
def test_release_changes_forth_and_back(follower: Confined, namespace_path: str, resource: str) -> None:
    follower.create(f"{namespace_path}/{resource}", workload(KINDS[resource]))
    path = f"{namespace_path}/{resource}/web"
    for new in (NEW, OLD):
        patch = image(0, new) + image(0, new, "initContainers") + add(STATUS, "{}") + add(LABEL, new.rpartition(":")[2])
        assert follower.request("PATCH", path, patch) == PASSED
        assert follower.read(path)["spec"]["template"]["spec"]["containers"][0]["image"] == new
    assert follower.request("PATCH", path, remove(STATUS) + remove(LABEL)) == PASSED


MIXED = image(0, NEW) + image(1, OTHER.replace("2026", "2027"))
ONE_IMAGE = "may change the tag <version>-<release> of one image to another release, and nothing else of containers"
REFUSED = {
    "another repository": (image(0, NEW.replace("acme/web", "acme/evil")), ONE_IMAGE),
    "another registry": (image(0, NEW.replace("registry", "evil")), ONE_IMAGE),
    "no release": (image(0, f"{IMAGE}:latest"), ONE_IMAGE),
    "no tag": (image(0, IMAGE), ONE_IMAGE),
    "a digest": (image(0, f"{NEW}@sha256:{'0' * 64}"), ONE_IMAGE),
    "two images": (MIXED, ONE_IMAGE),
    "two releases of one image": (image(0, NEW) + image(0, OLD.replace("2026", "2027"), "initContainers"), ONE_IMAGE),
    "command": (add(f"{CONTAINERS}/0/command", ["sh"]), ONE_IMAGE),
    "variable": (add(f"{CONTAINERS}/0/env/0/value", "b"), ONE_IMAGE),
    "image and variable": (image(0, NEW) + add(f"{CONTAINERS}/0/env/0/value", "b"), ONE_IMAGE),
    "removed variables": (remove(f"{CONTAINERS}/0/env"), ONE_IMAGE),
    "one more container": (add(f"{CONTAINERS}/-", {"name": "x", "image": NEW}), ONE_IMAGE),
    "one container less": (remove(f"{CONTAINERS}/1"), ONE_IMAGE),
    "another name": (add(f"{CONTAINERS}/1/name", "x"), ONE_IMAGE),
    "no first containers": (remove(f"{TEMPLATE}/initContainers"), ONE_IMAGE),
    "replicas": (add("/spec/replicas", 0), "these fields of a workload: replicas"),
    "paused": (add("/spec/paused", value=True), "these fields of a workload: paused"),
    "account": (add(f"{TEMPLATE}/serviceAccountName", "x"), "serviceAccountName"),
    "volumes": (add(f"{TEMPLATE}/volumes", [{"name": "x", "hostPath": {"path": "/"}}]), "of a workload: volumes"),
    "annotation of pods": (add("/spec/template/metadata/annotations/x", "y"), "these fields of a workload: metadata"),
    "annotation": (add("/metadata/annotations/x", "y"), "and not these: x"),
    "channel": (add("/metadata/annotations/habitat.sh~1follow", "unstable"), "and not these: habitat.sh/follow"),
    "label": (remove("/metadata/labels/a"), "and not these: a"),
    "finalizers": (add("/metadata/finalizers", ["a.b/c"]), "these fields of a workload's metadata: finalizers"),
}


@pytest.mark.parametrize("change", REFUSED)
def test_nothing_else_of_a_workload_is_changed(follower: Confined, deployment: str, change: str) -> None:
    patch, message = REFUSED[change]
    assert message in follower.refused("PATCH", f"{deployment}?dryRun=All", patch)


def test_workload_that_follows_nothing_is_not_changed(follower: Confined, namespace_path: str) -> None:
    follower.create(f"{namespace_path}/deployments", workload("Deployment", "plain", metadata={"name": "plain"}))
    for patch in (image(0, NEW), add("/metadata/annotations", {"habitat.sh/follow": "stable"})):
        message = follower.refused("PATCH", f"{namespace_path}/deployments/plain?dryRun=All", patch)
        assert message.endswith("may change only workloads with the annotation habitat.sh/follow")


def test_workloads_are_neither_created_scaled_nor_deleted(
    follower: Confined, namespace_path: str, deployment: str
) -> None:
    follower.create(f"{namespace_path}/statefulsets", workload("StatefulSet", "stays"))
    scale = {"spec": {"replicas": 0}}
    for request, message in (
        (("POST", f"{namespace_path}/deployments", workload("Deployment", "new")), "CREATE deployments"),
        (("DELETE", deployment), "DELETE deployments"),
        (("DELETE", f"{namespace_path}/statefulsets"), "DELETE statefulsets"),
        (("PATCH", f"{deployment}/scale", scale), "UPDATE deployments/scale"),
        (("PATCH", f"{deployment}/status", {"status": {"replicas": 9}}), "UPDATE deployments/status"),
    ):
        assert follower.refused(*request).endswith(f"this is {message}")


def test_large_workload_is_within_the_cost_budget(follower: Confined, namespace_path: str) -> None:
    """40 containers with 50 variables each, and 200 KiB of annotations: far more than real workloads have."""
    large = workload("Deployment", "large")
    large["metadata"]["annotations"] |= {f"example.com/{number:06}": "x" * 75 for number in range(2000)}
    env = [{"name": f"NAME_{number}", "value": "x" * 100} for number in range(50)]
    spec = large["spec"]["template"]["spec"]
    large["spec"]["replicas"] = 0
    spec["containers"] = [{"name": f"c{number}", "image": OLD, "env": env} for number in range(40)]
    follower.create(f"{namespace_path}/deployments", large)
    all_images = [step for index in range(40) for step in image(index, NEW)] + image(0, NEW, "initContainers")
    assert follower.request("PATCH", f"{namespace_path}/deployments/large", all_images + add(STATUS, "{}")) == PASSED
    last = add(f"{CONTAINERS}/39/env/49/value", "y")
    assert follower.refused("PATCH", f"{namespace_path}/deployments/large", last).endswith(ONE_IMAGE)


def test_types_of_every_expression_are_right(follower: Confined) -> None:
    assert follower.type_warnings() == [{}]
