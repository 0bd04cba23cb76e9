"""The cluster itself: its workers fail as promised, and it leaves nothing behind and other clusters alone."""

import contextlib
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed import ROOT
from testbed.controlplane.client import wait_for
from testbed.node.cgroups import CGROUPS
from testbed.node.cluster import NodeCluster, running_cluster, stop_cluster
from testbed.node.machine import NodeError
from testbed.node.nodes import Worker
from testbed.node.state import State, remove_abandoned

KUBELET_PORT = 10250
OWNER = """
import signal, sys
from testbed.node.cluster import running_cluster
signal.signal(signal.SIGINT, signal.default_int_handler)  # A shell ignores it for its background jobs.
with running_cluster(sys.argv[1], workers=1):
    print(flush=True)
    signal.pause()
"""


@pytest.fixture
def name(nodes: NodeCluster, programs: object) -> Iterator[str]:
    """The name of another cluster. Afterwards, the first one must be untouched."""
    other = f"{nodes.name}-other"
    yield other
    stop_cluster(other)
    for worker in nodes.workers:
        worker.wait_until_ready()


@contextlib.contextmanager
def owner(name: str) -> Iterator[subprocess.Popen[bytes]]:
    """Yield a process that has started a cluster."""
    with subprocess.Popen([sys.executable, "-c", OWNER, name], stdout=subprocess.PIPE, cwd=ROOT) as process:
        try:
            assert process.stdout.readline()
            yield process
        finally:
            process.kill()


def leftovers(name: str) -> list[Path]:
    cgroups = [cgroup for depth in ("", "*/") for cgroup in CGROUPS.glob(f"{depth}habitat-webhook.{name}.*")]
    return [*cgroups, *filter(Path.exists, [State.named(name).folder])]


def connect(worker: Worker, seconds: float) -> socket.socket:
    return socket.create_connection((worker.address, KUBELET_PORT), seconds)


def kubelet_responds(connection: socket.socket) -> bool:
    with connection, contextlib.suppress(TimeoutError):
        connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
        return connection.recv(4) == b"HTTP"  # It refuses a request without TLS.
    return False


def test_worker_fails_silently_and_recovers(nodes: NodeCluster) -> None:
    worker = nodes.workers[0]
    try:
        for fail, recover in ((worker.cut, worker.reconnect), (worker.power_off, worker.boot)):
            fail()
            with pytest.raises(TimeoutError):  # A refusal would be another error.
                connect(worker, 1)
            recover()
            assert kubelet_responds(connect(worker, 60))
        worker.hang_kubelet()
        connection = connect(worker, 60)
        connection.settimeout(1)
        assert not kubelet_responds(connection)
        worker.resume_kubelet()
        assert kubelet_responds(connect(worker, 60))
    finally:
        nodes.restore()


def test_power_failure_keeps_the_disk_and_nothing_else(nodes: NodeCluster) -> None:
    worker = nodes.workers[0]
    worker.run("touch", "/var/lib/marker", "/run/marker")
    worker.power_off()
    worker.boot()
    assert worker.run("find", "/var/lib", "/run", "-maxdepth", "1", "-name", "marker") == "/var/lib/marker\n"
    assert not Path("/var/lib/marker").exists()


@pytest.mark.nightly
def test_interrupted_owner_removes_its_cluster_and_shares_it_with_no_other_process(name: str) -> None:
    with owner(name) as process:
        with pytest.raises(NodeError, match="another process is using the cluster"), running_cluster(name):
            pass
        assert leftovers(name)
        process.send_signal(signal.SIGINT)
        process.wait()
    assert leftovers(name) == []


@pytest.mark.nightly
def test_cluster_ends_with_its_killed_owner_and_the_next_run_removes_the_rest(name: str) -> None:
    machines = [State.named(name).machine(number) for number in (0, 1)]
    with owner(name):
        assert all(machine.running for machine in machines)
    wait_for("the nodes to end", lambda: not any(machine.running for machine in machines))
    remove_abandoned()
    assert leftovers(name) == []


@pytest.mark.nightly
def test_kept_cluster_outlives_its_owner_until_it_is_stopped(name: str) -> None:
    command = [sys.executable, "-m", "testbed.node.cluster"]
    subprocess.run([*command, "start", name, "--workers=1"], check=True, cwd=ROOT)
    remove_abandoned()
    with running_cluster(name, workers=3) as cluster:
        assert [node["metadata"]["name"] for node in cluster.get("nodes")["items"]] == ["control-plane", "worker-1"]
    subprocess.run([cluster.folder / "kubectl", "get", "node", "worker-1"], check=True)
    subprocess.run([*command, "stop", name], check=True, cwd=ROOT)
    assert leftovers(name) == []
