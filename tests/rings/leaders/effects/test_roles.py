"""Test that a service which a restarted Supervisor has left in the wrong role is noticed and repaired."""

from dataclasses import replace

import pytest

from testbed.rings.model.client import pod
from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import copy, ended, group, leading, member, names, new, sent, silent, state, view
from webhook.rings.gossip.reported import Process
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.record import Obstacle
from webhook.rings.leaders.state import ChangeReason
from webhook.rings.leaders.timings import READINESS
from webhook.rings.observation.crash_loops import CrashLoop
from webhook.rings.observation.roles import Adoption, RoleCheck

UP, LOADED, ADOPTED = Process(30, 5, False), Process(None, 100, False), Process(30, 101, False)
WRONG, HELD = Adoption(follows="id9", skipped="id1"), view(1, 2, 3, leader=None, term=20)


def restarted(*, changed_at: float = 10, seen: Process = LOADED) -> RoleCheck:
    """Return the check of a service that has followed a and then b, and whose Supervisor has ended at the time 99."""
    check = RoleCheck()
    check.record_process(UP, 0, has_served=False)
    check.record_census("a", 10, 6)
    check.record_census("b", 10, changed_at)
    assert check.record_process(seen, 99, has_served=False)
    return check


@pytest.mark.parametrize("seen", [LOADED, ADOPTED])
@pytest.mark.parametrize(
    ("changed_at", "results", "is_wrong"),
    [(10, "b", False), (10, "c", True), (10, "cc", True), (10, "cb", False), (10, "cdc", False), (98, "b", True)],
)
def test_role_is_wrong_until_a_hook_has_run_for_the_current_leader(seen, changed_at, results, is_wrong) -> None:
    check = restarted(changed_at=changed_at, seen=seen)
    for leader in results:
        check.record_census(leader, 10, 110)
    assert (check.adoption is not None) is is_wrong


def test_restart_is_noticed_even_if_the_process_was_never_seen() -> None:
    check = RoleCheck()
    check.record_process(Process(None, 3, False), 0, has_served=False)
    check.record_census("a", 10, 6)
    assert (check.record_process(LOADED, 99, has_served=False), check.adoption) == (
        True,
        Adoption(follows="a"),
    )


def test_role_is_unknown_after_a_restart_if_neither_the_process_nor_the_census_was_seen() -> None:
    check = RoleCheck()
    check.record_process(Process(None, 3, False), 0, has_served=False)
    assert (check.record_process(LOADED, 99, has_served=False), check.adoption) == (True, Adoption())


def following_a() -> RoleCheck:
    """Return the check of a service that has followed a in the term 10 since the time 6."""
    check = RoleCheck()
    check.record_process(UP, 0, has_served=False)
    check.record_census("b", 1, 1)
    check.record_census("a", 10, 6)
    return check


@pytest.mark.parametrize(
    ("steps", "is_wrong"),
    [
        ("gap restart", True),
        ("restart gap", False),
        ("restart restart", False),
        ("restart gap restart", True),
    ],
)
def test_role_is_unknown_if_another_controller_may_have_changed_it_before_a_restart(steps: str, is_wrong: bool) -> None:
    check = following_a()
    for time, step in enumerate(steps.split(), 98):
        if step == "gap":
            check.record_gap(time)
        else:
            assert check.record_process(Process(None, time, False), time, has_served=False)
    check.record_census("a", 20, 110)
    assert (check.adoption is not None) is is_wrong


@pytest.mark.parametrize(
    ("cut_at", "sent_result", "term", "is_wrong"),
    [(50, "", 10, False), (50, "", 11, True), (7, "", 10, True), (50, "b", 10, True)],
    ids=["same term", "another election", "before its hook had run", "another result in that term"],
)
def test_role_survives_a_restart_behind_a_cut_only_without_another_result(cut_at, sent_result, term, is_wrong) -> None:
    check = following_a()
    check.lose_contact(cut_at)
    check.record_process(ADOPTED, cut_at, has_served=False)
    if sent_result:
        check.record_result(sent_result)
    check.record_census("a", term, 110)
    assert (check.adoption is not None) is is_wrong


def test_service_that_its_supervisor_has_restarted_has_the_right_role() -> None:
    check = restarted()
    check.record_census("c", 10, 110)
    assert (check.record_process(Process(31, 120, True), 119, has_served=False), check.adoption) == (
        False,
        None,
    )


