"""Test what fencing by followers changes in the record and in a failover."""

from dataclasses import replace

import pytest

from tests.rings.leaders.groups import (
    ALL,
    HELD,
    WITHOUT_1,
    group,
    in_sync_after,
    leader_of,
    leading,
    member,
    on_claim,
    phase,
    silent,
    state,
    view,
)
from webhook.rings.gossip.reported import Position
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.pace import pace_after
from webhook.rings.leaders.record import Obstacle, Phase
from webhook.rings.leaders.switchover import forced

STREAMING = Position(5, synchronous=True, fencing=True)
DETACHED = replace(STREAMING, detached=True)


def vouched(*in_sync: int, **fields):
    record = state(*in_sync, synchronous=True, **fields).record
    return replace(state(), record=replace(record, in_sync=tuple(replace(c, fencing=True) for c in record.in_sync)))


def after_silence(third: Position):
    """Return the decision long before the leader can have stepped down, and before any member suspects it."""
    members = silent(1, 1), member(2, ALL, position=DETACHED), member(3, ALL, position=third)
    return decide(group(*members, after=2), decide(group(*members), vouched()).state)


@pytest.mark.parametrize(("third", "leader"), [(DETACHED, 2), (STREAMING, 1), (replace(DETACHED, fencing=False), 1)])
def test_silent_leader_is_replaced_at_once_only_if_all_followers_vouch_and_have_left_it(third, leader) -> None:
    assert leader_of(after_silence(third)) == leader


def test_leader_that_answers_is_not_fenced() -> None:
    members = leading(position=STREAMING), member(2, position=DETACHED), member(3, position=DETACHED)
    assert decide(group(*members), vouched()).state.failure is None


@pytest.mark.parametrize(("seconds", "in_sync"), [(59, [1, 2, 3]), (60, [1])])
def test_synchronous_followers_stay_in_sync_until_a_large_ring_has_noticed_a_partition(seconds, in_sync) -> None:
    followers = (member(number, ready=False, position=DETACHED) for number in (2, 3))
    assert in_sync_after(seconds, leading(position=STREAMING), *followers, before=vouched()) == in_sync


@pytest.mark.parametrize(("request_to_lead", "leader"), [(None, 1), (forced("web-3"), 3)])
def test_only_force_replaces_a_leader_that_is_cut_off_with_a_follower(request_to_lead, leader) -> None:
    minority, majority = view(1, 2, dead=[3, 4, 5], leader=None), view(3, 4, 5, dead=[1, 2], leader=None)
    members = [leading(1, minority), member(2, minority), member(3, majority, switchover=request_to_lead)]
    members += [member(4, majority), member(5, majority)]
    first = decide(group(*members), vouched(1, 2, 3, 4, 5))
    assert leader_of(decide(group(*members, after=7), first.state)) == leader


def test_election_is_held_if_a_follower_goes_away_before_the_successor_has_fetched_its_writes() -> None:
    successor = member(2, view(1, 2, 3, leader=2, term=20), position=DETACHED)
    decision = decide(group(silent(1, 1), successor, silent(3, 0), after=3), after_silence(DETACHED).state)
    assert (phase(decision)[0], decision.leader) == (Phase.HELD, "")


def test_copy_that_is_recorded_in_the_round_of_its_appointment_keeps_the_promise() -> None:
    others = silent(1, 1), member(2, WITHOUT_1, position=DETACHED)
    comparing = decide(group(*others, member(3, WITHOUT_1, position=DETACHED)), vouched(1, 2))
    ahead = member(3, WITHOUT_1, position=replace(DETACHED, value=6))
    decision = decide(group(*others, ahead, after=2), comparing.state)
    assert (leader_of(decision), decision.state.record.is_fetching) == (3, True)


@pytest.mark.parametrize(
    ("position", "epoch", "stays"), [(STREAMING, 0, True), (DETACHED, 0, False), (STREAMING, 1, False)]
)
def test_unready_follower_stays_in_sync_while_it_streams_from_the_current_leader(position, epoch, stays) -> None:
    members = leading(position=STREAMING), member(2), member(3, HELD, ready=False, position=position)
    assert (3 in in_sync_after(60, *members, before=vouched(epoch=epoch))) is stays


def test_unready_follower_is_probed_before_it_falls_behind() -> None:
    others = leading(position=STREAMING), member(2)
    quiet = group(*others, member(3, None, ready=False))
    decision = decide(quiet, vouched())
    assert not pace_after(quiet, decision).settled
    assert in_sync_after(60, *others, member(3, ready=False, position=STREAMING), before=decision.state) == [1, 2, 3]


def test_successor_does_not_rely_on_fetching_from_a_terminating_follower() -> None:
    ahead = member(3, position=replace(DETACHED, value=6), terminating_or_finished=True, **on_claim(3))
    members = silent(1, 1, **on_claim(1)), member(2, position=DETACHED, **on_claim(2)), ahead
    decision = decide(group(*members, after=2), decide(group(*members), vouched(claims=True)).state)
    assert phase(decision) == (Phase.HELD, Obstacle.LAST_WRITE_UNKNOWN)


def test_restarted_follower_of_the_last_leader_precedes_the_leader_before_that_one() -> None:
    before = vouched(leader=2, claims=True, epoch=1)
    first, *others = before.record.in_sync
    before = replace(before, record=replace(before.record, in_sync=(first, *(replace(c, epoch=1) for c in others))))
    restarted = member(3, HELD, running_since=first.since, ready=False, **on_claim(3))
    members = member(1, HELD, position=STREAMING, **on_claim(1)), restarted
    assert leader_of(decide(group(*members, after=2), decide(group(*members), before).state)) == 3


@pytest.mark.parametrize(("is_terminating", "expected"), [(False, (2, True)), (True, (1, False))])
def test_handover_waits_for_positions_only_if_the_successor_cannot_fetch_from_every_copy(
    is_terminating, expected
) -> None:
    followers = member(2, position=STREAMING), member(3, position=STREAMING, terminating_or_finished=is_terminating)
    begun = decide(group(leading(switchover="web-2", position=STREAMING), *followers), vouched())
    stepped_down = member(1, view(1, 2, 3, leader=2, term=20), switchover="web-2", position=STREAMING)
    decision = decide(group(stepped_down, *followers, after=0.5), begun.state)
    assert (leader_of(decision), decision.state.record.is_fetching) == expected
