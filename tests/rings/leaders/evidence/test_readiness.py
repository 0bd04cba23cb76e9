"""Test when a pod's Ready is evidence of its data."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import (
    copy,
    group,
    leading,
    member,
    names,
    new,
    on_claim,
    state,
    view,
)
from webhook.rings.gossip.reported import Position
from webhook.rings.leaders.changes.updates import updated
from webhook.rings.leaders.evidence.readiness import Readiness
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.record import Followers, Obstacle, from_text, to_text


@pytest.mark.parametrize("container", [{}, {"running_since": NOW - 20, "member_id": "id9"}], ids=["same", "restarted"])
def test_member_is_not_in_sync_by_the_status_that_it_had_before_it_followed(container) -> None:
    def in_sync(before, seconds: float) -> list[int]:
        return names(updated(group(leading(), member(2, **container), after=seconds), before).record.in_sync)

    apart = updated(group(leading(), member(2, view(1, 2, leader=None), **container)), state(1, behind=[2]))
    assert [in_sync(apart, seconds) for seconds in (14, 15)] == [[1], [1, 2]]
    assert in_sync(updated(group(leading(), member(2, ready=False, **container), after=2), apart), 3) == [1, 2]


@pytest.mark.parametrize(
    ("leader", "age", "followers"),
    [
        ({"created": NOW - 30}, 30, Followers.PASSIVE),
        ({"created": NOW - 19}, 19, Followers.UNKNOWN),
        ({}, 30, Followers.UNKNOWN),
        ({"created": NOW - 30, **on_claim(1)}, 30, Followers.UNKNOWN),
        ({}, 600, Followers.PASSIVE),
    ],
    ids=["nothing to copy", "slow start", "first copy", "older volume", "ten minutes"],
)
def test_followers_that_never_become_ready_are_standbys_unless_they_may_still_copy(leader, age, followers) -> None:
    before = state(1, followers=Followers.UNKNOWN)
    assert updated(group(leading(**leader), new(2, age=age)), before).record.followers is followers


@pytest.mark.parametrize("stored", [Followers.UNKNOWN, Followers.PASSIVE])
@pytest.mark.parametrize("sign", [{"replicates": True}, {"position": Position(0)}], ids=["manifest", "position"])
def test_group_that_is_known_to_replicate_has_no_passive_followers(sign, stored) -> None:
    after = updated(group(leading(**sign), new(2, age=9000)), state(1, followers=stored))
    assert after.record.followers is Followers.UNKNOWN


def test_position_counts_for_the_next_controller_in_a_round_that_finds_none() -> None:
    seen = updated(group(leading(position=Position(0)), new(2)), state(1, followers=Followers.UNKNOWN))
    stored = replace(seen, record=from_text(to_text({"web.default": seen.record}))["web.default"])
    assert updated(group(leading(), new(2, age=9000)), stored).record.followers is Followers.UNKNOWN


def test_stored_passive_followers_do_not_replace_a_leader_that_is_gone_if_they_replicate() -> None:
    followers = (new(number, view(2, 3, dead=[1]), replicates=True) for number in (2, 3))
    decision = decide(group(*followers), state(1, claims=True, followers=Followers.PASSIVE))
    assert decision.state.record.obstacle is Obstacle.NO_DATA


def test_group_that_has_had_a_ready_follower_never_has_standbys() -> None:
    before = updated(group(leading(), member(2)), state(1, 2, followers=Followers.UNKNOWN))
    assert updated(group(leading(), new(2, age=9000)), before).record.followers is Followers.REPLICAS


def test_member_that_becomes_ready_just_after_a_cut_is_not_in_sync_yet() -> None:
    before = state(1, 2)
    for seconds, ready in ((1, False), (4, False), (5, True), (10, True)):
        back = replace(member(3, ready=ready), returned_at=NOW)
        before = decide(group(leading(), member(2), back, after=seconds), before).state
    assert names(before.record.in_sync) == [1, 2]


@pytest.mark.parametrize(
    ("readiness", "fields", "is_trusted"),
    [
        pytest.param(Readiness(), {}, True, id="no doubt"),
        pytest.param(Readiness(apart_at={copy(2).uid: NOW - 1}), {}, False, id="apart from the leader"),
        pytest.param(Readiness(role_repaired_at=NOW - 1), {}, False, id="role repaired"),
        pytest.param(Readiness(), {"crashed_at": NOW - 2}, False, id="crashed"),
        pytest.param(Readiness(), {"crashed_at": NOW - 2, "ready_since": NOW - 1}, True, id="Ready after a crash"),
    ],
)
def test_record_and_switchover_trust_the_same_followers(readiness, fields, is_trusted) -> None:
    observed = group(leading(switchover="web-2", **on_claim(1)), member(2, **fields, **on_claim(2)), member(3))
    unrecorded, recorded = (replace(state(*in_sync, claims=True), readiness=readiness) for in_sync in ([1], [1, 2]))
    assert (2 in names(decide(observed, unrecorded).state.record.in_sync)) is is_trusted
    assert (decide(observed, recorded).state.handover is not None) is is_trusted
