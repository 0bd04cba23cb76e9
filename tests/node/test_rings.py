"""Rings on a real kubelet: what the controller writes is what the Supervisor reads."""

import re
from collections.abc import Iterator
from typing import Any

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.manifests import as_text
from testbed.installation.rights import PLAIN, shipped
from testbed.node.pods import Manifest, Pods, deployment, inject, pod, temporary_namespace
from testbed.processes.controller import FAST_LEASE_FLAGS, ControllerProcess, controller
from webhook.common.names.keys import PEERS

ACCOUNT = ("habitat-webhook", "habitat-webhook-controller")
KUBELET_SECONDS = 150
"""An annotation usually reaches its file in milliseconds, but a busy kubelet delivers it at its next sync."""
USER_TOML = "/hab/user/web/config/user.toml"


@pytest.fixture(scope="module")
def rings(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControllerProcess]:
    """A controller with the shipped permissions and admission policies, which are removed afterwards."""
    manifests = as_text(shipped(*PLAIN))
    try:
        cluster.apply(manifests)
        kubeconfig = cluster.kubeconfig_for(*ACCOUNT)
        directory = tmp_path_factory.mktemp("rings")
        with controller(directory, kubeconfig, *FAST_LEASE_FLAGS, "--gossip=managed") as process:
            yield process
    finally:
        cluster.kubectl("delete", "-f", "-", "--ignore-not-found", input=manifests)


@pytest.fixture(scope="module")
def members(cluster: Cluster, rings: ControllerProcess) -> Iterator[Pods]:
    """Three pods of one Deployment, with a managed key and a ConfigMap."""
    with temporary_namespace(cluster) as name:
        pods = Pods(cluster, name)
        template = pod(
            "web", ring="shop", ring_key="managed", gateway_auth="managed", config_map="web", config_update="live"
        )
        pods.apply([_config("a = 1\n"), *inject([deployment(template, replicas=3)], name)])
        yield pods


def _config(text: str) -> Manifest:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "web"}, "data": {"user.toml": text}}


def _live(pods: Pods) -> dict[str, str]:
    """Return the address of each pod that is not terminating, by name."""
    items: list[dict[str, Any]] = pods.cluster.get("pods", "-l", "app=web", f"--namespace={pods.namespace}")["items"]
    return {
        p["metadata"]["name"]: p["status"].get("podIP", "") for p in items if "deletionTimestamp" not in p["metadata"]
    }


def _pods_with_correct_peers(pods: Pods) -> dict[str, str] | None:
    """Return the pods if each peers file lists the two others. Otherwise, print what differs."""
    live = _live(pods)
    if len(live) != 3 or "" in live.values():
        print("pods and their addresses:", live)
        return None
    for name, address in live.items():
        in_file = set(pods.run(name, "cat", "/habitat/peers").split())
        if in_file != set(live.values()) - {address}:
            annotation = pods.cluster.get("pod", name, f"--namespace={pods.namespace}")["metadata"]["annotations"].get(
                PEERS
            )
            print(
                "pods and their addresses:", live, "the file of", name, "holds", in_file, "its annotation", annotation
            )
            return None
    return live


def test_each_supervisor_finds_the_others_in_its_file(members: Pods) -> None:
    for name in _live(members):
        members.ready(name)
    assert members.cluster.wait(
        "the peers in every file", lambda: _pods_with_correct_peers(members), seconds=KUBELET_SECONDS
    )


def test_pods_have_waited_for_the_rings_key_and_have_it(members: Pods) -> None:
    texts = set()
    for name in _live(members):
        members.ready(name)
        texts.add(members.variable(name, "HAB_RING_KEY"))
    assert len(texts) == 1
    lines = texts.pop().split("\n")
    assert lines[0] == "SYM-SEC-1"
    assert lines[1].startswith(f"shop.{members.namespace}-")


def test_replacement_pod_takes_the_place_of_the_deleted_one_in_every_file(members: Pods) -> None:
    before = members.cluster.wait(
        "the peers in every file", lambda: _pods_with_correct_peers(members), seconds=KUBELET_SECONDS
    )
    deleted = min(before)
    members.kubectl("delete", "pod", deleted, "--wait=false")

    def healed() -> dict[str, str] | None:
        live = _live(members)
        if deleted in live or len(live) != 3:
            return None
        for name in live:
            members.ready(name)
        return _pods_with_correct_peers(members)

    after = members.cluster.wait("the successor in every file", healed, seconds=KUBELET_SECONDS)
    assert before[deleted] not in after.values()


def test_changed_configmap_reaches_every_pod_before_the_kubelets_sync(members: Pods) -> None:
    for name in _live(members):
        members.ready(name)
        assert members.run(name, "cat", USER_TOML) == "a = 1\n"
    members.apply([_config("a = 2\n")])
    for name in _live(members):
        assert members.wait_for_file(name, USER_TOML, "a = 2") == "a = 2\n"


def test_rings_name_leads_pods_with_discovery_dns_to_others_only(cluster: Cluster, rings: ControllerProcess) -> None:
    """A Supervisor that resolves its own address contacts no peer. While the name has no address, it restarts."""
    with temporary_namespace(cluster) as name:
        pods = Pods(cluster, name)
        templates = pod("by-dns", ring="shop", discovery="dns"), pod("by-file", ring="shop")
        pods.apply(inject([deployment(template, replicas=2) for template in templates], name))
        for app in ("by-file", "by-dns"):
            pods.kubectl("rollout", "status", f"deployment/{app}", "--timeout=180s")
        addresses = {}
        for app in ("by-file", "by-dns"):
            items = cluster.get("pods", "-l", f"app={app}", f"--namespace={name}")["items"]
            addresses[app] = {p["status"]["podIP"]: p["metadata"]["name"] for p in items}
        for pod_name in addresses["by-dns"].values():
            output = pods.run(pod_name, "nslookup", f"habitat-ring-shop.{name}.svc.cluster.local")
            assert set(re.findall(r"^Address:\s+([0-9.]+)$", output, re.MULTILINE)) == set(addresses["by-file"])


def test_controller_logs_no_error_or_refusal(members: Pods, rings: ControllerProcess) -> None:
    assert [line for line in rings.lines() if line["level"] == "error" or "orbidden" in str(line)] == []
