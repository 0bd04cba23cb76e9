"""The cluster of a run. Each file starts and removes its own pods, because their probes cost CPU time."""

import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from testbed.controlplane.client import Access, Cluster
from testbed.node import busybox, standin
from testbed.node.cluster import NodeCluster
from testbed.node.state import State
from testbed.samples.harts import BUSYBOX, HAB, Origins, supervisor

WEB = "acme/web/1.4.0/20261201101500"
OPTION, OWN_CLUSTER_OPTION = "--node-access", "--node-cluster"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(OPTION, help="the cluster with a kubelet, as `make test-node` writes it")
    parser.addoption(OWN_CLUSTER_OPTION, help="the name of that cluster, if `make test-node` has started it")


def pytest_ignore_collect(config: pytest.Config) -> bool | None:
    """Skip this folder in `pytest tests`, because it needs the kubelet that `make test-node` provides."""
    return None if config.getoption(OPTION, None) else True


@pytest.fixture(scope="session")
def cluster(pytestconfig: pytest.Config) -> Cluster:
    access = pytestconfig.getoption(OPTION)
    if access is None:
        raise pytest.UsageError("these tests need a kubelet: run them with `make test-node`")
    cluster = Cluster(Access.from_json(access))
    names = ("namespace/habitat-webhook", "clusterrole/habitat-webhook-controller")
    if existing := cluster.kubectl("get", *names, "--ignore-not-found", "--output=name").split():
        pytest.exit(f"this cluster has {existing[0]}, which the tests would delete; use one without habitat-webhook", 1)
    return cluster


@pytest.fixture(scope="session")
def nodes(cluster: Cluster, pytestconfig: pytest.Config) -> NodeCluster:
    """The same cluster, for tests that disturb its workers or use its registry."""
    name = pytestconfig.getoption(OWN_CLUSTER_OPTION)
    if name is None:
        pytest.skip("this test needs the cluster that `make test-node` starts without KUBECONFIG")
    return NodeCluster(cluster.access, State.named(name))


@pytest.fixture
def report(capsys: pytest.CaptureFixture[str]) -> Callable[[str], None]:
    """Return a function that prints what a test has observed, even if the test passes."""

    def print_sentence(sentence: str) -> None:
        with capsys.disabled():
            print(f"\n    {sentence}", flush=True)

    return print_sentence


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
