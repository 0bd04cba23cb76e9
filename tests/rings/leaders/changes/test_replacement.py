"""Test which member replaces a leader that has failed, and when waiting for a better one is worth the outage."""

from dataclasses import replace
from typing import Any

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import (
    HELD,
    WITHOUT_1,
    ended,
    group,
    leader_of,
    member,
    names,
    new,
    on_claim,
    phase,
    silent,
    state,
    view,
)
from webhook.rings.gossip.reported import Position
from webhook.rings.leaders.changes.failover import replace_leader, with_failure
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.record import Followers, Obstacle, Phase
from webhook.rings.leaders.state import GroupState
from webhook.rings.leaders.timings import POSITION
from webhook.rings.observation.crash_loops import CrashLoop

IN_SYNC, ON_CLAIMS, STANDBYS = state(), state(claims=True), state(1, followers=Followers.PASSIVE)
CRASHED = {"crashed_at": NOW - 1, "ready": False}
CRASH_LOOPING = CRASHED | {"crash_loop": CrashLoop("run", 5)}


def outcome(*members: Member, before: GroupState = IN_SYNC) -> int | Obstacle:
    """Return the member that leads after member 1 has failed and the positions are current, or else the obstacle."""
    failed = with_failure(group(*members), before)
    assert failed.failure
    after, obstacle = replace_leader(group(*members, after=POSITION), failed, failed.failure)
    return obstacle or names([after.record.leader])[0]


def restarted(number: int, report=HELD) -> Member:
    """Return a member that has just started in a new pod, on its old claim."""
    return new(number, report, age=5, **on_claim(number))


# -- A forced member --------------------------------------------------------------------------------------------------
def test_data_is_not_given_up_for_a_forced_member_until_that_has_reported() -> None:
    forced = (new(4, report, switchover="force:web-4") for report in (None, view(4, leader=None)))
    assert [outcome(each, before=ON_CLAIMS) for each in forced] == [Obstacle.NO_DATA, 4]


def test_crashed_leader_with_its_volume_can_be_forced_to_resume_without_a_majority_or_a_new_epoch() -> None:
    forced = member(1, view(1, leader=None), switchover="force:web-1", **CRASHED, **on_claim(1))
    decision = decide(group(forced, *(silent(n, 20, **on_claim(n)) for n in (2, 3))), ON_CLAIMS)
    assert (phase(decision), decision.state.record.epoch) == ((Phase.LEADING, Obstacle.NONE), 0)


# -- After a crash ----------------------------------------------------------------------------------------------------
def test_crashed_leader_that_resumes_does_not_count_as_replaced() -> None:
    decision = decide(group(member(1, HELD, **CRASHED, **on_claim(1)), new(2, HELD)), state(1, claims=True))
    assert (leader_of(decision), decision.state.change, decision.state.replaced_at) == (1, None, {})


def test_crashed_leader_precedes_restarted_followers_because_its_volume_has_the_last_writes() -> None:
    assert outcome(member(1, HELD, **CRASHED, **on_claim(1)), restarted(2), restarted(3), before=ON_CLAIMS) == 1


def test_leader_that_has_crashed_once_is_not_replaced_by_a_standby_that_keeps_crashing() -> None:
    assert outcome(member(1, HELD, **CRASHED), member(2, HELD, **CRASH_LOOPING), before=STANDBYS) == 1


def test_crashed_leader_does_not_resume_in_a_pod_that_is_being_deleted() -> None:
    deleted = member(1, HELD, terminating_or_finished=True, **CRASHED)
    assert outcome(deleted, member(2, HELD, **CRASH_LOOPING), before=STANDBYS) != 1


# -- Waiting for the volume of the last leader ------------------------------------------------------------------------
def test_restarted_group_stops_waiting_as_soon_as_its_last_leader_reports() -> None:
    outcomes = [outcome(restarted(1, report), restarted(2), restarted(3), before=ON_CLAIMS) for report in (None, HELD)]
    assert outcomes == [Obstacle.NO_DATA, 1]


def test_standbys_do_not_wait_for_the_volume_of_their_last_leader() -> None:
    before = state(1, claims=True, followers=Followers.PASSIVE)
    assert outcome(restarted(1, None), restarted(2), restarted(3), before=before) == 2


def test_restarted_followers_do_not_wait_for_a_recently_started_leader_that_has_no_volume() -> None:
    leader = silent(1, 20, running_since=NOW - 25)
    before = replace(ON_CLAIMS, record=replace(state(2, 3, claims=True).record, leader=leader.copy(NOW - 22)))
    followers = (member(n, WITHOUT_1, running_since=NOW - 5, **on_claim(n)) for n in (2, 3))
    assert leader_of(decide(group(leader, *followers), before)) == 2


# -- Waiting for a copy that does not see a majority yet --------------------------------------------------------------
def outcome_with_returning(position: int, before: GroupState = IN_SYNC, **fields: Any) -> int | Obstacle:
    """Return the outcome if member 2 has a majority and position 7, and member 3 is just back from a cut."""
    majority = view(2, 4, dead=[3], leader=None)
    alone = member(3, view(3, dead=[2, 4], leader=None), position=Position(position), **fields)
    others = ended(1), member(2, majority, position=Position(7)), new(4, majority)
    return outcome(*others, replace(alone, returned_at=NOW - 1), before=before)


def test_better_copy_that_is_back_from_a_cut_gets_time_to_join_the_majority() -> None:
    assert outcome_with_returning(8) is Obstacle.NO_MAJORITY


@pytest.mark.parametrize(
    ("position", "hooks"), [(7, []), (6, ["suitability"])], ids=["equal", "behind, whatever its hook would say"]
)
def test_copy_that_cannot_be_better_does_not_delay_a_failover(position: int, hooks: list[str]) -> None:
    assert outcome_with_returning(position, hooks=frozenset(hooks)) == 2


def test_standbys_do_not_wait_for_a_member_with_a_higher_position() -> None:
    assert outcome_with_returning(8, before=STANDBYS) == 2
