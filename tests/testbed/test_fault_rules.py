"""Test that the judge of the fault checker notices each broken rule."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing

import pytest

from testbed.rings.faults.__main__ import summary
from testbed.rings.faults.facts import Copy, Facts, Fault, Loss, Member, Overlap, Write
from testbed.rings.faults.history import History
from testbed.rings.faults.runner import Run
from testbed.rings.faults.safety import cause_of_loss, cause_of_overlap
from testbed.rings.faults.steps import FOLLOWER, LEADER, Step
from testbed.rings.faults.verdict import FalseAlarm, LostWrite, OwnElection, Rule, SecondWriter
from testbed.rings.model.apiserver import Event, Volume
from testbed.rings.model.cluster import Setup
from testbed.supervisor.running.election import Election, Status
from testbed.supervisor.running.fencing import FENCED_BY_FOLLOWERS
from testbed.supervisor.running.gossip import ELECTION
from testbed.supervisor.running.service import Package
from testbed.supervisor.running.supervisor import Supervisor
from webhook.controller.core.controller import RingController
from webhook.controller.rounds.loop import RoundLoop
from webhook.rings.leaders import rules

Start = Callable[..., Run]

FORMER, NEXT = Member("web-0", "n0", "web"), Member("web-1", "n1", "web")


@pytest.fixture
def start(monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Return a function that starts a group with data, whose controllers then keep running but do nothing."""

    def start_group(**setup: object) -> Run:
        run = Run(History(0, Setup(**setup), ()))
        clusters.enter_context(closing(run.cluster))
        run.cluster.run(45)
        assert run.clients.kept
        monkeypatch.setattr(RoundLoop, "_run_if_needed", lambda *_: None)
        monkeypatch.setattr(RingController, "_reconcile", lambda *_: None)
        return run

    with ExitStack() as clusters:
        yield start_group


def test_empty_leader_breaks_the_first_rule_even_if_followers_copy_it_at_once(start: Start) -> None:
    run = start(package=Package(persists=False))
    run.cluster.labeled.running.service.kill()
    run.cluster.run(10)
    assert run.judge().violations.keys() == {Rule.DATA}


@pytest.mark.parametrize("controllers_run", [True, False])
def test_election_by_votes_is_excused_only_without_a_controller(start: Start, controllers_run: bool) -> None:
    run = start()
    for node in () if controllers_run else run.cluster.setup.controllers:
        run.cluster.kill_controller(node, 100)
    run.cluster.power_off(run.cluster.labeled.stored.node)
    run.cluster.run(40)
    expected = ({Rule.ELECTION}, set()) if controllers_run else (set(), {OwnElection.NO_CONTROLLER})
    outcome = run.judge()
    assert (outcome.violations.keys(), outcome.exemptions.keys()) == expected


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
    assert Rule.ONE_LEADER in run.judge().violations


@pytest.mark.nightly
def test_label_that_does_not_return_is_noticed(start: Start) -> None:
    run = start()
    run.cluster.clock.after(1, lambda: run.cluster.server.update(run.cluster.labeled.stored, labels={}))
    assert run.play().violations.keys() == {Rule.STAYS, Rule.RECOVERY}


@pytest.mark.parametrize("event", [("Normal", "DataLost"), ("Warning", "NodeLost"), ("Warning", "DataLost")])
def test_loss_of_the_last_copy_needs_its_own_warning(start: Start, event: tuple[str, str]) -> None:
    run = start(placement=("n0",), package=Package(persists=False))
    run.actions.take(Step(0, "kill_process", LEADER))
    run.cluster.run(10)
    run.cluster.server.events.append(Event(run.cluster.clock.now, *event, ""))
    assert run.judge().violations.keys() == (set() if event == ("Warning", "DataLost") else {Rule.WARNING})


@pytest.mark.parametrize("earlier", [(), (Step(1, "kill_standby", "", 20),)], ids=["alone", "without a standby"])
def test_unrelated_failure_does_not_hide_the_writes_that_a_switchover_loses(earlier: tuple[Step, ...]) -> None:
    steps = *earlier, Step(5, "switch_over", FOLLOWER)
    outcome = Run(History(0, Setup(package=Package(lag_seconds=4)), steps)).play()
    assert (outcome.violations.keys(), outcome.exemptions) == ({Rule.DATA}, {})


