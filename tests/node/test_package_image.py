"""An image that `habitat-webhook image` makes is pushed to a registry, pulled by a kubelet, and runs injected."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from testbed.node import busybox, standin
from testbed.node.cluster import REGISTRY, NodeCluster
from testbed.node.matrix import RESTRICTED_CONTEXT
from testbed.node.pods import Pods, deployment, inject, pod, temporary_namespace
from testbed.samples.harts import BUSYBOX, HAB, Origins, supervisor

WEB = "acme/web/1.4.0/20261201101500"


@pytest.fixture
def packages(tmp_path: Path) -> Path:
    """The stand-in for the Supervisor, packaged as the real one is, and a service."""
    folder = tmp_path / "packages"
    folder.mkdir()
    origins = Origins(folder)
    supervisor(origins)
    applets = subprocess.run([busybox.BUSYBOX, "--list"], capture_output=True, text=True, check=True).stdout.split()
    shell = {f"bin/{name}": "-> busybox" for name in applets} | {"bin/busybox": busybox.BUSYBOX.read_bytes()}
    origins.package(BUSYBOX, shell)
    hab_bin = f"/hab/pkgs/{HAB}/bin"
    files = {
        f"bin/{script.name}": script.read_text().replace("/gateway.sh", f"{hab_bin}/gateway.sh")
        for script in standin.SCRIPTS
    }
    files["bin/hab"] = files.pop("bin/hab.sh")
    origins.package(HAB, files)
    origins.package(WEB, {"hooks/run": "#!/bin/sh\n"})
    return folder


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
