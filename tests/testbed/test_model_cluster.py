"""Test that the model's workloads, nodes, and claims behave as those of Kubernetes, under the real controller."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from typing import Any

import pytest

from testbed.rings.model import invariants
from testbed.rings.model.apiserver import PORT, ApiClient, Volume
from testbed.rings.model.cluster import Cluster, Setup
from testbed.rings.model.controllers import LinkClient
from testbed.rings.model.workload import RING
from testbed.supervisor.running.service import Package
from webhook.common.kube.errors import ApiError
from webhook.common.names.rings import Ring
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.rounds.runner import RoundRunner

Start = Callable[..., Cluster]
OTHER_RING = Ring(RING.namespace, "other")


@pytest.fixture
def start() -> Iterator[Start]:
    def start_cluster(*, keyed: bool = True, **setup: Any) -> Cluster:
        cluster = clusters.enter_context(closing(Cluster(Setup(**setup), seed=0, keyed=keyed)))
        assert cluster.wait(lambda: cluster.workload.is_available)
        return cluster

    with ExitStack() as clusters:
        yield start_cluster


def test_controller_labels_followers_and_writes_its_events(start: Start) -> None:
    cluster = start()
    assert sorted(ring_pod(pod.json()).follower_label for pod in cluster.server.pods.values()) == ["", "true", "true"]
    assert {"RingFormed", "RingKeyCreated", "LeaderElected"} <= {event.reason for event in cluster.server.events}


def test_exception_in_the_controller_ends_the_run(start: Start, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = start()
    monkeypatch.delattr(RoundRunner, "run")
    with pytest.raises(RuntimeError, match="ring not healed"):
        cluster.run(10)


def test_workloads_in_different_rings_have_a_leader_each(start: Start) -> None:
    cluster = start()
    second = cluster.add_workload("cache", Setup(stateful_set=True), ring=OTHER_RING)
    assert cluster.wait(lambda: second.is_available)
    assert (invariants.problems(cluster), cluster.labeled.stored.workload) == ([], "web")


@pytest.mark.parametrize(
    "edit", [{"ring": OTHER_RING}, {"group": "other"}, {"elects_leader": False}, {"volume": Volume.EMPTY_DIR}], ids=str
)
def test_edit_runs_new_pods_beside_old_ones_until_it_is_undone(start: Start, edit: dict[str, Any]) -> None:
    cluster = start()
    workload, old = cluster.workload, cluster.workload.pods
    workload.edit(**edit)
    cluster.run(8)
    seen = [ring_pod(pod.stored.json()) for pod in workload.pods]
    traits = [(pod.ring, pod.service_group, pod.has_leader_topology, pod.data_volume) for pod in seen]
    assert [traits.count(trait) for trait in traits] == [3, 3, 3, 1]
    assert workload.pods[-1].running.group == seen[-1].service_group
    workload.undo()
    assert cluster.wait(lambda: workload.is_complete)
    assert workload.pods == old


def test_old_replica_set_replaces_its_pods_while_a_rollout_is_stalled(start: Start) -> None:
    cluster = start(elects_leader=False, probes_replication=False)
    cluster.workload.edit(package=Package(exits_after=0))
    cluster.run(5)
    cluster.workload.delete(cluster.workload.pods[0])
    cluster.run(30)
    assert sorted(pod.stored.template for pod in cluster.workload.pods) == ["1", "1", "1", "2"]


NAMED_RING = Ring(RING.namespace, "named")


@pytest.mark.parametrize(("keyed", "remaining"), [(False, {OTHER_RING}), (True, {NAMED_RING, OTHER_RING})])
def test_service_of_a_ring_that_was_left_stays_only_with_a_key(start: Start, keyed: bool, remaining: set[Ring]) -> None:
    cluster = start(keyed=keyed, elects_leader=False, probes_replication=False, placement=("n0",))
    for ring in (NAMED_RING, OTHER_RING):
        cluster.workload.edit(ring=ring)
        cluster.run(cluster.active.settings.ring_linger + 30)
    assert cluster.server.services.keys() == {RING, *remaining}, "the namespace keeps the ring default"


@pytest.mark.parametrize("stateful_set", [False, True])
def test_graceful_shutdown_ends_pods_without_deleting_them(start: Start, stateful_set: bool) -> None:
    cluster = start(stateful_set=stateful_set)
    stored, process = cluster.labeled.stored, cluster.labeled.running
    cluster.shut_down(stored.node)
    cluster.run(1)
    assert process.running, "the preStop hook comes first"
    assert cluster.wait(lambda: stored.node in cluster.nodes.off, 30)
    assert (process.running, stored.terminating, ring_pod(stored.json()).finished) == (False, False, True)
    assert cluster.wait(lambda: cluster.workload.is_available and cluster.labeled)
    assert stored.node not in {pod.stored.node for pod in cluster.workload.pods}
    assert (cluster.server.pods[stored.key] is stored) is not stateful_set


def test_controller_releases_the_lease_in_a_graceful_shutdown(start: Start) -> None:
    cluster = start()
    active, standby = cluster.controllers.values()
    cluster.shut_down(active.link.node)
    cluster.run(standby.settings.lease_retry)
    assert cluster.active is standby


def test_deleted_claim_is_terminating_until_its_pod_is_gone(start: Start) -> None:
    cluster = start(stateful_set=True, volume=Volume.CLAIM)
    pod, api = cluster.workload.pods[-1], ApiClient(cluster.server, lambda: True)
    path = f"/api/v1/namespaces/apps/persistentvolumeclaims/{pod.stored.claim}"
    cluster.power_off(pod.stored.node)
    cluster.server.delete_claim(pod.stored.claim)
    cluster.run(5)
    assert "deletionTimestamp" in api.get(path)["metadata"]
    cluster.nodes.force_delete(pod)
    with pytest.raises(ApiError, match="NotFound"):
        api.get(path)
    assert pod.stored.claim not in cluster.nodes.claims


def test_ports_are_refused_only_by_a_pod_that_is_reached_and_does_not_listen(start: Start) -> None:
    cluster = start(probes_replication=False)
    pod, client = cluster.labeled, LinkClient(cluster.active.link, print, lambda _: None)
    target = ring_pod(pod.stored.json())
    assert (target.optional_ports, client.refuses_ports(target, (PORT,))) == ((PORT,), False)
    pod.running.service.kill()
    assert client.refuses_ports(target, (PORT,))
    cluster.power_off(pod.stored.node)
    assert not client.refuses_ports(target, (PORT,))