@pytest.mark.parametrize(
    ("package", "fault", "written_at", "expected"),
    [
        (Package(), Fault("power_off", 100, 140, node="n0"), 100, LostWrite.LAST_WRITES),
        (Package(), Fault("cut_off", 83, 98, node="n0"), 99, LostWrite.RETURNED),
        (Package(), Fault("cut_off", 65, 80, node="n0"), 99, None),
        (Package(), Fault("power_off", 100, 140, node="n2"), 100, None),
        (Package(), Fault("power_off", 20, 60, node="n0"), 100, None),
        (Package(), Fault("power_off", 100, 140, node="n0"), 70, None),
        (Package(), Fault("block_node", 100, 140, node="n0"), 100, None),
        (FENCED_BY_FOLLOWERS, Fault("power_off", 100, 140, node="n0"), 100, None),
    ],
    ids=[
        "last write",
        "just back",
        "long back",
        "other node",
        "earlier fault",
        "old write",
        "harmless fault",
        "synchronous",
    ],
)
def test_fault_explains_only_a_write_that_it_can_have_lost(
    package: Package, fault: Fault, written_at: float, expected: LostWrite | None
) -> None:
    facts = Facts(package, ("n3", "n4"), [fault], [Copy(FORMER, {1, 2}, ready_at=10, existed_at=200)])
    assert cause_of_loss(facts, Loss(Write(1, written_at, FORMER), Write(2, 100, FORMER), NEXT, 115)) is expected


NAMED, LAGGING = Fault("switch_over", 99, 99, NEXT.pod), Fault("lag", 95, 103, NEXT.pod)


@pytest.mark.parametrize(
    ("package", "faults", "expected"),
    [
        (Package(), [LAGGING, NAMED], LostWrite.NAMED_LAGGING),
        (Package(prints_position=True), [LAGGING, NAMED], None),
        (Package(synchronous=True), [LAGGING, NAMED], None),
        (Package(), [LAGGING, Fault("switch_over", 99, 99)], None),
        (Package(), [LAGGING, Fault("switch_over", 50, 50, NEXT.pod)], None),
        (Package(), [Fault("lag", 80, 88, NEXT.pod), NAMED], None),
        (Package(), [Fault("lag", 95, 103, "web-2"), NAMED], None),
    ],
    ids=["excused", "position", "synchronous", "not named", "named long ago", "caught up", "another one lags"],
)
def test_switchover_excuses_a_loss_only_if_the_named_pod_lags_unseen(package, faults, expected) -> None:
    facts = Facts(package, ("n3", "n4"), faults, [Copy(FORMER, {1, 2}, ready_at=10, existed_at=200)])
    assert cause_of_loss(facts, Loss(Write(1, 98, FORMER), Write(2, 100, FORMER), NEXT, 103)) is expected


@pytest.mark.parametrize(
    ("package", "expected"),
    [(Package(), SecondWriter.CUT_OFF), (Package(fences=True), None), (FENCED_BY_FOLLOWERS, None)],
)
def test_cut_explains_a_second_writer_only_without_fencing(package: Package, expected: SecondWriter | None) -> None:
    facts = Facts(package, ("n3", "n4"), [Fault("cut_off", 100, 140, node="n0")])
    assert cause_of_overlap(facts, Overlap(FORMER, NEXT, 115, 120)) is expected


@pytest.mark.nightly
def test_group_that_waits_without_need_fails_whatever_its_record_says(monkeypatch: pytest.MonkeyPatch) -> None:
    setup = Setup(package=FENCED_BY_FOLLOWERS, stateful_set=True, volume=Volume.CLAIM)
    run = Run(History(0, setup, (Step(1, "scale", "", 0), Step(20, "scale", "", 3))))
    assert run.cluster.wait(run.clients.is_served_steadily)
    monkeypatch.setattr(rules, "has_every_acknowledged_write", lambda *_: False)
    outcome = run.play()
    assert (outcome.violations.keys(), outcome.exemptions) == ({Rule.RECOVERY}, {})


@pytest.mark.parametrize(
    ("step", "violations", "exemptions"),
    [
        (Step(0, "kill_container", FOLLOWER, 1), set(), {FalseAlarm.COPY_GIVEN_UP: 1}),
        (Step(0, "kill_standby", "", 20), {Rule.EVENT}, {}),
    ],
)
def test_warning_without_a_loss_is_counted_or_fails(
    start: Start, step: Step, violations: set[Rule], exemptions: dict[FalseAlarm, int]
) -> None:
    run = start()
    run.actions.take(step)
    run.cluster.server.events.append(Event(run.cluster.clock.now, "Warning", "DataLost", ""))
    outcome = run.judge()
    assert (outcome.violations.keys(), outcome.exemptions) == (violations, exemptions)


def test_summary_counts_each_lost_write_and_shows_the_slowest_history() -> None:
    quiet = Run(History(0, Setup(), ())).play()
    run = Run(History(1, Setup(("n0",)), (Step(10, "kill_container", LEADER, 10),)))
    lines = [" ".join(line.split()) for line in summary({0: quiet, 1: run.play()})]
    lost = len(run.facts.writes) - len(run.cluster.labeled.running.service.entries)
    assert f"{lost} acknowledged writes were lost, in 1 of 2 histories." in lines
    assert f"{lost} 1 {LostWrite.NO_COPY.value}" in lines
    assert lines[-2].endswith(f"maximum {run.outcome.longest_pause:.1f} s (seed 1)")
