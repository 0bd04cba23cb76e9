"""Delete a leader whose handover takes longer than its preStop hook sleeps, in virtual time."""

from contextlib import closing
from dataclasses import replace

import pytest

from testbed.kubelet.timing import VARIED
from testbed.rings.faults.history import History
from testbed.rings.faults.runner import Run
from testbed.rings.faults.steps import FOLLOWER, LAST_FOLLOWER, LEADER, Step
from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import Setup
from testbed.supervisor.running.fencing import FENCED_BY_FOLLOWERS
from testbed.supervisor.running.service import Package
from webhook.inject.lifecycle import LEADER_SLEEP_SECONDS

REDIS = Setup(stateful_set=True, volume=Volume.CLAIM, package=Package(hooks=frozenset()), keeps_connection=True)
POSTGRESQL = replace(REDIS, package=FENCED_BY_FOLLOWERS)


def starve_followers(seconds):
    """Return the steps after which the followers run, but the controller's probes time out."""
    return [Step(0, "block_node", follower, seconds) for follower in (FOLLOWER, LAST_FOLLOWER)]


def delete_leader(setup, seed, steps, *, wait=0, after=()):
    """Return the run, for how long the leader kept running, and whether it had stepped down by then."""
    run = Run(History(seed, setup, ()))
    with closing(run.cluster) as cluster:
        assert cluster.wait(lambda: cluster.workload.is_available)
        cluster.run(10)
        leader, process, began = cluster.labeled, cluster.labeled.running, cluster.clock.now + wait
        for step in (*steps, Step(wait, "delete_pod", LEADER), *after):
            cluster.run(step.wait)
            run.actions.take(step)
        followed = {process.census_leader}
        assert cluster.wait(lambda: not leader.running or followed.add(process.census_leader), step=0.1)
        seconds = cluster.clock.now - began
        cluster.run(1)
        assert cluster.wait(run.clients.is_served_steadily) or not cluster.workload.replicas
    return run, seconds, len(followed - {None}) > 1


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("seconds", [5, 13])
@pytest.mark.parametrize("setup", [REDIS, POSTGRESQL], ids=["asynchronous", "synchronous"])
def test_leader_keeps_running_until_slow_followers_can_take_over(setup, seconds, seed):
    run, ran_for, has_stepped_down = delete_leader(setup, seed, starve_followers(seconds))
    assert (has_stepped_down, run.facts.losses, run.judge().violations) == (True, [], {})
    assert seconds < ran_for < seconds + 8


def test_standby_asks_the_leader_to_wait_until_it_has_the_lease():
    run, ran_for, has_stepped_down = delete_leader(REDIS, 0, [Step(0, "kill_controller", "", 60)], wait=4)
    assert (has_stepped_down, run.facts.losses, 4 < ran_for < 15) == (True, [], True)


@pytest.mark.parametrize("seed", range(3))
def test_leader_that_is_cut_off_while_it_waits_stops_before_it_is_replaced(seed):
    run, _, _ = delete_leader(REDIS, seed, [], after=[Step(0.8, "cut_off", LEADER, 100)])
    run.judge()
    assert run.facts.overlaps == []


@pytest.mark.parametrize("is_old", [False, True], ids=["young ring", "old ring"])
@pytest.mark.parametrize(
    ("setup", "steps"),
    [
        (REDIS, []),
        (replace(REDIS, placement=("n0",)), []),
        (replace(REDIS, package=Package(hooks=frozenset({"suitability"}))), starve_followers(13)),
        (REDIS, [Step(0, "kill_standby", "", 60), Step(0, "kill_controller", "", 60)]),
        (REDIS, [Step(0, "scale", "", 0)]),
    ],
    ids=["quick handover", "single pod", "suitability hook", "no controller", "scaled to zero"],
)
def test_leader_that_has_nothing_to_wait_for_stops_after_its_sleep(setup, steps, is_old, monkeypatch):
    if is_old:
        monkeypatch.setattr("testbed.rings.model.client.LARGE_RING", 0)
    _, ran_for, _ = delete_leader(setup, 0, steps)
    assert ran_for < LEADER_SLEEP_SECONDS + max(VARIED.stop) + 0.2
