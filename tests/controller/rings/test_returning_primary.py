"""Test a fenced leader that returns from behind a cut, after the members have elected without a controller."""

from dataclasses import replace

import pytest

from testbed.rings.faults.history import History
from testbed.rings.faults.runner import Outcome, Run
from testbed.rings.faults.steps import FOLLOWER, LAST_FOLLOWER, LEADER, Step
from testbed.rings.faults.verdict import LostWrite, Rule
from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import WORKERS, Setup
from testbed.supervisor.running.fencing import FENCED_BY_FOLLOWERS, FencingService
from tests.support.searches import tries

DATABASE = Setup(package=FENCED_BY_FOLLOWERS, stateful_set=True, volume=Volume.CLAIM, controllers=("n3", "n4"))
SEEDS = range(tries(quick=6, ci=12, thorough=100))


def play(seed: int, placement: str, *later: Step) -> Outcome:
    """Cut off the first node. Followers that restart forget the term, so the leader can win when it returns."""
    seconds = (45, 55, 65)[seed % 3]
    steps = (
        Step(2, "switch_over", "web-0"),
        Step(10, "kill_standby", "", seconds),
        Step(0, "kill_controller", "", seconds),
        Step(2, "cut_off", LEADER, 45),
        Step(15, "kill_container", FOLLOWER, 1),
        Step(0, "kill_container", LAST_FOLLOWER, 1),
    )
    setup = replace(DATABASE, placement=tuple(WORKERS[int(node)] for node in placement))
    return Run(History(seed, setup, (*steps, *later))).play()


@pytest.mark.parametrize("placement", ["012", "01122"])
def test_returning_leader_loses_no_commit(placement: str) -> None:
    for seed in SEEDS:
        outcome = play(seed, placement)
        assert (outcome.lost_writes, Rule.RECOVERY in outcome.violations) == (0, False)


def test_checker_does_not_excuse_a_returning_leader_that_erases_commits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(FencingService, "_is_outdated", lambda *_: False)
    monkeypatch.setattr(FencingService, "_awaits_takeover", lambda *_: False)
    assert any(Rule.DATA in play(seed, "012").violations for seed in range(30))


@pytest.mark.parametrize(
    ("placement", "later", "cause"),
    [("00112", (), LostWrite.TWO_AWAY), ("012", (Step(22, "delete_claim", FOLLOWER),), LostWrite.CLAIM_DELETED)],
)
def test_loss_with_a_second_fault_has_its_own_cause(placement: str, later: tuple[Step, ...], cause: LostWrite) -> None:
    outcomes = (play(seed, placement, *later) for seed in range(30))
    outcome = next(outcome for outcome in outcomes if outcome.lost_writes)
    assert cause in outcome.exemptions
    assert Rule.DATA not in outcome.violations
