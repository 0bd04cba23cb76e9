"""Test the benchmark of rings: its pods look like injected ones, and its figures measure what their names say."""

import argparse
from pathlib import Path

import pytest

from bench.rings import figures
from bench.rings.__main__ import scale
from bench.rings.observer import ObservedPod, Observer
from bench.rings.run import Cost, Recovery, Result, ScaleUp, measure
from bench.rings.scale import Scale, deployment
from testbed.servers.scripted import scripted
from webhook.common.kube.client import Client
from webhook.common.names.keys import INJECTED
from webhook.common.names.rings import Ring
from webhook.rings.core.pod_parser import ring_pod


def test_pods_are_members_of_their_ring_without_the_webhook() -> None:
    manifest = deployment("redis-3-0", "ring-3")
    template = manifest["spec"]["template"]
    pod = ring_pod({**template, "metadata": template["metadata"] | {"namespace": "default", "name": "a", "uid": "1"}})
    assert manifest["spec"]["selector"]["matchLabels"].items() <= template["metadata"]["labels"].items()
    assert INJECTED in template["metadata"]["annotations"]
    assert (pod.ring, pod.has_peers_file, pod.injected) == (Ring("default", "ring-3"), True, True)


@pytest.mark.parametrize("size", [Scale(100), Scale(5000), Scale(5000, 50), Scale(103, 2)])
def test_deployments_of_a_scale_have_all_its_pods(size: Scale) -> None:
    deployments = list(size.deployments().values())
    assert sum(replicas for _, replicas in deployments) == size.pods
    assert len({ring for ring, _ in deployments}) == size.rings


@pytest.fixture
def observer(tmp_path: Path) -> Observer:
    with scripted(lambda request: request.hang_up()) as server:
        client = Client.connect(server.kubeconfig(tmp_path / "config"))
    return Observer(client)


def pod(name: str, address: str = "", *peers: str, gone: bool = False, ring: str = "a") -> ObservedPod:
    return ObservedPod(f"uid-{name}", name, ring, "redis", address, peers, gone)


def test_wait_lasts_from_address_to_first_peers_except_for_the_first_pod(observer: Observer) -> None:
    for projection in (pod("1"), pod("1", "10.0.0.1"), pod("2", "10.0.0.2"), pod("3", "10.0.0.3", ring="b")):
        observer.on_pod(None, projection)
    assert observer.waits() == []
    observer.on_pod(None, pod("2", "10.0.0.2", "10.0.0.1"))
    first = observer.waits()
    observer.on_pod(None, pod("2", "10.0.0.2", "10.0.0.1", "10.0.0.9"))
    observer.on_pod(None, pod("1", "10.0.0.1", "10.0.0.2"))
    assert len(first) == 1
    assert observer.waits() == first
    assert (observer.addresses, observer.published) == (3, 2)
    assert observer.lists == 3


def test_peer_lists_are_correct_if_they_are_full_and_all_peers_are_live(observer: Observer) -> None:
    observer.on_pod(None, pod("1", "10.0.0.1"))
    assert observer.has_converged()
    observer.on_pod(None, pod("2", "10.0.0.2", "10.0.0.1"))
    assert not observer.has_converged()
    observer.on_pod(None, pod("1", "10.0.0.1", "10.0.0.2"))
    assert observer.has_converged()
    assert observer.is_connected()
    observer.on_pod(None, pod("2", "10.0.0.2", "10.0.0.1", gone=True))
    assert not observer.has_converged()
    assert len(observer.deleted()) == 1


def result(wait: float) -> Result:
    cost = Cost(writes=120, refused=0, list_bytes=2048, cpu_seconds=0.5, server_seconds=3.0)
    return Result(
        scale=Scale(100),
        up=ScaleUp(pods_a_second=40.0, waits=[wait] * 99, cost=cost),
        any_tenth=Recovery(10, 0.1, 0.0, cost),
        worst_tenth=Recovery(10, 0.1, 1.5, cost),
        at_start=50.0,
        at_scale=52.0,
        at_most=53.0,
        proportional=45.0,
        cuts=0,
    )


def test_table_has_a_row_and_verdicts_for_each_result() -> None:
    section = figures.section([result(0.1), result(1.5)])
    column = section.columns.index("p99 s")
    assert [row[column] for row in section.rows] == ["0.100", "1.500"]
    assert {len(row) for row in section.rows} == {len(section.columns)}
    assert [verdict.met for verdict in section.verdicts[0]] == [True, True, True, True]
    assert not section.verdicts[1][0].met


def test_scale_is_read_as_it_is_written() -> None:
    assert scale("100") == Scale(100)
    assert scale("5000/50") == Scale(5000, rings=50)
    assert scale("5000/50@20") == Scale(5000, rings=50, rate=20)
    for wrong in ("many", "10", "100/50", "100/0", "@3"):
        with pytest.raises(argparse.ArgumentTypeError, match="PODS"):
            scale(wrong)


@pytest.mark.nightly
@pytest.mark.usefixtures("programs")
def test_smallest_run_completes_all_phases(tmp_path: Path) -> None:
    measured = measure(Scale(40), tmp_path)
    assert (len(measured.up.waits), measured.any_tenth.died, measured.worst_tenth.died) == (39, 4, 4)
