"""Test that the judge of the fault checker notices each broken rule."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing

import pytest

from testbed.rings.faults.history import History
from testbed.rings.faults.judge.data import WARNING_SECONDS
from testbed.rings.faults.judge.leaders import RELABEL_SECONDS
from testbed.rings.faults.judge.verdict import Excuse, Rule
from testbed.rings.faults.runner import Run
from testbed.rings.model.apiserver import Event
from testbed.rings.model.cluster import Setup
from testbed.supervisor.running.election import Election, Status
from testbed.supervisor.running.gossip import ELECTION
from testbed.supervisor.running.service import Package
from testbed.supervisor.running.supervisor import Supervisor
from webhook.controller.rings.controller import RingController
from webhook.controller.rings.gossip.loop import HealingLoop

Start = Callable[..., Run]


@pytest.fixture
def start(monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Return a function that starts a group with data, whose controllers then keep running but do nothing."""

    def start_group(**setup: object) -> Run:
        run = Run(History(0, Setup(**setup), ()))
        clusters.enter_context(closing(run.cluster))
        run.cluster.run(45)
        assert run.judge.data.old
        assert not run.judge.verdict.violations
        monkeypatch.setattr(HealingLoop, "_heal", lambda *_: None)
        monkeypatch.setattr(RingController, "_reconcile", lambda *_: None)
        return run

    with ExitStack() as clusters:
        yield start_group


def test_empty_leader_breaks_the_first_rule_even_if_followers_copy_it_at_once(start: Start) -> None:
    run = start(package=Package(persists=False))
    run.cluster.labeled.running.service.kill()
    run.cluster.run(10)
    assert run.judge.verdict.violations.keys() == {Rule.DATA, Rule.BEST_COPY}


@pytest.mark.parametrize("controllers_run", [True, False])
def test_election_by_votes_is_excused_only_without_a_controller(start: Start, controllers_run: bool) -> None:
    run = start()
    for node in () if controllers_run else run.cluster.setup.controllers:
        run.cluster.kill_controller(node, 100)
    run.cluster.power_off(run.cluster.labeled.stored.node)
    run.cluster.run(40)
    expected = ({Rule.ELECTION, Rule.RECOVERY}, set()) if controllers_run else (set(), {Excuse.UNREACHABLE})
    assert (run.judge.verdict.violations.keys(), run.judge.verdict.excuses) == expected


def impose(member: Supervisor, leader: str) -> None:
    """Give a member another leader, and stop its gossip, so that the rest of its group does not learn that."""
    member.listening = False
    member.elections[member.group] = Election(leader, member.group, 1, 0, Status.FINISHED, ())
    member.heat.start((ELECTION, member.group))


@pytest.mark.parametrize("fences", [True, False])
def test_second_service_that_accepts_writes_is_noticed_with_or_without_fencing(start: Start, fences: bool) -> None:
    run = start(package=Package(fences=fences))
    follower = next(pod.running for pod in run.cluster.nodes.pods if not pod.stored.is_labeled)
    impose(follower, follower.identity)
    run.cluster.run(4)
    assert Rule.ONE_LEADER in run.judge.verdict.violations


def test_survivor_must_not_be_promoted_while_a_majority_is_cut_off(start: Start) -> None:
    run = start(placement=("n0", "n0", "n1"))
    survivor = run.cluster.nodes.pods[-1].running
    run.cluster.nodes.isolated.add("n0")
    for leader in ("another member", survivor.identity):
        assert not run.judge.verdict.violations
        impose(survivor, leader)
        run.cluster.run(4)
    assert Rule.ONE_LEADER in run.judge.verdict.violations


def test_label_that_does_not_return_is_noticed(start: Start) -> None:
    run = start()
    run.cluster.server.update(run.cluster.labeled.stored, labels={})
    run.cluster.run(RELABEL_SECONDS - 1)
    assert run.judge.verdict.violations.keys() == {Rule.STAYS}
    assert run.play().violations.keys() >= {Rule.LABEL, Rule.RECOVERY, Rule.WARNING}


@pytest.mark.parametrize("event", [("Normal", "DataLost"), ("Warning", "NodeLost"), ("Warning", "DataLost")])
def test_loss_of_the_last_copy_needs_its_own_warning(start: Start, event: tuple[str, str]) -> None:
    run = start()
    run.judge.conditions.has_failed = True
    for pod in run.cluster.nodes.pods:
        pod.running.service.entries = set()
    run.cluster.run(2)
    run.cluster.server.events.append(Event(run.cluster.clock.now, *event, ""))
    run.cluster.run(WARNING_SECONDS)
    assert (Rule.WARNING in run.judge.verdict.violations) is (event != ("Warning", "DataLost"))
