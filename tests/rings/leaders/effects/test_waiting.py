"""Test since when the record says that a group has not served."""

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import group, leading, member, state
from webhook.rings.leaders.effects.waiting import changing_since
from webhook.rings.leaders.record import Followers


@pytest.mark.parametrize(
    ("before", "since"),
    [
        (state(1, synchronous=True), NOW),
        (state(1, 2, synchronous=True), 0),
        (state(1), 0),
        (state(1, synchronous=True, followers=Followers.UNKNOWN), 0),
    ],
    ids=["synchronous, alone", "with a follower", "asynchronous", "before the first follower"],
)
def test_synchronous_leader_serves_only_with_a_follower_in_sync(before, since):
    assert changing_since(group(leading(), member(2, ready=False)), before.record, before.record) == since
