"""Test when a follower falls behind its leader."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import (
    ended,
    group,
    in_sync_after,
    leading,
    member,
    names,
    new,
    on_claim,
    silent,
    state,
    view,
)
from webhook.rings.gossip.reported import Position
from webhook.rings.leaders.changes.updates import updated
from webhook.rings.leaders.data import lag


@pytest.mark.parametrize(
    ("report", "away"),
    [(view(1, 2, 3), member(3, ready=False)), (view(1, 2, suspect=[3]), silent(3, 0))],
    ids=["not Ready", "unreachable"],
)
def test_follower_falls_behind_only_while_the_leader_serves(report, away) -> None:
    assert in_sync_after(4, leading(1, report), member(2), away) == [1, 2, 3]
    assert in_sync_after(5, leading(1, report), member(2), away) == [1, 2]
    for not_serving in (leading(1, report, ready=False), member(1, report), silent(1, 0, leader_label="true")):
        assert in_sync_after(600, not_serving, member(2), away) == [1, 2, 3]


def test_pause_of_the_leader_does_not_restart_the_time_of_a_follower_that_misses_writes() -> None:
    away = member(2), member(3, ready=False)
    first = updated(group(leading(), *away), state())
    paused = updated(group(member(1), *away, after=4), first)
    assert names(updated(group(leading(), *away, after=6), paused).record.in_sync) == [1, 2]


def test_ready_follower_that_only_the_controller_does_not_reach_stays_in_sync() -> None:
    assert in_sync_after(600, leading(), member(2), silent(3, 0)) == [1, 2, 3]


def test_follower_that_has_ended_falls_behind_at_once_and_is_remembered_if_it_has_a_volume() -> None:
    for claims, behind in ((False, []), (True, [3])):
        volumes = [on_claim(n) if claims else {} for n in range(4)]
        members = leading(**volumes[1]), member(2, **volumes[2]), ended(3, **volumes[3])
        result = updated(group(*members), state(claims=claims)).record
        assert (names(result.in_sync), names(result.behind)) == ([1, 2], behind)


def test_new_claim_of_the_same_name_does_not_become_an_older_copy() -> None:
    members = leading(**on_claim(1)), member(2, **on_claim(2)), new(3, **on_claim(3))
    result = updated(group(*members, claims_created={("shop", "data-3"): NOW - 40}), state(claims=True)).record
    assert (names(result.in_sync), result.behind) == ([1, 2], ())


def test_follower_that_has_restarted_on_its_claim_falls_behind_at_once() -> None:
    restarted = member(3, ready=False, running_since=NOW - 1, member_id="id9", **on_claim(3))
    members = leading(**on_claim(1)), member(2, **on_claim(2)), restarted
    assert in_sync_after(0, *members, before=state(claims=True)) == [1, 2]


def test_follower_falls_behind_a_leader_that_serves_while_its_supervisor_is_down() -> None:
    down = replace(silent(1, 0, leader_label="true"), is_down=True)
    for away in (member(3, ready=False), silent(3, 0)):
        assert in_sync_after(13, down, member(2), away) == [1, 2]


def test_follower_stays_in_sync_while_the_restarted_supervisor_of_the_leader_does_not_know_it() -> None:
    assert in_sync_after(600, leading(1, view(1, 2)), member(2), member(3)) == [1, 2, 3]


def test_followers_that_have_all_lost_their_leader_stay_in_sync() -> None:
    unready = member(2, ready=False), member(3, ready=False)
    assert (in_sync_after(12, leading(), *unready), in_sync_after(13, leading(), *unready)) == ([1, 2, 3], [1])
    suspecting = (member(n, view(2, 3, suspect=[1]), ready=False) for n in (2, 3))
    assert in_sync_after(600, leading(), *suspecting) == [1, 2, 3]


def kept(leader, *followers, seconds=600, before=None) -> list[int]:
    """Return the copies that stay in sync if these followers have missed writes for some seconds."""
    record = (before or state()).record
    since = {follower.pod.uid: NOW - seconds for follower in followers}
    return names(lag.without_lagging(group(leader, *followers), record, leader, since).in_sync)


def test_time_of_a_follower_does_not_begin_while_the_leader_does_not_serve() -> None:
    paused = member(1)
    assert lag.lagging(group(paused, member(2), member(3, ready=False)), state().record, paused, {}) == {}


def test_synchronous_follower_that_has_ended_gets_the_time_of_one_that_lags() -> None:
    leader, gone = leading(), ended(3)
    record = state(synchronous=True).record
    assert lag.lagging(group(leader, member(2), gone), record, leader, {}) == {gone.pod.uid: NOW}


def test_only_a_leader_that_serves_and_has_the_data_leaves_followers_behind() -> None:
    followers = member(2, ready=False), member(3, ready=False)
    assert kept(leading(), *followers) == [1]
    assert kept(member(1), *followers) == [1, 2, 3]
    assert kept(leading(), *followers, before=state(2, 3)) == [2, 3]


def test_synchronous_leader_leaves_followers_behind_only_if_its_position_is_known() -> None:
    followers, before = (member(2, ready=False), member(3, ready=False)), state(synchronous=True)
    assert kept(leading(position=Position(7, synchronous=True)), *followers, before=before) == [1]
    assert kept(leading(), *followers, before=before) == [1, 2, 3]


def test_followers_that_do_not_answer_get_no_more_time_for_being_a_majority() -> None:
    assert kept(leading(), silent(2, 6), silent(3, 6), seconds=6) == [1]


def test_follower_that_has_lost_its_leader_falls_behind_if_too_few_answer_to_replace_that() -> None:
    assert kept(leading(), member(2, view(2, suspect=[1, 3]), ready=False), silent(3, 600)) == [1]


def test_followers_fall_behind_a_leader_that_serves_without_a_report() -> None:
    followers = (member(n, view(2, 3, 4, 5, suspect=[1]), ready=False) for n in (2, 3, 4, 5))
    assert kept(silent(1, 0, leader_label="true"), *followers, before=state(1, 2, 3, 4, 5)) == [1]
