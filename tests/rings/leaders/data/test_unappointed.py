"""Members that have copied a leader which the controller has not appointed cause the Warning DataLost.

If there is no evidence either way, the Warning is DataNotVerified.
"""

from dataclasses import replace

import pytest

from testbed.rings.model.client import pod
from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import ALL, HELD, copy, group, leader_of, member, on_claim, silent, state, view
from webhook.rings.leaders.data.losses import after_restart_of_leader
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.record import Followers

RESTARTED = {"running_since": NOW - 40}
FOR_2 = view(1, 2, 3, leader=2, term=11)


def warns(*members, before, leader, code="DataLost"):
    decision = decide(group(*members), before)
    assert leader_of(decision) == leader
    assert decide(group(*members, after=1), decision.state).notices == ()
    assert {notice.kind.code for notice in decision.notices} <= {code}
    assert all(("restore" in notice.note) == (code == "DataLost") for notice in decision.notices)
    return bool(decision.notices)


def on_claims(report, *fields):
    return [member(number, report, **on_claim(number), **own) for number, own in enumerate(fields, 1)]


@pytest.mark.parametrize("label", ["", "true"])
def test_leader_that_has_resumed_its_role_is_reported(label):
    members = on_claims(ALL, RESTARTED | {"leader_label": label}, {}, {})
    assert warns(*members, before=state(claims=True), leader=1)


def test_leader_that_has_resumed_its_role_without_a_volume_is_reported():
    assert warns(member(1, leader_label="true", **RESTARTED), member(2), member(3), before=state(), leader=1)


def test_resumed_leader_is_reported_although_its_followers_were_held():
    """Their services keep copying from its address."""
    assert warns(*on_claims(HELD, RESTARTED, {}, {}), before=state(claims=True), leader=2)


@pytest.mark.parametrize("ready", [False, True])
def test_leader_that_is_back_as_a_new_member_is_reported_only_if_its_service_has_started(ready):
    members = on_claims(HELD, RESTARTED | {"member_id": "id9", "ready": ready}, {}, {})
    assert warns(*members, before=state(claims=True), leader=2, code="DataNotVerified") is ready


@pytest.mark.parametrize(
    ("winner", "others", "record", "expected"),
    [
        (RESTARTED, {}, {}, True),
        ({}, {}, {}, False),
        (RESTARTED, RESTARTED, {}, False),
        (RESTARTED, {"crashed_at": NOW - 40}, {}, False),
        (RESTARTED, {}, {"synchronous": True}, False),
        (RESTARTED | {"hooks": frozenset({"suitability"})}, {}, {}, False),
    ],
)
def test_elected_member_is_reported_if_another_had_more_than_its_saved_data(winner, others, record, expected):
    members = on_claims(FOR_2, others, winner, others)[1:]
    assert warns(*members, before=state(claims=True, **record), leader=2) is expected


@pytest.mark.parametrize(("stateless", "expected"), [(False, True), (True, False)])
def test_member_without_a_copy_is_reported_in_a_group_that_always_elects_by_itself(stateless, expected):
    members = [member(number, FOR_2, controller_picks_leader=False, stateless=stateless) for number in (2, 3)]
    assert warns(*members, before=state(1, 3, behind=[2]), leader=2) is expected


def test_leader_that_an_earlier_version_has_labeled_is_not_reported():
    members = member(2, FOR_2, leader_label="true"), member(3, FOR_2)
    assert not warns(*members, before=state(1, 3), leader=2)


def test_restarted_leader_is_reported_although_its_supervisor_does_not_answer():
    """It may have led for a moment, before the members elected another one."""
    restarted = Member(pod(1, ready_since=NOW - 30, **RESTARTED), unreachable_since=NOW - 1)
    assert warns(restarted, member(2, FOR_2), member(3, FOR_2), before=state(), leader=2, code="DataNotVerified")


def test_restarted_leader_that_follows_its_successor_is_no_evidence_of_a_loss():
    members = member(1, FOR_2, member_id="id9", **RESTARTED), member(2, FOR_2), member(3, FOR_2)
    assert warns(*members, before=state(), leader=2, code="DataNotVerified")


RESUMED = RESTARTED | {"ready_since": NOW - 30}


@pytest.mark.parametrize(
    ("former", "report", "expected"),
    [
        (RESUMED, HELD, True),
        (RESTARTED | {"ready": False}, HELD, True),
        (RESTARTED | {"ready": False, "unready_since": NOW - 40}, HELD, False),
        (RESUMED | {"member_id": "id9"}, HELD, False),
        ({"ready_since": NOW - 30}, HELD, False),
        (RESUMED, view(1, 2, 3, leader=2, term=20), False),
    ],
    ids=["Ready", "no longer Ready", "never Ready", "a new member", "no restart", "the appointment has arrived"],
)
def test_leader_that_has_resumed_before_its_successor_heard_of_the_appointment_is_reported(former, report, expected):
    appointed = state(epoch=1, term=20)
    before = replace(appointed, record=replace(appointed.record, leader=copy(2, NOW - 45)))
    assert warns(member(1, report, **former), member(2, report), member(3, report), before=before, leader=2) is expected


def after_restart(former, **fields):
    """Return whether a loss is noted, and whether the data is unverified. Keywords are fields of the record."""
    observed = group(former, *(member(n, HELD, **on_claim(n)) for n in (2, 3)))
    record = after_restart_of_leader(observed, state(claims=True, **fields).record)
    return bool(record.data_lost_at), bool(record.unverified_at)


def test_restarted_leader_that_has_elected_itself_as_a_new_member_is_reported_before_it_is_ready():
    former = member(1, view(9, leader=9), member_id="id9", ready=False, **RESTARTED, **on_claim(1))
    assert after_restart(former) == (True, False)


@pytest.mark.parametrize(
    "former",
    [member(1, HELD, member_id="id9", **on_claim(1)), silent(1, 45, ready=False, **RESTARTED, **on_claim(1))],
    ids=["its Ready status", "its last known id"],
)
def test_what_remains_of_the_previous_container_is_no_evidence_that_a_leader_has_led_again(former):
    assert after_restart(former) == (False, False)


def test_restarted_synchronous_leader_is_not_reported_because_its_volume_has_every_write():
    former = member(1, HELD, member_id="id9", **RESTARTED, **on_claim(1))
    assert after_restart(former, synchronous=True) == (False, False)


def test_resumed_leader_of_standbys_is_not_reported_because_they_have_no_data_to_lose():
    assert after_restart(member(1, **RESTARTED, **on_claim(1)), followers=Followers.PASSIVE) == (False, False)
