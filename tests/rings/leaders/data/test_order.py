"""Test that the most advanced copy leads."""

from dataclasses import replace

import pytest

from testbed.rings.model.client import GROUP
from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import (
    ended,
    group,
    leader_of,
    member,
    names,
    new,
    on_claim,
    sent,
    silent,
    state,
    view,
)
from webhook.rings.gossip.reported import Election, Position, parse_position
from webhook.rings.leaders.data import losses
from webhook.rings.leaders.evidence.readiness import Readiness
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.record import Obstacle
from webhook.rings.leaders.state import ChangeReason, Failure
from webhook.rings.leaders.terms import Term

HELD = view(2, 3, 4, 5, leader=None, term=20)
HOOK = {"hooks": frozenset({"suitability"})}


def at(number: int, position: int, **fields):
    return member(number, HELD, position=Position(position, synchronous=True), **fields)


def later(*members, before, seconds: float = 2):
    return decide(group(*members, after=seconds), decide(group(*members), before).state)


@pytest.mark.parametrize(
    ("status", "output", "expected"),
    [
        ("CRITICAL", "synchronous: true\nposition: 20000000000083886080\n", Position(20000000000083886080, True)),
        ("OK", "position: 7", Position(7)),
        ("UNKNOWN", "position: 7", None),
        ("OK", "synchronous: true\n", None),
        ("OK", "my position: 7\nposition: -1\nposition: " + "9" * 5000, None),
        ("OK", 7, None),
    ],
)
def test_position_is_a_line_of_the_current_health_check(status, output, expected) -> None:
    assert parse_position({"status": status, "stdout": output}) == expected


def test_highest_position_leads_once_all_positions_are_current() -> None:
    members = ended(1), at(2, 5), at(3, 6)
    assert later(*members, before=state(), seconds=1).state.record.obstacle is Obstacle.COMPARING
    assert leader_of(later(*members, before=state())) == 3


def test_follower_that_has_not_been_ready_leads_if_it_is_ahead_of_those_in_sync() -> None:
    decision = later(ended(1), at(2, 5), new(3, HELD, position=Position(6, True)), before=state(1, 2))
    assert (leader_of(decision), decision.notices) == (3, ())


def test_synchronous_group_waits_for_a_follower_that_may_have_the_last_write() -> None:
    members = ended(1), silent(2, 30, **on_claim(2)), at(3, 6), at(4, 6), at(5, 6)
    decision = later(*members, before=state(1, 2, 3, 4, 5, synchronous=True), seconds=15)
    [notice] = decision.notices
    assert (decision.state.record.obstacle, notice.kind.code) == (Obstacle.LAST_WRITE_UNKNOWN, "WaitingForData")
    assert "pod web-2 on node n1" in notice.note
    assert "--force" in notice.note


def test_synchronous_group_waits_for_its_last_leader_if_the_copy_of_a_follower_is_gone() -> None:
    members = ended(1, **on_claim(1)), *(at(n, 5, **on_claim(n)) for n in (2, 3))
    observed = group(*members, claims_created={("shop", "data-4"): None})
    first = decide(observed, state(1, 2, 3, 4, claims=True, synchronous=True))
    assert decide(replace(observed, now=NOW + 2), first.state).state.record.obstacle is Obstacle.LAST_WRITE_UNKNOWN


@pytest.mark.parametrize(("position", "expected"), [(5, [1]), (9, [1, 2, 3])])
def test_synchronous_members_that_have_elected_a_copy_behind_their_leader_fall_behind(position, expected) -> None:
    elected = view(2, 3, dead=[1], leader=3, term=11)
    others = (member(n, elected, position=Position(position, True)) for n in (2, 3))
    leader = member(1, view(1, dead=[2, 3], leader=None, term=20), position=Position(9, True))
    record = losses.without_overwritten(group(leader, *others), state(synchronous=True, term=20).record, None)
    assert names(record.in_sync) == expected


def test_synchronous_group_reports_a_loss_instead_of_waiting_if_its_leader_has_copied_a_worse_winner() -> None:
    elected = view(2, 3, 4, dead=[1], leader=4, term=11)
    members = (member(number, elected, position=Position(17, synchronous=True)) for number in (2, 3, 4))
    decision = decide(group(silent(1, 20), *members), state(leader=2, synchronous=True, min_position=18))
    assert (decision.state.record.min_position, [notice.kind.code for notice in decision.notices]) == (0, ["DataLost"])


def test_forced_member_that_may_lack_the_last_write_is_reported() -> None:
    members = ended(1), silent(2, 30, **on_claim(2)), at(3, 6, switchover="force:web-3")
    assert [notice.kind.code for notice in decide(group(*members), state(synchronous=True)).notices] == ["DataLost"]


def test_follower_below_the_position_of_an_appointment_does_not_lead() -> None:
    decision = later(ended(1), at(2, 5), at(3, 5), before=state(synchronous=True, min_position=6))
    assert (leader_of(decision), decision.state.record.obstacle) == (1, Obstacle.LAST_WRITE_UNKNOWN)


@pytest.mark.parametrize("survivor", [at(3, 5), new(3, HELD)], ids=["one copy is left", "none is left"])
def test_synchronous_group_continues_with_a_warning_if_its_last_write_may_be_gone(survivor) -> None:
    first = decide(observed := group(ended(1), ended(2), survivor), state(synchronous=True, min_position=6))
    assert [notice.kind.code for notice in first.notices] == ["DataLost"]
    assert leader_of(decide(replace(observed, now=observed.now + 2), first.state)) == 3


