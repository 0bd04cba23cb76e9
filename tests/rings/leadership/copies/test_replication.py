"""Test what fencing by followers changes in a failover."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.rings.leadership.groups import ALL, WITHOUT_1, group, leader_of, leading, member, phase, silent, state, view
from webhook.rings.gossip.reported import Position
from webhook.rings.leadership.machine import decide
from webhook.rings.leadership.record import Phase

STREAMING = Position(5, synchronous=True, fencing=True)
DETACHED = replace(STREAMING, detached=True)


def vouched(*in_sync: int):
    record = state(*in_sync, synchronous=True).record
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