def test_follower_loses_its_copy_and_hears_of_another_leader_only_while_all_others_are_held() -> None:
    first = decide(group(leading(), member(2), member(3, adoption=WRONG)), state())
    record = first.state.record
    assert (sent(first), first.may_keep_label) == (["1 is held", "2 is held"], pod(1).uid)
    assert (record.obstacle, names(record.in_sync), record.wrong_roles) == (Obstacle.WRONG_ROLE, [1, 2], (pod(3).uid,))
    second = decide(group(leading(1, HELD), member(2, HELD), member(3, adoption=WRONG), after=1), first.state)
    assert (sent(second), second.messages[0].rumor.term) == (["3 follows 2"], 10)
    third = decide(group(leading(1, HELD), member(2, HELD), member(3, view(1, 2, 3, leader=2)), after=2), second.state)
    assert (sent(third), {m.rumor.term for m in third.messages}) == ([f"{n} follows 1" for n in (1, 2, 3)], {20})


def test_repair_that_does_not_succeed_ends_the_hold_and_is_tried_again() -> None:
    members, before, obstacles = (leading(), member(2), member(3, adoption=WRONG)), state(), []
    for seconds in (0, 7, 9, 29, 31):
        before = decide(group(*members, after=seconds), before).state
        obstacles.append(bool(before.record.obstacle))
    assert obstacles == [True, True, False, False, True]


def test_label_that_a_failed_handover_has_removed_returns_even_if_a_repair_fails() -> None:
    members = member(1), member(2), member(3, adoption=WRONG)
    repairing = decide(group(*members), state())
    assert (repairing.state.record.obstacle, repairing.leader) == (Obstacle.WRONG_ROLE, "")
    assert decide(group(*members, after=8), repairing.state).leader == pod(1).uid


def test_leader_hands_over_but_never_follows_if_it_has_the_only_copy() -> None:
    leader = member(1, adoption=WRONG, ready=False)
    handover = decide(group(leader, member(2, ready=False), new(3)), state(1, 2)).state.handover
    assert (handover.successor_uid, handover.reason) == (pod(2).uid, ChangeReason.WRONG_ROLE)
    alone = decide(group(leader, new(2), new(3)), state(1))
    assert (sent(alone), alone.leader, alone.state.record.wrong_roles) == ([], "", (pod(1).uid,))


def test_leader_that_cannot_serve_tries_another_handover_at_once() -> None:
    members = member(1, adoption=WRONG, ready=False), member(2, ready=False)
    assert decide(group(*members), replace(state(1, 2), handover_failed_at=NOW - 1)).state.handover


def test_leader_that_cannot_serve_hands_over_even_to_a_follower_that_has_kept_crashing() -> None:
    members = member(1, adoption=WRONG, ready=False), member(2, ready=False, crash_loop=CrashLoop("run", 5))
    assert decide(group(*members), state(1, 2)).state.handover


def test_leader_whose_supervisor_has_restarted_gets_its_own_result_before_it_hands_over() -> None:
    members = leading(1, HELD, adoption=Adoption()), member(2, HELD, switchover="force:web-2"), member(3, HELD)
    decision = decide(group(*members), state())
    assert (decision.state.handover, decision.may_keep_label, sent(decision)[0]) == (None, pod(1).uid, "1 follows 1")


def test_handover_to_a_member_that_would_miss_its_appointment_waits_for_the_repair() -> None:
    def decision(before, adoption):
        return decide(group(leading(), member(2, switchover="force:web-2", adoption=adoption), member(3)), before)

    begun = decision(state(), None).state
    assert begun.handover
    assert [decision(before, Adoption(follows="id9")).state.handover for before in (state(), begun)] == [None, None]


def test_appointment_is_in_a_higher_term_than_the_result_that_a_restarting_supervisor_will_spread() -> None:
    restarting = replace(silent(3, 0, node="other"), is_down=True)
    others = (member(number, view(1, 2, 3, 4)) for number in (2, 4))
    decision = decide(group(ended(1), *others, restarting, ended={"id1"}), state())
    assert {(message.rumor.candidate, message.rumor.term) for message in decision.messages} == {("id2", 20)}


def test_ready_leader_in_an_unconfirmed_role_hands_over_only_to_a_member_that_has_copied_it() -> None:
    members, just_appointed = (leading(adoption=WRONG), member(2)), replace(state(1, 2).record, leader=copy(1, NOW))
    before = replace(state(), record=just_appointed)
    handovers = [decide(group(*members, after=seconds), before).state.handover for seconds in (1, READINESS)]
    assert [handover and handover.successor_uid for handover in handovers] == [None, pod(2).uid]


def test_role_that_an_appointment_leaves_wrong_is_stored_with_the_appointment() -> None:
    restarted = member(2, HELD, adoption=Adoption(follows="id1"))
    decision = decide(group(ended(1), restarted, member(3, HELD)), state())
    assert decision.state.record.wrong_roles == (pod(2).uid,)


def test_role_is_unknown_after_a_result_whose_effect_was_never_seen() -> None:
    check = RoleCheck()
    check.record_process(UP, 0, has_served=False)
    check.record_census("a", 10, 6)
    check.record_result("b")
    check.record_process(LOADED, 99, has_served=False)
    assert check.adoption == Adoption(follows="")
