"""An image that `habitat-webhook image` makes is pushed to a registry, pulled by a kubelet, and runs injected."""

import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from testbed.node.cluster import REGISTRY, NodeCluster
from testbed.node.matrix import RESTRICTED_CONTEXT
from testbed.node.pods import Pods, deployment, inject, pod, temporary_namespace


def test_package_becomes_a_pod_without_hab_or_docker(
    nodes: NodeCluster, packages: Path, tmp_path: Path, report: Callable[[str], None]
) -> None:
    command = [sys.executable, "-m", "webhook", "image", "acme/web", f"--from={packages}"]
    environment = os.environ | {"XDG_CACHE_HOME": str(tmp_path / "cache")}
    result = subprocess.run([*command, f"--push={REGISTRY}"], capture_output=True, text=True, env=environment)
    assert result.returncode == 0, result.stderr
    name, _, layers = result.stdout.strip().partition(": ")
    assert name == f"{REGISTRY}/acme/web:1.4.0-20261201101500"
    with temporary_namespace(nodes, enforce="restricted") as test_namespace:
        pods = Pods(nodes, test_namespace)
        template = pod("web", {**RESTRICTED_CONTEXT, "runAsUser": 1000})
        template["spec"]["containers"][0] |= {"image": name, "imagePullPolicy": "Always"}
        pods.apply(inject([deployment(template, replicas=2)], test_namespace))
        pods.kubectl("rollout", "status", "deployment/web", "--timeout=180s")
    report(f"an image with {layers}, was pulled from a registry; two pods of it are ready as user 1000")
