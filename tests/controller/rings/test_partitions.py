"""Test a leader that is cut off from its group while the controller still reaches it, in virtual time."""

from contextlib import closing
from dataclasses import replace

import pytest

from testbed.rings.faults.history import History
from testbed.rings.faults.runner import Run
from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import WORKERS, Setup
from testbed.supervisor.running.fencing import FENCED_BY_FOLLOWERS
from testbed.supervisor.running.service import Package
from tests.support.searches import tries

SEEDS = range(tries(quick=1, ci=1, thorough=3))
PACKAGES = {
    "asynchronous": Package(fences=True),
    "synchronous": replace(FENCED_BY_FOLLOWERS, fenced_by_followers=False),
    "fenced by followers": FENCED_BY_FOLLOWERS,
}


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", PACKAGES)
def test_leader_is_replaced_in_a_ring_so_large_that_it_is_slow_to_notice(kind: str, seed: int) -> None:
    package = PACKAGES[kind]
    run = Run(History(seed, Setup(package=package, stateful_set=True, volume=Volume.CLAIM), ()))
    with closing(run.cluster) as cluster:
        cluster.add_workload("shop", Setup(WORKERS * 2, elects_leader=False, stateless=True), group="shop")
        assert cluster.wait(lambda: all(workload.is_available for workload in cluster.workloads))
        cluster.run(20)
        former = cluster.labeled
        cluster.nodes.cut([former.node], set(WORKERS) - {former.node})
        assert cluster.wait(lambda: cluster.labeled not in (None, former), 40)
        successor = cluster.labeled
        cluster.run(10)
        assert not cluster.wait(lambda: cluster.labeled is not successor or not run.clients.is_served, 30)
    assert not run.clients.facts.overlaps
    assert not (package.synchronous and run.clients.facts.losses)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", ["synchronous", "fenced by followers"])
def test_synchronous_leader_keeps_serving_with_a_follower_on_its_side(kind: str, seed: int) -> None:
    setup = Setup((*WORKERS, *WORKERS), package=PACKAGES[kind], stateful_set=True, volume=Volume.CLAIM)
    run = Run(History(seed, setup, ()))
    with closing(run.cluster) as cluster:
        assert cluster.wait(lambda: cluster.workload.is_available)
        cluster.run(20)
        leader = cluster.labeled
        cluster.clock.after(90, cluster.nodes.cut([leader.node], set(WORKERS) - {leader.node}))
        assert not cluster.wait(lambda: cluster.labeled is not leader or not run.clients.is_served, 120)
        assert cluster.workload.is_available
    assert (run.clients.facts.overlaps, run.clients.facts.losses) == ([], [])
