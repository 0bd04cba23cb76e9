"""Test that pods get the generation of their configuration. ../test_configuration.py tests the waves."""

import json

import pytest

from testbed.rings.installation import Installation, deployment
from testbed.rings.observing import Leader, Request, admin_request, get_object, pod_versions, requests, resource_version
from webhook.common.names.keys import CONFIG_CHECKSUM, CONFIG_GENERATION, PEERS
from webhook.controller.core.writes import CONFIG_MANAGER
from webhook.rings.configuration import sources
from webhook.rings.core.pods import PEERS_MANAGER

FLAGS = ("--wave-seconds=0.2",)
LIVE = {"config_update": "live"}
pytestmark = pytest.mark.usefixtures("leader")


def write(rings: Installation, namespace: str, name: str, text: str, kind: str = "ConfigMap") -> str:
    """Create or change an object that pods mount, and return its generation."""
    path = f"/api/v1/namespaces/{namespace}/{kind.lower()}s"
    body = {"metadata": {"name": name}, "stringData" if kind == "Secret" else "data": {"user.toml": text}}
    if get_object(rings, f"{path}/{name}"):
        return sources.generation(kind, admin_request(rings, "PUT", f"{path}/{name}", body))
    return sources.generation(kind, admin_request(rings, "POST", path, body, expected=201))


def generations(rings: Installation, namespace: str, app: str = "redis") -> list[str | None]:
    return [p["metadata"]["annotations"].get(CONFIG_GENERATION) for p in rings.pods(namespace, f"app={app}")]


def wait_for_generation(rings: Installation, namespace: str, generation: str, count: int, app: str = "redis") -> None:
    rings.wait("all pods to have the generation", lambda: generations(rings, namespace, app) == [generation] * count)


def patches(rings: Installation, namespace: str, manager: str) -> list[Request]:
    all_patches = requests(rings, namespace, "patch", "pods")
    return [r for r in all_patches if r.query["fieldManager"] == manager and r.code == 200]


def test_generation_comes_with_the_first_peers_and_follows_the_config_map(rings: Installation, namespace: str) -> None:
    generation = write(rings, namespace, "settings", "a = 1")
    since = resource_version(rings, namespace)
    rings.deploy(namespace, "redis", 1, ring="payments", config_map="settings", **LIVE)
    wait_for_generation(rings, namespace, generation, 1)
    [alone] = patches(rings, namespace, CONFIG_MANAGER)
    rings.scale(namespace, "redis", 4)
    rings.wait_for_ring(namespace, 4)
    assert generations(rings, namespace) == [generation] * 4
    # The first pod had no peers. The others got peers and generation in one write.
    assert patches(rings, namespace, CONFIG_MANAGER) == [alone]
    annotations = [p["metadata"].get("annotations", {}) for p in pod_versions(rings, namespace, since)]
    assert [a for a in annotations if PEERS in a and a.get(CONFIG_GENERATION) != generation] == []
    assert [a for a in annotations if CONFIG_GENERATION in a]
    names = {p["metadata"]["name"] for p in rings.pods(namespace)}
    assert {r.name for r in patches(rings, namespace, PEERS_MANAGER)} == names
    wait_for_generation(rings, namespace, write(rings, namespace, "settings", "a = 2"), 4)


def test_secret_is_followed_with_the_setting_only(rings: Installation, namespace: str, leader: Leader) -> None:
    write(rings, namespace, "settings", "a = 1", "Secret")
    rings.deploy(namespace, "redis", 4, ring="payments", ring_key="none", config_secret="settings", **LIVE)
    rings.wait_for_ring(namespace, 4)
    second = write(rings, namespace, "settings", "a = 2", "Secret")
    # Once this later change has been seen, the change of the Secret would have been seen too.
    other = write(rings, namespace, "other", "b = 1")
    rings.deploy(namespace, "other", 1, discovery="none", config_map="other", **LIVE)
    wait_for_generation(rings, namespace, other, 1, "other")
    assert generations(rings, namespace) == [None] * 4
    assert not requests(rings, namespace, "get", "secrets")

    leader.restart("--watch-secrets")
    wait_for_generation(rings, namespace, second, 4)
    wait_for_generation(rings, namespace, write(rings, namespace, "settings", "a = 3", "Secret"), 4)


def test_controller_starts_rollouts_that_applying_the_manifests_again_does_not_undo(rings, namespace, leader, tmp_path):
    """Argo CD applies a manifest as `kubectl apply` does, and Flux on the server."""
    leader.restart("--start-rollouts")
    kinds, manifest = ("Deployment", "StatefulSet", "DaemonSet"), tmp_path / "workloads.json"
    workloads = [
        deployment(namespace, kind.lower(), 1, config_map="settings", config_update="rollout") | {"kind": kind}
        for kind in kinds
    ]
    del workloads[-1]["spec"]["replicas"]
    manifest.write_text("\n".join(map(json.dumps, workloads)))

    def all_have(generation):
        return all(set(generations(rings, namespace, kind.lower())) == {generation} for kind in kinds)

    first = write(rings, namespace, "settings", "a = 1")
    rings.cluster.kubectl("apply", "-f", str(manifest))
    rings.wait("the first pods", lambda: all_have(first))
    second = write(rings, namespace, "settings", "a = 2")
    rings.wait("the new pods", lambda: all_have(second))
    for flags in ((), ("--server-side", "--force-conflicts", "--field-manager=kustomize-controller")):
        rings.cluster.kubectl("apply", "-f", str(manifest), *flags)
    for name in map(str.lower, kinds):
        template = rings.cluster.get(name, name, "-n", namespace)["spec"]["template"]
        assert CONFIG_CHECKSUM in template["metadata"]["annotations"]
        assert len(requests(rings, namespace, "patch", f"{name}s")) == 1


def test_pod_that_names_a_foreign_deployment_as_its_owner_does_not_restart_it(rings, namespace, leader):
    leader.restart("--start-rollouts")
    generation = write(rings, namespace, "settings", "a = 1")
    rings.deploy(namespace, "victim", 0)
    owner = rings.cluster.get("deployment", "victim", "-n", namespace)
    pod = deployment(namespace, "victim", 1, config_map="settings", config_update="rollout")["spec"]["template"]
    reference = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "victim", "uid": owner["metadata"]["uid"]}
    pod["metadata"] |= {"name": "forged", "namespace": namespace, "ownerReferences": [reference | {"controller": True}]}
    rings.cluster.apply(json.dumps(pod | {"apiVersion": "v1", "kind": "Pod"}))
    wait_for_generation(rings, namespace, generation, 1, "victim")
    write(rings, namespace, "settings", "a = 2")
    [attempt] = rings.wait("the attempt", lambda: requests(rings, namespace, "patch", "deployments"))
    assert attempt.code == 422
    assert rings.cluster.get("deployment", "victim", "-n", namespace)["spec"] == owner["spec"]
