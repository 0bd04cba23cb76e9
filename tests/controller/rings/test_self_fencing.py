"""Fail over a leader that refuses writes without its followers, in rings of several sizes, in virtual time."""

from contextlib import closing
from dataclasses import replace

import pytest

from testbed.rings.faults.history import History
from testbed.rings.faults.runner import Run
from testbed.rings.faults.steps import LEADER, Step
from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import WORKERS, Setup
from testbed.supervisor.running.service import Package
from tests.support.searches import tries
from webhook.rings.leaders.timings import step_down_seconds

SEEDS = range(tries(quick=1, ci=1, thorough=10))
REDIS = Setup(stateful_set=True, volume=Volume.CLAIM, package=Package(hooks=frozenset(), fenced_after=12))


def fail_leader(setup, seed, ring_size, steps):
    """Return the run after the steps, when another pod serves."""
    run = Run(History(seed, setup, ()))
    with closing(run.cluster) as cluster:
        others = (WORKERS * ring_size)[: ring_size - len(setup.placement)]
        cluster.add_workload("shop", Setup(others, elects_leader=False, stateless=True), group="shop")
        assert cluster.wait(lambda: all(workload.is_available for workload in cluster.workloads))
        cluster.run(10)
        for step in steps:
            cluster.run(step.wait)
            former = cluster.labeled
            run.actions.take(step)
        assert cluster.wait(lambda: cluster.labeled not in (None, former) and run.clients.is_served_steadily())
    run.judge()
    return run


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("ring_size", [3, 10, 50])
def test_cut_off_leader_is_replaced_as_fast_in_a_large_ring_and_never_writes_beside_its_successor(ring_size, seed):
    run = fail_leader(REDIS, seed, ring_size, [Step(0, "cut_off", LEADER, 200)])
    assert run.facts.overlaps == []
    assert run.outcome.longest_pause < step_down_seconds(3, 10) / 1.5


@pytest.mark.parametrize("seed", SEEDS)
def test_leader_that_only_the_controller_has_lost_stays_although_a_pod_beside_it_dies(seed):
    """The followers get a suspicion about the leader, which refutes it."""
    run = Run(History(seed, REDIS, ()))
    with closing(run.cluster) as cluster:
        shop = cluster.add_workload("shop", Setup(WORKERS * 5, elects_leader=False, stateless=True), group="shop")
        assert cluster.wait(lambda: all(workload.is_available for workload in cluster.workloads))
        leader = cluster.labeled
        run.actions.take(Step(0, "block_node", LEADER, 90))
        next(pod for pod in shop.pods if pod.node == leader.node).running.panic(30)
        assert not cluster.wait(lambda: cluster.labeled is not leader or not run.clients.is_served, 60)


@pytest.mark.parametrize("seconds", [4, 8, 10, 14, 20])
def test_time_counts_from_the_loss_of_the_followers_and_not_of_the_controller(seconds):
    for seed in SEEDS:
        steps = [Step(seed, "block_node", LEADER, 200), Step(seconds, "cut_off", LEADER, 200)]
        assert fail_leader(REDIS, seed, 10, steps).outcome.violations == {}


@pytest.mark.parametrize("hooks", [(), ("reconfigure",)], ids=["restarts", "reconfigures"])
@pytest.mark.parametrize(("seed", "ring_size", "seconds"), [(8, 10, 5.5), (12, 10, 5.5), (11, 3, 4.5), (15, 3, 3.5)])
def test_successor_does_not_write_too_early_if_the_members_suspect_the_leader_at_once(seed, ring_size, seconds, hooks):
    setup = replace(REDIS, package=replace(REDIS.package, hooks=frozenset(hooks)))
    steps = [Step(seed % 3, "block_node", LEADER, 200), Step(seconds, "cut_off", LEADER, 200)]
    assert fail_leader(setup, seed, ring_size, steps).facts.overlaps == []


@pytest.mark.parametrize("seed", SEEDS)
def test_leader_with_a_follower_on_its_side_gets_the_time_to_step_down(seed):
    """Only its Supervisor stops such a leader."""
    setup = replace(REDIS, placement=("n0", "n0", "n1", "n1", "n2"), package=replace(REDIS.package, fences=True))
    steps = [Step(0, "switch_over", "web-0"), Step(20, "cut_off", "web-0", 200)]
    run = Run(History(seed, setup, tuple(steps)))
    assert (run.play().violations, run.facts.overlaps) == ({}, [])
