"""Test which terminating member is asked to wait for its handover, and when it may stop."""

from dataclasses import replace

import pytest

from testbed.rings.model.client import GROUP
from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import ALL, ended, group, member, silent, state
from webhook.rings.gossip.reported import Election
from webhook.rings.gossip.rumors import NO_CANDIDATE
from webhook.rings.leaders.effects.keep_running import requests
from webhook.rings.leaders.state import ChangeReason, Handover

NAME = f"keep-running-{GROUP}"
HANDING_OVER = replace(state(), handover=Handover("u2", ChangeReason.POD_DELETED, NOW, 1.5))


def deleted(number=1, last="", **fields):
    elections = {NAME: Election(NAME, 7, last, finished=True)} if last else {}
    return member(number, replace(ALL, elections=ALL.elections | elections), terminating_or_finished=True, **fields)


@pytest.mark.parametrize(
    ("members", "before", "expected"),
    [
        ((deleted(), member(2)), HANDING_OVER, [("keep-running-id1", 1)]),
        ((deleted(last="keep-running-id9"), member(2)), HANDING_OVER, [("keep-running-id1", 8)]),
        ((deleted(last="keep-running-id1"), member(2)), HANDING_OVER, []),
        ((deleted(last="keep-running-id1"), member(2)), state(leader=2), [(NO_CANDIDATE, 8)]),
        ((deleted(), silent(2, 1)), state(), [("keep-running-id1", 1)]),
        ((deleted(), silent(2, 1, ready=False)), state(), []),
        ((deleted(), silent(2, 1, terminating_or_finished=True)), state(), []),
        ((deleted(), silent(2, 1)), state(1), []),
        ((deleted(hooks=frozenset({"suitability"})), silent(2, 1)), state(), []),
        ((member(1), deleted(3, last="keep-running-id1")), HANDING_OVER, []),
        ((deleted(), member(2)), state(), []),
        ((deleted(), ended(2, ready=True)), state(), []),
        ((member(1, None, terminating_or_finished=True), member(2)), HANDING_OVER, []),
    ],
    ids=[
        "handover",
        "after another leader",
        "already asked",
        "successor appointed",
        "slow follower",
        "follower not Ready",
        "follower deleted",
        "follower without data",
        "suitability hook",
        "switchover beside a deleted follower",
        "follower answers, but does not take over",
        "follower has ended",
        "leader not probed",
    ],
)
def test_deleted_leader_waits_only_for_a_handover_that_can_happen(members, before, expected):
    assert [(m.rumor.candidate, m.rumor.term) for m in requests(group(*members), before)] == expected
