"""Test with which copy a group continues after a loss, and that the loss is reported (rule 5)."""

from dataclasses import replace

import pytest

from testbed.rings.model.client import pod
from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import (
    HELD,
    copy,
    ended,
    group,
    in_sync_after,
    leader_of,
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
from webhook.rings.leaders.data import losses
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.state import GroupState


def test_leader_that_has_followed_an_empty_winner_loses_its_copy_even_if_that_one_is_held_first() -> None:
    held = view(1, 2, 3, leader=None, term=20)
    members = leading(1, view(1, 2, 3, leader=3, term=11)), member(2, held, ready=False), new(3, held)
    assert in_sync_after(0, *members, before=state(1, 2)) == [2]


def test_container_whose_service_has_crashed_stays_the_last_resort_while_the_group_waits_for_an_older_copy() -> None:
    crashed = leading(1, view(1, 3, dead=[2], leader=None), crashed_at=NOW - 2, ready=False)
    empty = new(3, view(1, 3, dead=[2], leader=None))
    waiting = decide(group(crashed, silent(2, 20), empty), state(1, behind=[2])).state
    assert names(waiting.record.in_sync) == [2]
    decision = decide(group(crashed, ended(2), empty), waiting)
    assert (names([decision.state.record.leader]), names(decision.state.record.in_sync)) == ([1], [1])


def test_member_that_has_become_ready_too_late_for_the_record_leads_before_the_group_starts_empty() -> None:
    members = ended(1), member(2, view(2, dead=[3], leader=None)), new(3, view(2, 3, leader=None), age=5)
    decision = decide(group(*members), state(1))
    assert (names(decision.state.record.in_sync), [notice.kind.code for notice in decision.notices]) == (
        [2],
        ["DataLost"],
    )


@pytest.mark.parametrize(
    ("others", "behind", "leader", "outcome"),
    [
        ((member(2, ready=False), member(3, ready=False)), [3, 2], 3, "continues with the data of pod web-3"),
        ((new(2), member(3, ready=False)), [], 3, "continues with the data of pod web-3"),
        ((new(2), new(3)), [], 2, "starts empty"),
    ],
    ids=["a copy is behind", "a member has been Ready without a record", "no member has been Ready"],
)
def test_group_whose_last_copy_is_gone_continues_with_a_warning(others, behind, leader: int, outcome: str) -> None:
    decision = decide(group(ended(1), *others), state(1, behind=behind))
    [notice] = decision.notices
    assert (leader_of(decision), notice.kind.code, outcome in notice.note) == (leader, "DataLost", True)


@pytest.mark.parametrize(
    ("follower", "behind", "code"),
    [
        ({}, [], "DataNotVerified"),
        ({"ready": False, "unready_since": NOW - 15}, [], "DataNotVerified"),
        ({"ready": False, "unready_since": NOW - 25}, [], "DataLost"),
        ({"running_since": NOW - 10, "ready_since": NOW - 5}, [], "DataLost"),
        ({"crashed_at": NOW - 15}, [], "DataLost"),
        ({}, [2], "DataLost"),
    ],
    ids=["Ready", "Ready until then", "not Ready before", "started later", "crashed", "recorded as behind"],
)
def test_follower_that_was_ready_when_its_leader_left_is_no_evidence_of_a_loss(follower, behind, code: str) -> None:
    """A firewall may have kept the controller from recording its copy."""
    remaining = member(2, view(2, leader=None), **follower)
    before = state(1, behind=behind, changing_since=NOW - 20)
    assert decide(group(remaining, pods_confirmed=False), before).notices == ()
    decision = decide(group(remaining), before)
    assert (leader_of(decision), [notice.kind.code for notice in decision.notices]) == (2, [code])


@pytest.mark.parametrize("number", [1, 2], ids=["the leader's next container", "a follower of that one"])
def test_ready_member_is_no_copy_if_the_leader_has_restarted_without_its_data(number: int) -> None:
    held = view(1, 2, leader=None)
    restarted = member(1, held, running_since=NOW - 40, ready=number == 1, unready_since=NOW - 40)
    other = member(2, held) if number == 2 else new(2, held)
    decision = decide(group(restarted, other), state(1, changing_since=NOW - 20))
    assert [notice.kind.code for notice in decision.notices] == ["DataLost"]


@pytest.mark.parametrize(
    ("position", "stateless", "codes"), [(6, False, ["DataLost"]), (7, False, []), (None, False, []), (6, True, [])]
)
def test_successor_below_a_known_position_of_its_leader_is_reported(position, stateless: bool, codes) -> None:
    fields = {"position": position and Position(position), "stateless": stateless}
    members = ended(1, stateless=stateless), member(2, HELD, **fields), member(3, HELD, **fields)
    first = decide(group(*members), state(min_position=7))
    decision = decide(group(*members, after=2), first.state)
    assert [notice.kind.code for notice in (*first.notices, *decision.notices)] == codes
    assert (leader_of(decision), decision.state.record.min_position) == (2, position or 0)


@pytest.mark.parametrize(("synchronous", "remembered"), [(False, 2), (True, 7)])
def test_position_that_starts_again_with_an_asynchronous_leader_is_no_loss(synchronous: bool, remembered: int) -> None:
    starting = leading(position=Position(2, synchronous), ready=False)  # test_rollbacks.py has a leader that serves.
    members = starting, member(2, position=Position(1, synchronous)), member(3)
    assert decide(group(*members), state(min_position=7)).state.record.min_position == remembered


def test_container_whose_service_has_crashed_is_preferred_to_an_empty_one() -> None:
    members = ended(1), member(2, ready=False, crashed_at=NOW - 3), new(3)
    decision = decide(group(*members), state(1, 2))
    assert (leader_of(decision), names(decision.state.record.in_sync)) == (2, [2])
    assert [notice.kind.code for notice in decision.notices] == ["DataLost"]


def test_empty_leader_that_the_members_elect_before_an_appointment_arrives_is_reported() -> None:
    appointed = decide(group(ended(1), member(2), member(3)), state())
    elected = view(2, 3, 4, leader=4)
    decision = decide(group(member(2, elected), member(3, elected), new(4, elected), after=1), appointed.state)
    assert [notice.kind.code for notice in decision.notices] == ["DataLost"]


def test_crash_that_was_noticed_too_late_is_reported() -> None:
    decision = decide(group(leading(crashed_at=NOW - 90), member(2), member(3)), state())
    assert (decision.leader, [notice.kind.code for notice in decision.notices]) == (pod(1).uid, ["DataLost"])


@pytest.mark.parametrize(("term", "notices"), [(11, ["DataLost"]), (20, [])], ids=["elected", "named in a handover"])
def test_last_copy_is_lost_if_it_follows_an_unknown_container_that_the_members_have_elected(term, notices) -> None:
    restarted = replace(silent(4, 30), member_id="before the restart")
    decision = decide(group(leading(1, view(1, 4, leader=4, term=term)), restarted), state(1))
    assert [notice.kind.code for notice in decision.notices] == notices


# -- Crashes ----------------------------------------------------------------------------------------------------------
CRASHED = {"crashed_at": NOW - 3, "ready": False}


@pytest.mark.parametrize(
    ("fields", "claims"), [(on_claim(1), True), ({"stateless": True}, False)], ids=["on a volume", "stateless"]
)
def test_crash_that_was_noticed_too_late_is_no_loss_if_it_has_erased_nothing(fields, claims: bool) -> None:
    leader = leading(crashed_at=NOW - 90, **fields)
    record = losses.after_unnoticed_crash(group(leader), state(claims=claims).record, leader)
    assert (names(record.in_sync), record.data_lost_at) == ([1, 2, 3], 0)


# -- Copies that a wrong leader may have overwritten ------------------------------------------------------------------
FOR_4 = view(1, 2, 3, 4, leader=4, term=11)


def test_overwritten_follower_is_no_loss_while_other_copies_are_in_sync() -> None:
    record = losses.without_overwritten(group(leading(), member(2, FOR_4), new(4, FOR_4)), state(1, 2).record, None)
    assert (names(record.in_sync), record.data_lost_at) == ([1], 0)


@pytest.mark.parametrize(("claims", "order"), [(True, ["web-2", "web-3"]), (False, ["web-3", "web-2"])])
def test_copy_that_may_be_overwritten_precedes_an_older_one_only_if_it_is_on_a_claim(claims: bool, order) -> None:
    before = replace(state(1, 2, claims=claims).record, behind=(copy(3, NOW - 600, claim=claims),))
    members = leading(), member(2, FOR_4, **(on_claim(2) if claims else {})), new(4, FOR_4)
    assert [each.pod for each in losses.without_overwritten(group(*members), before, None).behind] == order


def test_former_leader_keeps_its_copy_while_its_report_is_older_than_the_appointment() -> None:
    former = member(1, position=Position(6, synchronous=True))
    successor = member(2, view(1, 2, 3, leader=2, term=20), position=Position(7, synchronous=True))
    record = state(leader=2, synchronous=True, term=20).record
    assert losses.without_overwritten(group(former, successor, member(3)), record, former) == record


@pytest.mark.parametrize(
    ("term", "others"),
    [(21, []), (11, [new(4, HELD)]), (30, [new(4, HELD)])],
    ids=["a leader outside the cluster", "a result from before the appointment", "a named member that does not lead"],
)
def test_follower_keeps_its_copy_unless_the_members_have_elected_another_pod_since(term: int, others) -> None:
    follower, record = member(2, view(1, 2, 4, leader=4, term=term)), state(1, 2, term=20).record
    assert losses.without_overwritten(group(leading(1, HELD), follower, *others), record, None) == record


# -- The next best copies ---------------------------------------------------------------------------------------------
def next_best(*members: Member, before: GroupState) -> tuple[list[int], list[int]]:
    """Return the copies that are in sync, and those that are behind."""
    record = losses.with_next_best_copies(group(*members), before.record)
    return names(record.in_sync), names(record.behind)


def test_stateless_group_loses_nothing_with_its_last_recorded_member() -> None:
    assert not losses.with_next_best_copies(group(new(2, HELD, stateless=True)), state(1).record).data_lost_at


def test_group_does_not_decide_to_start_empty_while_no_member_answers() -> None:
    assert next_best(ended(1), silent(2, 5), before=state(1)) == ([1], [])


def test_copy_that_is_gone_does_not_hide_an_older_one_that_is_intact() -> None:
    assert next_best(member(3, HELD), new(4, HELD), before=state(1, behind=[2, 3])) == ([3], [2])


@pytest.mark.parametrize("before", [state(1, 2), state(1, behind=[2])], ids=["in sync", "behind"])
def test_crashed_copy_precedes_a_member_that_is_not_known_to_have_had_the_data(before: GroupState) -> None:
    assert next_best(member(2, HELD, **CRASHED), member(3, HELD), before=before) == ([2], [])


def test_group_does_not_wait_for_a_copy_that_ends_with_its_deleted_pod() -> None:
    deleted = member(1, HELD, terminating_or_finished=True, **CRASHED)
    assert next_best(deleted, member(2, HELD), before=state(1)) == ([2], [])


def test_older_claim_without_a_pod_is_no_longer_behind_once_the_group_waits_for_it() -> None:
    before = GroupState(record=replace(state(1).record, behind=(copy(2, claim=True),)))
    assert next_best(new(3, HELD), before=before) == ([2], [])


def test_ready_member_does_not_hide_a_loss_while_the_pod_of_its_leader_may_have_led_again_without_data() -> None:
    record = losses.with_next_best_copies(group(ended(1), member(2, HELD)), state(1, changing_since=NOW - 20).record)
    assert (record.data_lost_at, record.unverified_at) == (NOW, 0)