@pytest.mark.parametrize(
    ("members", "code"),
    [
        ((ended(1), at(3, 6), at(4, 5)), "DataNotVerified"),
        ((ended(1), member(3, HELD), at(4, 5)), "DataNotVerified"),
        ((ended(1), at(3, 5), at(4, 5)), "DataLost"),
        ((ended(1), at(3, 6)), "DataLost"),
        ((ended(1), ended(2), at(3, 6), at(4, 6)), "DataLost"),
        ((at(3, 6), at(4, 6)), "DataLost"),
    ],
    ids=["rollout", "no position", "both are behind", "one is left", "two crashes", "the leader is deleted"],
)
def test_crash_of_a_synchronous_leader_just_after_a_follower_was_replaced_is_no_known_loss(members, code) -> None:
    decision = decide(group(*members), state(1, 2, 3, 4, synchronous=True, min_position=6))
    assert [notice.kind.code for notice in decision.notices] == [code]


def test_suitability_hooks_run_only_in_members_that_have_the_data() -> None:
    members = ended(1), member(2, HELD, **HOOK), member(3, HELD, **HOOK), new(4, HELD, **HOOK)
    opened = decide(group(*members), replace(state(), term=Term(20)))
    assert [(m.recipient.member_id, m.rumor.term) for m in opened.messages] == [("id2", 30), ("id3", 30)]
    reports = {n: replace(HELD, elections={GROUP: Election(GROUP, 30, f"id{n}", False, 10 * n)}) for n in (2, 3)}
    decision = decide(
        group(ended(1), *(member(n, reports[n], **HOOK) for n in (2, 3)), members[3], ended={"id5"}), opened.state
    )
    assert (sent(decision), {m.rumor.term for m in decision.messages}) == ([f"{n} follows 3" for n in (2, 3, 4)], {30})


def test_ready_copy_that_has_joined_the_last_leader_only_just_does_not_count_as_its_follower() -> None:
    members = member(2, view(2, 3, leader=1)), member(3, view(2, 3, leader=1))
    before = replace(state(epoch=1), readiness=Readiness({members[0].pod.uid: NOW - 1}))
    assert leader_of(decide(group(ended(1), *members), before)) == 3


def test_copy_that_has_followed_the_last_leader_precedes_one_that_has_not() -> None:
    members = member(2, view(2, 3, leader=None, term=1)), member(3, view(2, 3, leader=1))
    assert leader_of(decide(group(ended(1), *members), state(epoch=1))) == 3


@pytest.mark.parametrize("disturbed", [view(2, 3, leader=None, term=30), view(1, 2, 3, term=20)], ids=["held", "led"])
def test_comparison_starts_again_if_a_member_has_ignored_its_candidacy(disturbed) -> None:
    def decided(report, before):
        return decide(group(ended(1), member(2, report, **HOOK), member(3, report, **HOOK)), before)

    opened = decided(HELD, replace(state(), term=Term(20)))
    again = decided(view(2, 3, leader=None, term=30), decided(disturbed, opened.state).state)
    assert (leader_of(again), again.state.comparison.term > 30) == (1, True)


def test_worse_copy_does_not_lead_while_it_sees_a_better_one_that_does_not_see_it_yet() -> None:
    record = state(epoch=1).record
    before = replace(
        state(), record=replace(record, in_sync=(*record.in_sync[:2], replace(record.in_sync[2], epoch=1)))
    )
    members = ended(1), member(2, view(2, 3, leader=None)), member(3, view(3, dead=[2], leader=None))
    assert decide(group(*members), before).state.record.obstacle is Obstacle.NO_MAJORITY


@pytest.mark.parametrize(("seconds", "leader"), [(1, 1), (20, 2)])
def test_members_that_are_back_from_a_cut_get_time_to_meet_a_better_copy(seconds: float, leader: int) -> None:
    apart = view(2, 3, dead=[4], leader=None)
    back = (replace(member(n, apart, position=Position(5)), returned_at=NOW + 15 - seconds) for n in (2, 3))
    members = ended(1), *back, member(4, view(4, dead=[2, 3], leader=None), position=Position(9))
    before = replace(state(1, 2, 3, 4), failure=Failure(ChangeReason.CONTAINER_ENDED, NOW))
    assert leader_of(decide(group(*members, after=15), before)) == leader


def test_suitability_hooks_are_compared_only_when_each_copy_that_is_seen_can_take_part() -> None:
    members = ended(1), member(2, view(2, 3, leader=None), **HOOK), member(3, view(3, suspect=[2], leader=None), **HOOK)
    assert decide(group(*members), state()).state.record.obstacle is Obstacle.NO_MAJORITY


def test_positions_are_current_only_after_the_service_of_a_leader_without_a_supervisor_has_ended() -> None:
    followers = (member(n, view(2, 3, dead=[1], leader=None), position=Position(n)) for n in (2, 3))
    down, *followers = replace(silent(1, 20), is_down=True), *followers
    held = decide(group(down, *followers), state()).state
    assert decide(group(ended(1), *followers, after=10), held).state.record.obstacle is Obstacle.COMPARING
