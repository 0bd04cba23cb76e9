"""Compare the simulated Supervisor with real ones: elections that are held open, and what services do meanwhile."""

from dataclasses import replace

import pytest

from testbed.supervisor.lab import A, B, C, Lab, elected, labs, leader, whole
from testbed.supervisor.running.election import LAST_LEADER, Election, Status
from testbed.supervisor.running.supervisor import Supervisor

GROUP = "web.default"


def ring_of_three(lab: Lab, **package: object) -> list[Supervisor]:
    """Return a settled ring with the leader first."""
    ring = lab.ring(A, B, C)
    for member in ring:
        member.service.package = replace(member.service.package, **package)
    return sorted(ring, key=lambda member: member.identity != leader(*ring))


def hold(member: Supervisor, *, names_leader_first: bool = True) -> None:
    """Open the next term with a candidate that does not exist."""
    last = member.elections[GROUP]
    if names_leader_first:
        member.receive_election(Election(last.leader, GROUP, last.term + 1, 0, Status.RUNNING, ()))
    member.receive_election(Election("z" * 32, GROUP, last.term + 1, LAST_LEADER, Status.RUNNING, ()))


def census(member: Supervisor) -> tuple[str, str | None]:
    group = member.census()["census_groups"][GROUP]
    return group["election_status"], group["leader_id"]


def test_held_election_ends_only_with_a_finished_rumor() -> None:
    for lab in labs():
        old, *followers = ring_of_three(lab)
        old.kill()
        for follower in followers:
            hold(follower)
        lab.wait(60)
        assert {census(follower) for follower in followers} == {("ElectionInProgress", old.identity)}
        lab.tell(followers[0], elected(followers[1].identity, followers[0]))
        lab.wait(3)
        assert {census(follower) for follower in followers} == {("ElectionFinished", followers[1].identity)}


def test_follower_ignores_a_hold_that_does_not_name_its_leader_first() -> None:
    lab = Lab(0)
    ring = ring_of_three(lab)
    hold(ring[1], names_leader_first=False)
    lab.wait(5)
    assert whole(*ring)


@pytest.mark.parametrize("fences", [False, True])
def test_hold_of_a_healthy_group_affects_only_a_service_that_fences(fences: bool) -> None:
    lab = Lab(0)
    first, *_ = ring = ring_of_three(lab, fences=fences, hooks=frozenset())
    pid = first.service.status.pid
    for member in ring:
        hold(member)
    lab.wait(5)
    assert first.service.accepts_writes is not fences
    lab.tell(first, elected(first.identity, first))
    lab.wait(6)
    assert first.service.accepts_writes
    assert (first.service.status.pid != pid) is fences


def test_crash_is_not_noticed_while_the_election_is_open() -> None:
    lab = Lab(0)
    first, *_ = ring = ring_of_three(lab)
    for member in ring:
        hold(member)
    lab.wait(2)
    first.service.kill()
    lab.wait(20)
    [status] = first.services()
    assert (status["process"]["state"], status["restart_count"], first.service.runs) == ("up", 0, False)


@pytest.mark.parametrize("persists", [False, True])
def test_crashed_leader_stays_down_for_the_restart_delay_and_remains_the_leader(persists: bool) -> None:
    lab = Lab(0)
    first, *_ = ring_of_three(lab, persists=persists, restart_delay=10)
    pid = first.services()[0]["process"]["pid"]
    assert first.service.write("entry")
    first.service.kill()
    lab.run(9)
    [status] = first.services()
    assert (status["process"]["state"], status["process"]["pid"], status["restart_count"]) == ("down", None, 1)
    assert status["last_process_state"].items() >= {"pid": pid, "termination_reason": "run_hook_failed"}.items()
    lab.when(lambda: first.service.accepts_writes, 5)
    assert first.service.entries == ({"entry"} if persists else set())


def test_census_that_has_missed_a_result_lags_until_a_rumor_changes() -> None:
    lab = Lab(0)
    old, new, late = ring = ring_of_three(lab)
    late.misses_next_result = True
    for member in ring:
        lab.tell(member, elected(new.identity, member))
    lab.wait(60)
    assert (leader(*ring), census(late)[1], late.service.leader) == (new.identity, old.identity, old.identity)
    lab.tell(late, elected(new.identity, late, terms_ahead=1))
    lab.wait(1)
    assert census(late)[1] == late.service.leader == new.identity
