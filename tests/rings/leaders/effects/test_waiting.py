"""Test since when the record says that a group has not served, and what a person is advised to do."""

from types import SimpleNamespace

import pytest

from testbed.rings.model.client import pod
from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import group, leading, member, on_claim, silent, state
from webhook.rings.leaders.effects.waiting import changing_since, describe_wait
from webhook.rings.leaders.record import Followers, Obstacle
from webhook.rings.leaders.timings import PLANNED_CHANGE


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


@pytest.mark.parametrize(
    ("earlier", "is_ready", "since"), [(NOW - 50, False, NOW - 50), (NOW - 50, True, 0), (0, False, 0)]
)
def test_change_lasts_until_a_leader_that_needs_a_follower_has_a_ready_one(earlier, is_ready, since):
    members = leading(service=SimpleNamespace(needs_follower=True)), member(2, ready=is_ready)
    record = state(1, changing_since=earlier).record
    assert changing_since(group(*members), record, record) == since


def test_leader_that_needs_a_follower_does_not_serve_while_none_answers():
    members = leading(service=SimpleNamespace(needs_follower=True)), silent(2, 60, ready=False)
    assert changing_since(group(*members), state(1).record, state(1).record) == NOW


@pytest.mark.parametrize(("deadline", "since"), [(NOW + 20, 0), (NOW - 20, NOW - 45)], ids=["scaled to 0", "dead node"])
def test_group_with_only_a_terminating_pod_waits_if_that_outlasts_its_grace_period(deadline, since):
    last, record = silent(1, 45, terminating_or_finished=True, deletion_deadline=deadline), state(1).record
    assert changing_since(group(last), record, record) == since


@pytest.mark.parametrize("obstacle", [Obstacle.NO_MAJORITY, Obstacle.NO_DATA, Obstacle.LAST_WRITE_UNKNOWN])
@pytest.mark.parametrize(
    ("missing", "seconds", "advises_force"),
    [
        ([pod(3)], 20, False),
        ([pod(1, terminating_or_finished=True), pod(3)], 20, False),
        ([pod(3)], PLANNED_CHANGE, True),
        ([pod(3, node_lost=True)], 20, True),
        ([pod(1), pod(3)], 20, True),
        ([], 20, True),
    ],
    ids=["drained", "terminating", "for too long", "lost node", "leader not deleted", "no pod is missing"],
)
def test_force_is_not_advised_during_a_drain(obstacle, missing, seconds, advises_force):
    record = state(obstacle=obstacle, changing_since=NOW - seconds).record
    wait = describe_wait("web.default", record, [pod(2), *missing], [pod(2)], NOW)
    assert ("--force" in wait.advice) == advises_force


@pytest.mark.parametrize("replacement", [{"terminating_or_finished": True}, {"uid": "new"}], ids=["old pod", "new pod"])
def test_force_is_not_advised_while_the_pod_of_the_leaders_claim_is_replaced(replacement):
    record = state(1, claims=True, obstacle=Obstacle.NO_DATA, changing_since=NOW - 20).record
    pods = [pod(1, **on_claim(1), **replacement), pod(2)]
    assert "--force" not in describe_wait("web.default", record, pods, [p for p in pods if p.live], NOW).advice


@pytest.mark.parametrize(
    ("followers", "fields", "is_named"),
    [
        (Followers.UNKNOWN, {"replicates": True}, True),
        (Followers.REPLICAS, {"replicates": True}, False),
        (Followers.UNKNOWN, {}, False),
        (Followers.UNKNOWN, {"replicates": True, **on_claim(1)}, False),
    ],
    ids=["declared", "they have been Ready", "not declared", "data on a volume"],
)
def test_wait_for_data_names_the_way_out_for_followers_that_were_never_ready(followers, fields, is_named):
    record = state(1, obstacle=Obstacle.NO_DATA, followers=followers).record
    pods = [pod(number, **fields) for number in (1, 2, 3)]
    advice = describe_wait("web.default", record, pods, pods[1:], NOW).advice
    assert ("#declare-passive-followers" in advice) == is_named
