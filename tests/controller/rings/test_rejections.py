"""Test that a firewall which rejects the controllers leaves a healthy group as it is, in virtual time."""

from collections.abc import Iterator
from contextlib import closing

import pytest

from testbed.rings.faults.history import History
from testbed.rings.faults.runner import Run
from testbed.rings.faults.steps import LEADER, Step
from testbed.rings.model.cluster import Setup

FOREVER = 1000


@pytest.fixture
def run() -> Iterator[Run]:
    run = Run(History(0, Setup(), ()))
    with closing(run.cluster):
        assert run.cluster.wait(lambda: run.cluster.workload.is_available and run.clients.is_served)
        yield run


def assert_leader_serves(run: Run, seconds: float) -> None:
    leader = run.cluster.labeled
    assert not run.cluster.wait(lambda: run.cluster.labeled is not leader or not run.clients.is_served, seconds)


@pytest.mark.parametrize("action", ["reject_node", "reset_node", "reject_all"])
def test_rejected_leader_serves_under_the_active_controller_its_standby_and_a_new_one(run: Run, action: str) -> None:
    run.actions.take(Step(0, action, LEADER, FOREVER))
    assert_leader_serves(run, 90)
    assert "ControllerBlocked" in {event.reason for event in run.cluster.server.events}
    for _ in range(2):
        run.actions.take(Step(0, "kill_controller", "", 20))
        assert_leader_serves(run, 40)
    assert not any("--force" in event.note for event in run.cluster.server.events)


@pytest.mark.parametrize("action", ["reject_ports", "reject_all"])
def test_leader_whose_supervisor_restarts_behind_a_firewall_keeps_serving(run: Run, action: str) -> None:
    run.actions.take(Step(0, action, "", FOREVER))
    run.actions.take(Step(0, "panic", LEADER, 1))
    assert_leader_serves(run, 20)


def test_rejected_leader_is_replaced_when_its_kubelet_reports_its_end(run: Run) -> None:
    leader = run.cluster.labeled
    run.actions.take(Step(0, "reset_node", LEADER, FOREVER))
    run.cluster.run(10)
    run.actions.take(Step(0, "kill_container", LEADER, FOREVER))
    assert run.cluster.wait(lambda: run.cluster.labeled not in (None, leader), 8)
