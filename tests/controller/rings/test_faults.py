"""Check the rules of leadership in random histories, and that the model's failures are like real ones.

The long runs are in `make test-faults`.
"""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from testbed.rings.failures.catalog import FAILURES
from testbed.rings.faults.history import History, generate
from testbed.rings.faults.mutations import catalogue
from testbed.rings.faults.runner import Run
from testbed.rings.faults.steps import FOLLOWER, KINDS, LASTING, LEADER, NEWEST, Moment, Step
from testbed.rings.faults.story import Timeline
from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import Cluster, Setup
from testbed.rings.model.connections import CONNECT_SECONDS, IdleConnections, Link, Losses
from testbed.rings.model.kubelet import OwnState
from testbed.supervisor.running.service import Package
from tests.support.searches import tries
from webhook.rings.core.pod_parser import ring_pod


def check(*options: str) -> subprocess.CompletedProcess[str]:
    """Run the checker in its own process, because a seed decides a run only if the hashes of strings are fixed."""
    command = [sys.executable, "-m", "testbed.rings.faults", "--stop", *options]
    return subprocess.run(command, cwd=Path(__file__).parents[3], capture_output=True, text=True, check=False)


def test_no_history_breaks_a_rule() -> None:
    result = check("--histories=3")
    assert result.returncode == 0, result.stdout + result.stderr


def test_every_mutation_of_the_catalogue_still_applies() -> None:
    """`make test-mutations` runs them, which takes too long for this suite."""
    entries = catalogue()
    for mutation in entries:
        with mutation.applied():
            assert mutation.old != mutation.new
    assert 2 * sum(not mutation.chosen for mutation in entries) > len(entries) >= 40


@pytest.mark.parametrize("seconds", [4, 6, 8, 10, 20])
def test_leader_that_loses_the_controllers_and_later_its_group_steps_down_in_time(seconds: float) -> None:
    """Random histories seldom have these two faults on the same node."""
    for seed in range(tries(quick=1, ci=1, thorough=4)):
        steps = Step(1 + seed, "block_node", LEADER, 30), Step(seconds, "cut_off", LEADER, 25)
        assert Run(History(seed, Setup(package=Package(fences=True)), steps)).play().violations == {}


def test_leader_that_was_not_ready_for_lack_of_a_majority_stays_when_that_returns() -> None:
    package = Package(hooks=frozenset({"reconfigure"}), fences=True, fenced_after=12, copy_seconds=13, lag_seconds=0)
    setup = Setup(("n0", "n1"), stateful_set=True, volume=Volume.CLAIM, package=package)
    for seed in range(4):
        assert Run(History(seed, setup, (Step(2.2, "cut_off", FOLLOWER, 30),))).play().violations == {}


def test_leader_that_stays_unready_is_replaced_although_it_keeps_losing_its_majority() -> None:
    package = Package(fenced_after=12)
    setup = Setup(("n0", "n1"), stateful_set=True, volume=Volume.CLAIM, package=package, unhealthy_after=25)
    run = Run(History(0, setup, ()))
    with closing(run.cluster) as cluster:
        assert cluster.wait(lambda: cluster.workload.is_available)
        cluster.run(10)
        run.actions.take(Step(0, "refuse_writes", LEADER))
        for _ in range(2):
            cluster.run(20)
            run.actions.take(Step(0, "cut_off", FOLLOWER, 20))
            cluster.run(20)
        assert len(cluster.server.leader_history) == 2


def test_switchover_to_a_follower_whose_position_lags_loses_no_write() -> None:
    package = Package(prints_position=True, hooks=frozenset({"reconfigure", "health-check"}))
    for seed in range(3):
        steps = Step(1, "lag", FOLLOWER, 4), Step(2 + seed, "switch_over", FOLLOWER)
        outcome = Run(History(seed, Setup(stateful_set=True, volume=Volume.CLAIM, package=package), steps)).play()
        assert (outcome.violations, outcome.lost_writes) == ({}, 0)
        assert "the phase HandingOver" in outcome.reached


def test_leader_that_restarts_empty_as_the_same_member_is_replaced_before_its_followers_copy_it() -> None:
    """Its Supervisor loads the election that it has won."""
    history = History(0, Setup(own_state=OwnState.KEPT), (Step(1, "kill_container", LEADER, 1),))
    assert Run(history).play().violations == {}


def test_follower_whose_claim_was_created_again_does_not_replace_a_leader_that_keeps_crashing() -> None:
    setup = Setup(stateful_set=True, volume=Volume.CLAIM, placement=("n0", "n1"))
    for seed in range(4):
        steps = Step(2, "crash_loop", LEADER, 40), Step(0.9, "delete_claim", NEWEST, moment=Moment.VACANCY)
        assert Run(History(seed, setup, steps)).play().violations == {}


def test_moved_pod_with_the_old_leaders_claim_waits_while_the_old_group_labels_another_leader() -> None:
    """The controller changes the label of the moved pod for a moment, to fence late writes."""
    setup = Setup(stateful_set=True, volume=Volume.CLAIM, package=Package(hooks=frozenset(), listens_after=8))
    edit = Step(1, "switch_over", "web-2"), Step(40, "change_ring"), Step(0, "slow_api", "", 30)
    steps = *edit, Step(7, "kill_container", LEADER, 1, Moment.APPOINTMENT), Step(25, "move_data")
    for seed in range(3):
        assert Run(History(seed, setup, steps)).play().violations == {}


