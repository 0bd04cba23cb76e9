"""Test that the judge of the fault checker notices each broken rule."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing

import pytest

from testbed.rings.faults.history import History
from testbed.rings.faults.rules import RELABEL_SECONDS, WARNING_SECONDS, Excuse, Rule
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
        assert run.judge.old
        assert not run.judge.violations
        monkeypatch.setattr(HealingLoop, "_heal", lambda *_: None)
        monkeypatch.setattr(RingController, "_reconcile", lambda *_: None)
        return run

    with ExitStack() as clusters:
        yield start_group


def test_empty_leader_breaks_the_first_rule_even_if_followers_copy_it_at_once(start: Start) -> None:
    run = start(package=Package(persists=False))
    run.cluster.labeled.running.service.kill()
    run.cluster.run(10)
    assert run.judge.violations.keys() == {Rule.DATA}


@pytest.mark.parametrize("controllers_run", [True, False])
def test_election_by_votes_is_excused_only_without_a_controller(start: Start, controllers_run: bool) -> None:
    run = start()
    for node in () if controllers_run else run.cluster.setup.controllers:
        run.cluster.kill_controller(node, 100)
    run.cluster.power_off(run.cluster.labeled.stored.node)
    run.cluster.run(40)
    expected = ({Rule.ELECTION, Rule.RECOVERY}, set()) if controllers_run else (set(), {Excuse.UNREACHABLE})
    assert (run.judge.violations.keys(), run.judge.excuses) == expected


def impose(member: Supervisor, leader: str) -> None:
    """Give a member another leader, and stop its gossip, so that the rest of its group does not learn that."""
    member.listening = False
    member.elections[member.group] = Election(leader, member.group, 1, 0, Status.FINISHED, ())
    member.heat.start((ELECTION, member.group))


@pytest.mark.parametrize("fences", [True, False])
def test_second_service_that_accepts_writes_counts_if_the_template_fences(start: Start, fences: bool) -> None:
    run = start(package=Package(fences=fences))
    follower = next(pod.running for pod in run.cluster.nodes.pods if not pod.stored.is_labeled)
    impose(follower, follower.identity)
    run.cluster.run(4)
    assert (Rule.ONE_LEADER in run.judge.violations) is fences


def test_survivor_must_not_be_promoted_while_a_majority_is_cut_off(start: Start) -> None:
    run = start(placement=("n0", "n0", "n1"))
    survivor = run.cluster.nodes.pods[-1].running
    run.cluster.nodes.isolated.add("n0")
    for leader in ("another member", survivor.identity):
        assert not run.judge.violations
        impose(survivor, leader)
        run.cluster.run(4)
    assert Rule.ONE_LEADER in run.judge.violations


def test_label_that_does_not_return_is_noticed(start: Start) -> None:
    run = start()
    run.cluster.server.update(run.cluster.labeled.stored, labels={})
    run.cluster.run(RELABEL_SECONDS - 1)
    assert not run.judge.violations
    assert run.play().violations.keys() == {Rule.LABEL, Rule.RECOVERY}


@pytest.mark.parametrize("event_type", ["Normal", "Warning"])
def test_loss_of_the_last_copy_needs_a_warning(start: Start, event_type: str) -> None:
    run = start()
    for pod in run.cluster.nodes.pods:
        pod.running.service.entries = set()
    run.cluster.run(2)
    run.cluster.server.events.append(Event(run.cluster.clock.now, event_type, "DataLost", ""))
    run.cluster.run(WARNING_SECONDS)
    assert (Rule.WARNING in run.judge.violations) is (event_type == "Normal")
