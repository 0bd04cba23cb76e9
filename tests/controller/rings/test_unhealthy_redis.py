"""With `leader-unhealthy-after`, a Redis replaces a leader that cannot store a write, and no other one."""

from contextlib import closing
from dataclasses import replace

import pytest

from testbed.rings.failures.catalog import GROUPS
from testbed.rings.faults.history import History
from testbed.rings.faults.runner import Run
from testbed.rings.faults.steps import FOLLOWER, LAST_FOLLOWER, LEADER, Step

REDIS = replace(GROUPS["Redis, 3 pods"], unhealthy_after=25)


def leaders(steps, seconds, **package):
    """Return how many pods have led, and whether the group serves, some time after the steps."""
    run = Run(History(0, replace(REDIS, package=replace(REDIS.package, **package)), ()))
    with closing(run.cluster) as cluster:
        assert cluster.wait(lambda: cluster.workload.is_available and run.clients.is_served, 600)
        for step in steps:
            run.actions.take(step)
        cluster.run(seconds)
        return len(cluster.server.leader_history), run.clients.is_served


def test_successor_that_loads_for_two_minutes_stays():
    assert leaders([Step(0, "switch_over", FOLLOWER)], 200, listens_after=120.0) == (2, True)


def test_leader_stays_during_a_slow_first_copy():
    assert leaders([], 10, first_copy_seconds=90.0) == (1, True)


@pytest.mark.parametrize("action", ["refuse_writes", "freeze_volume"])
def test_leader_stays_if_all_volumes_fail(action):
    assert leaders([Step(0, action, role) for role in (FOLLOWER, LAST_FOLLOWER, LEADER)], 300) == (1, False)


@pytest.mark.parametrize("action", ["refuse_writes", "freeze_volume"])
def test_leader_is_replaced_if_only_its_volume_fails(action):
    assert leaders([Step(0, action, LEADER)], 60) == (2, True)