def test_moved_pod_does_not_elect_itself_while_the_api_server_hides_its_container() -> None:
    for seed in range(3):
        run = Run(History(seed, Setup(controllers=("n3", "n4")), ()))
        with closing(run.cluster) as cluster:
            assert cluster.wait(lambda: cluster.workload.is_available)
            run.actions.take(Step(0, "change_group"))
            assert cluster.wait(lambda: sum(bool(pod.running) for pod in cluster.nodes.pods) == 4, 20, 0.05)
            run.actions.take(Step(0, "stop_api", "", 30))
            assert not cluster.wait(lambda: cluster.nodes.pods[-1].running.service.runs, 25)


@pytest.mark.parametrize(
    "steps",
    [
        (Step(5, "panic", LEADER, 1), Step(20, "kill_controller", "", 20)),
        (Step(40, "panic", LEADER, 12), Step(30, "kill_controller", "", 20)),
        (Step(5, "reset_node", LEADER, 25), Step(12, "panic", LEADER, 1), Step(40, "scale", "", 3)),
    ],
    ids=["the standby takes over", "after a hold while it was down", "behind a firewall"],
)
def test_leader_stays_after_a_restart_of_its_supervisor(steps: tuple[Step, ...]) -> None:
    run = Run(History(0, Setup(controllers=("n3", "n4")), steps))
    assert (run.play().violations, len(run.cluster.server.leader_history)) == ({}, 1)


def test_empty_member_can_be_forced_to_lead_while_the_standalone_pod_still_runs() -> None:
    setup = Setup(("n0",), stateful_set=True, volume=Volume.CLAIM, elects_leader=False)
    run = Run(History(0, setup, (Step(1, "become_leader_group", "", 3), Step(8, "force", NEWEST))))
    assert run.play().violations == {}
    assert "DataLost" in [event.reason for event in run.cluster.server.events]


def test_pod_that_a_stale_list_has_shown_as_its_predecessor_is_not_taken_for_a_leader_that_still_runs() -> None:
    """The new pod has the name and the address of the old one."""
    steps = Step(5, "delete_pod", LEADER), Step(0.6, "list_stale_pods", "", 30, Moment.APPOINTMENT)
    for seed in range(6):
        assert Run(History(seed, Setup(("n0",), stateful_set=True), steps)).play().violations == {}


def test_histories_have_every_kind_of_step_but_the_lasting_ones_of_the_table() -> None:
    assert {step.action for seed in range(1000) for step in generate(seed).steps} == KINDS.keys() - LASTING.keys()
    assert {step.action for failure in FAILURES.values() for step in failure.steps} >= LASTING.keys()


def test_run_is_the_same_each_time_and_while_it_is_recorded() -> None:
    for seed in range(4):
        first, second, unrecorded = (Run(generate(seed), timeline) for timeline in (Timeline(), Timeline(), None))
        assert first.play() == second.play() == unrecorded.play()
        assert first.timeline.lines == second.timeline.lines
        assert first.cluster.nodes.random.getstate() == unrecorded.cluster.nodes.random.getstate()


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    with closing(Cluster(Setup(), seed=0)) as started:
        started.run(30)
        yield started


def test_pod_of_a_silent_node_is_marked_and_later_stays_terminating(cluster: Cluster) -> None:
    pod = cluster.labeled.stored

    def conditions() -> dict[str, str]:
        return {condition["type"]: condition["status"] for condition in pod.json()["status"]["conditions"]}

    cluster.power_off(pod.node)
    cluster.run(45)
    assert conditions() == {"Ready": "True", "ContainersReady": "True"}
    cluster.run(10)
    assert (conditions(), pod.terminating) == ({"Ready": "False", "ContainersReady": "True"}, False)
    cluster.run(330)
    assert cluster.server.pods[pod.key].terminating
    cluster.power_on(pod.node)
    cluster.run(10)
    assert pod.key not in cluster.server.pods


def test_standby_gets_the_lease_only_when_it_has_expired(cluster: Cluster) -> None:
    active, standby = cluster.controllers.values()
    cluster.power_off(active.link.node)
    cluster.run(standby.settings.lease_duration - standby.settings.lease_retry)
    assert cluster.active is None
    cluster.run(3 * standby.settings.lease_retry)
    assert cluster.active is standby


def test_timeouts_add_up_unless_they_are_parallel(cluster: Cluster) -> None:
    pod, link, times = cluster.labeled, Link(cluster.nodes, "n3", Losses()), []

    def probe(address: str) -> bool:
        return link.connect(address, is_message=False)

    def one_round() -> None:
        link.in_parallel(probe, [pod.address] * 3)
        times.append(cluster.clock.now)
        assert (probe(pod.address), probe(pod.address)) == (False, False)
        times.append(cluster.clock.now)

    started_at = cluster.clock.now
    cluster.power_off(pod.stored.node)
    link.run(one_round)
    cluster.run(5)
    assert times == [started_at + CONNECT_SECONDS, started_at + 3 * CONNECT_SECONDS]


@pytest.mark.parametrize(("node_fails", "expected"), [(False, [0]), (True, [3])])
def test_idle_connection_closes_with_its_process_or_by_keepalive(
    cluster: Cluster, node_fails: bool, expected: list[int]
) -> None:
    pod, started_at, closed_after = cluster.labeled, cluster.clock.now, []
    link = Link(cluster.nodes, "n3", Losses())
    connections = IdleConnections(link, 3, lambda _: closed_after.append(int(cluster.clock.now - started_at)))
    connections.update(pod.ring, [ring_pod(pod.stored.json())])
    if node_fails:
        cluster.power_off(pod.stored.node)
    else:
        pod.running.kill()
    cluster.run(10)
    assert closed_after == expected
