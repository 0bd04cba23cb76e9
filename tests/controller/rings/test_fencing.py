"""Test the failover of a group whose followers fence their former leader, in virtual time."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from statistics import median

import pytest

from testbed.rings.faults.history import History
from testbed.rings.faults.runner import Run
from testbed.rings.faults.steps import LEADER, Step
from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import WORKERS, Setup
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.fencing import FENCED_BY_FOLLOWERS
from tests.support.searches import tries
from webhook.rings.leaders.timings import step_down_seconds

Start = Callable[..., Run]

DATABASE = Setup(package=FENCED_BY_FOLLOWERS, stateful_set=True, volume=Volume.CLAIM)
SEEDS = range(tries(quick=1, ci=1, thorough=3))
FOREVER = 1000


@pytest.fixture
def start() -> Iterator[Start]:
    """Return a function that starts a group of three with its clients. An application fills the rest of the ring."""

    def start_group(seed: int, ring_size: int = 3) -> Run:
        run = Run(History(seed, DATABASE, ()))
        clusters.enter_context(closing(run.cluster))
        application = Setup(WORKERS * (ring_size // 3 - 1), elects_leader=False, stateless=True)
        run.cluster.add_workload("shop", application, group="shop")
        assert run.cluster.wait(lambda: all(workload.is_available for workload in run.cluster.workloads))
        return run

    with ExitStack() as clusters:
        yield start_group


def followers(run: Run) -> list[Pod]:
    return [pod for pod in run.cluster.workload.pods if not pod.stored.is_labeled]


def assert_is_safe(run: Run) -> None:
    """Check that no write was lost and no second member has acknowledged one, whatever the cause."""
    outcome = run.judge()
    assert (outcome.violations, outcome.exemptions) == ({}, {})


def pause_after(run: Run, action: str) -> float:
    """Let the leader's node fail for good, and return for how long no write was acknowledged."""
    run.actions.take(Step(0, action, LEADER, FOREVER))
    run.cluster.run(1)
    assert run.cluster.wait(run.clients.is_served_steadily)
    assert_is_safe(run)
    return run.outcome.longest_pause


def test_failover_takes_at_most_three_seconds_longer_in_a_ring_of_30(start: Start) -> None:
    small, large = (median(pause_after(start(seed, size), "power_off") for seed in range(3)) for size in (3, 30))
    assert large <= small + 3


@pytest.mark.parametrize("seed", SEEDS)
def test_leader_that_is_cut_off_is_replaced_while_it_is_still_a_primary(start: Start, seed: int) -> None:
    run = start(seed, 9)
    former = run.cluster.labeled.running.service
    assert pause_after(run, "cut_off") < step_down_seconds(3, 9) / 2
    assert former.accepts_writes


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("lost", ["controllers", "follower", "controllers and follower"])
def test_leader_stays_while_a_follower_reaches_it(start: Start, seed: int, lost: str) -> None:
    run = start(seed)
    leader = run.cluster.labeled
    if "controllers" in lost:
        run.actions.take(Step(0, "block_node", LEADER, FOREVER))
    if "follower" in lost:
        run.cluster.nodes.cut([leader.node], [followers(run)[0].node])
    assert not run.cluster.wait(lambda: run.cluster.labeled is not leader or not run.clients.is_served, 70)
    assert_is_safe(run)


@pytest.mark.parametrize("is_leader", [True, False])
def test_group_with_a_member_that_does_not_vouch_waits_for_the_step_down(start: Start, is_leader: bool) -> None:
    run = start(0, 9)
    service = (run.cluster.labeled if is_leader else followers(run)[0]).running.service
    output = service.health_output
    service.health_output = lambda: {name: text.replace("fencing: true", "") for name, text in output().items()}
    run.cluster.run(70)
    assert pause_after(run, "power_off") >= step_down_seconds(3, 9)


def lose_two_nodes(run: Run, *, survivor_lags: bool) -> tuple[Pod, Pod]:
    """Turn off the nodes of the leader and of a follower, until the latter boots. Return it, and the other."""
    failed, survivor = followers(run)
    if survivor_lags:
        run.actions.take(Step(0, "lag", survivor.stored.name, 4))
        run.cluster.run(3)
    run.actions.take(Step(0, "power_off", LEADER, FOREVER))
    run.actions.take(Step(0, "power_off", failed.stored.name, 70))
    run.cluster.run(70)
    assert not survivor_lags or run.clients.kept.keys() - survivor.volume.entries
    return failed, survivor


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("survivor_lags", [False, True])
def test_group_serves_when_only_the_followers_node_returns(start: Start, seed: int, survivor_lags: bool) -> None:
    run = start(seed)
    lose_two_nodes(run, survivor_lags=survivor_lags)
    assert run.cluster.wait(run.clients.is_served_steadily, 60)
    assert_is_safe(run)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("action", ["power_off", "cut_off", "kill_container"])
def test_successor_waits_for_a_follower_that_fails_again_with_the_last_commit(
    start: Start, seed: int, action: str
) -> None:
    run = start(seed)
    failed, survivor = lose_two_nodes(run, survivor_lags=True)
    successor = survivor.running
    assert run.cluster.wait(lambda: successor.elections[successor.group].finished, 60, 0.05)
    run.actions.take(Step(0, action, failed.stored.name, 80))
    assert not run.cluster.wait(lambda: successor.service.accepts_writes, 79)
    assert run.cluster.wait(run.clients.is_served_steadily, 60)
    assert_is_safe(run)
