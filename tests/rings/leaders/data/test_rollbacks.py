"""Test that a synchronous group reports a leader whose volume was replaced by an older one."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import group, leading, member, state
from webhook.rings.gossip.reported import Position
from webhook.rings.leaders.data.losses import after_rollback
from webhook.rings.leaders.machine import decide

OLDER = Position(899, synchronous=True)


def test_leader_below_the_recorded_position_is_reported_once():
    first = decide(group(leading(position=OLDER), member(2), member(3)), state(synchronous=True, min_position=900))
    second = decide(group(leading(position=OLDER), member(2), member(3), after=5), first.state)
    assert ([notice.kind.code for notice in first.notices], second.notices) == (["DataNotVerified"], ())
    assert second.state.record.unverified_at == NOW


@pytest.mark.parametrize(
    "leader",
    [
        {"position": replace(OLDER, value=900)},
        {"position": replace(OLDER, detached=True)},
        {"position": OLDER, "ready": False},
        {"position": Position(0)},
    ],
    ids=["current", "not promoted", "recovering", "asynchronous"],
)
def test_other_positions_are_no_sign_of_a_rollback(leader):
    decision = decide(group(leading(**leader), member(2), member(3)), state(synchronous=True, min_position=900))
    assert not decision.state.record.unverified_at


@pytest.mark.parametrize("fields", [{}, {"synchronous": True, "is_fetching": True}], ids=["asynchronous", "fetching"])
def test_leader_that_may_be_behind_by_design_is_no_sign_of_a_rollback(fields):
    leader, record = leading(position=OLDER), state(min_position=900, **fields).record
    assert after_rollback(group(leader), record, leader) is record
