"""Test the decisions of the state machine about a group, rule by rule. test_faults.py tests it in random histories."""

from dataclasses import replace

import pytest

from testbed.rings.model.client import pod, reported
from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import (
    ALL,
    HELD,
    TERM,
    WITHOUT_1,
    after_waiting,
    ended,
    group,
    leader_of,
    leading,
    member,
    names,
    new,
    on_claim,
    phase,
    sent,
    silent,
    state,
    view,
)
from webhook.rings.core.data_volume import DataVolume
from webhook.rings.gossip.reported import Position, Process
from webhook.rings.leaders.data.in_sync import claims_to_read
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.pace import Pace, pace_after
from webhook.rings.leaders.record import NO_RECORD, Followers, Obstacle, Phase
from webhook.rings.leaders.state import ChangeReason, GroupState
from webhook.rings.leaders.switchover import Refusal
from webhook.rings.observation.census import Census


def test_quiet_group_gets_no_message_and_keeps_its_state() -> None:
    decision = decide(quiet := group(leading(), member(2), member(3, None)), state())
    assert (decision.state, sent(decision), decision.leader) == (replace(state(), reached_at=NOW), [], pod(1).uid)
    assert pace_after(quiet, decision) == Pace(settled=True)


def test_group_of_an_earlier_version_keeps_its_leader_and_gets_a_record_and_a_higher_term() -> None:
    old = view(1, 2, 3, leader=2, term=0)
    decision = decide(group(member(1, old), leading(2, old, ready=False), new(3, old)), GroupState())
    assert (leader_of(decision), names(decision.state.record.in_sync), decision.leader) == (2, [1, 2], pod(2).uid)
    assert {(m.rumor.candidate, m.rumor.term, m.rumor.finished) for m in decision.messages} == {("id2", TERM, True)}


def test_leader_that_an_earlier_version_has_labeled_replaces_the_record() -> None:
    later = view(4, 5, leader=4, term=1)
    decision = decide(group(leading(4, later), member(5, later)), state())
    assert (leader_of(decision), names(decision.state.record.in_sync), decision.notices) == (4, [4, 5], ())


def test_first_election_is_finished_for_the_candidate_of_most_if_the_members_do_not() -> None:
    voting = reported(1, 2, 3, candidate=2)
    decision = decide(group(new(1, reported(1, 2, 3)), new(2, voting), new(3, voting)), GroupState())
    assert (sent(decision), decision.state.record) == ([f"{n} follows 2" for n in (1, 2, 3)], NO_RECORD)
    assert all(message.grace_period for message in decision.messages)


def test_single_pod_is_introduced_to_itself() -> None:
    assert sent(decide(group(new(1, reported(), age=3)), GroupState())) == ["1 JOIN 1"]


# -- rule 1 -----------------------------------------------------------------------------------------------------------
def test_ended_leader_is_replaced_at_once_by_a_member_with_the_data() -> None:
    decision = decide(group(ended(1), new(2), member(3, ready=False)), state(1, 3))
    assert (sent(decision), decision.state.change.reason) == (
        ["2 follows 3", "3 follows 3"],
        ChangeReason.CONTAINER_ENDED,
    )
    assert (decision.leader, decision.may_keep_label) == ("", ""), "it has not confirmed the appointment yet"


def test_restarted_container_does_not_have_the_data_even_before_kubernetes_reports_it() -> None:
    survivor = replace(ALL, members=ALL.members | {"id9": ALL.members["id1"]}, groups={"web.default": {"id3", "id9"}})
    assert leader_of(decide(group(member(1, survivor, member_id="id9"), ended(2), member(3, survivor)), state())) == 3


def test_group_waits_for_the_only_copy_and_says_where_it_is() -> None:
    members = silent(1, 20), member(2, WITHOUT_1, ready=False), new(3, WITHOUT_1)
    decision = after_waiting(*members, before=state(1, behind=[2]))
    assert (phase(decision), sent(decision)) == ((Phase.WAITING, Obstacle.NO_DATA), ["2 is held", "3 is held"])
    [notice] = decision.notices
    assert (notice.kind.code, "pod web-1 on node n1" in notice.note, "--to web-2 --force" in notice.note) == (
        "WaitingForData",
        True,
        True,
    )
    assert not decide(group(*members, after=20), decision.state).notices


@pytest.mark.parametrize(("created", "waits"), [(NOW - 900, True), (NOW - 60, False), (None, False)])
def test_group_waits_for_a_claim_without_a_pod_unless_it_was_deleted(created: float | None, waits: bool) -> None:
    two = view(2, 3, leader=None)
    members = new(2, two, **on_claim(2)), new(3, two, **on_claim(3))
    decision = after_waiting(
        *members, before=state(1, behind=[3], claims=True), claims_created={("shop", "data-1"): created}
    )
    assert (phase(decision)[0], leader_of(decision)) == ((Phase.WAITING, 1) if waits else (Phase.LEADING, 3))


def test_deleted_claim_is_given_up_although_its_pod_on_a_dead_node_keeps_it() -> None:
    members = silent(1, 20, **on_claim(1)), new(2, WITHOUT_1, **on_claim(2)), new(3, WITHOUT_1, **on_claim(3))
    before = state(1, behind=[3], claims=True)
    assert ("shop", "data-1") in claims_to_read(group(*members), before.record)
    assert leader_of(decide(group(*members, claims_created={("shop", "data-1"): None}), before)) == 3


def test_new_pod_on_a_claim_of_the_same_name_has_the_data_only_if_it_is_the_same_claim() -> None:
    members = [new(n, HELD, **on_claim(n)) for n in (1, 2, 3)]
    before = state(1, behind=[2], claims=True)
    assert leader_of(decide(group(*members), before)) == 1
    assert leader_of(decide(group(*members, claims_created={("shop", "data-1"): NOW - 45}), before)) == 2


def test_claim_that_all_pods_share_is_not_the_data_of_one() -> None:
    members = [new(n, HELD, data_volume=DataVolume("data-1")) for n in (2, 3)]
    assert [notice.kind.code for notice in decide(group(*members), state(1, claims=True)).notices] == ["DataLost"]


def test_restarted_group_waits_a_moment_for_the_volume_of_its_last_leader() -> None:
    two = view(2, 3, leader=None)
    members = (
        ended(1, uid="new1", created=NOW - 5, **on_claim(1)),
        new(2, two, **on_claim(2)),
        new(3, two, **on_claim(3)),
    )
    assert phase(decide(group(*members), state(claims=True))) == (Phase.HELD, Obstacle.NO_DATA)
    assert leader_of(decide(group(*members, after=30), state(claims=True))) == 2


@pytest.mark.parametrize(("fields", "record"), [({"stateless": True}, {}), ({}, {"followers": Followers.PASSIVE})])
def test_group_without_data_never_waits_for_it(fields, record) -> None:
    members = silent(1, 20, **fields), new(2, WITHOUT_1, 900, **fields), new(3, WITHOUT_1, 800, **fields)
    decision = decide(group(*members), state(1, **record))
    assert (leader_of(decision), decision.notices) == (2, ())


def test_crashed_leader_is_told_first_and_replaced_by_a_follower_that_is_no_longer_ready() -> None:
    members = leading(crashed_at=NOW - 2, ready=False), member(2, ready=False), member(3, ready=False)
    decision = decide(group(*members), state())
    assert (sent(decision), decision.state.change.reason) == (["1 follows 2"], ChangeReason.SERVICE_CRASHED)
    assert (names(decision.state.record.in_sync), decision.notices) == ([2, 3], ())


def test_crashed_leader_is_not_taken_back_while_slow_members_still_report_it() -> None:
    members = leading(crashed_at=NOW - 2), member(2), member(3)
    later = decide(group(*members, after=14), decide(group(*members), state()).state)
    assert (leader_of(later), names(later.state.record.in_sync), later.notices) == (2, [2, 3], ())


@pytest.mark.parametrize(
    ("process", "others", "keeps_label"),
    [
        (Process(41, NOW - 1, has_ended_before=False), [2], False),
        (Process(None, NOW - 1, has_ended_before=True), [2], True),
        (Process(41, NOW - 1, has_ended_before=False), [], True),
    ],
    ids=["runs again", "down", "alone"],
)
def test_crashed_leader_gets_no_writes_while_another_copy_may_win(process, others, keeps_label) -> None:
    report, position = view(1, *others), Position(7)
    leader = leading(1, report, crashed_at=NOW - 1, process=process, position=position)
    decision = decide(group(leader, *(member(n, report, position=position) for n in others)), state(1, *others))
    assert (phase(decision), bool(decision.may_keep_label)) == ((Phase.HELD, Obstacle.COMPARING), keeps_label)


def test_group_that_is_scaled_to_zero_does_not_wait() -> None:
    decision = after_waiting(*(ended(n, terminating_or_finished=True) for n in (1, 2, 3)), before=state())
    assert (phase(decision)[0], decision.notices) == (Phase.HELD, ())


def test_crashed_leader_with_the_only_volume_leads_again() -> None:
    members = leading(crashed_at=NOW - 2, ready=False, **on_claim(1)), new(2, **on_claim(2)), new(3, **on_claim(3))
    decision = decide(group(*members), state(1, claims=True))
    assert (decision.leader, decision.state.record.leader.crashed_at, decision.notices) == (pod(1).uid, NOW - 2, ())


def test_leader_that_the_members_have_elected_without_the_data_is_not_accepted() -> None:
    wrong = view(2, 3, leader=3, dead=[1], term=11)
    decision = decide(group(silent(1, 20), member(2, wrong), new(3, wrong)), state(1, 2))
    assert (sent(decision), names(decision.state.record.in_sync)) == (["2 is held", "3 is held"], [1])


# -- rule 2 -----------------------------------------------------------------------------------------------------------
def test_suspicion_of_one_member_holds_only_its_election_and_raises_the_term_of_the_others() -> None:
    decision = decide(group(leading(), member(2), member(3, WITHOUT_1)), state())
    assert (sent(decision), decision.leader) == (["1 follows 1", "2 follows 1", "3 is held"], pod(1).uid)
    assert [message.rumor.term for message in decision.messages] == [20, 20, 11]


def test_leader_that_answers_again_leads_again_and_has_kept_its_label() -> None:
    held = decide(group(silent(1, 6, leader_label="true"), member(2, WITHOUT_1), member(3, WITHOUT_1)), state())
    assert (phase(held), sent(held)) == ((Phase.HELD, Obstacle.LEADER_UNREACHABLE), ["2 is held", "3 is held"])
    back = decide(group(leading(1, HELD), member(2, HELD), member(3, HELD), after=2), held.state)
    assert (sent(back), back.state.change) == ([f"{n} follows 1" for n in (1, 2, 3)], None)
    assert held.may_keep_label == back.may_keep_label == pod(1).uid


def test_leader_that_only_the_controller_does_not_reach_stays() -> None:
    decision = decide(group(silent(1, 600, leader_label="true"), member(2), member(3)), state())
    assert (phase(decision)[0], sent(decision), decision.may_keep_label) == (Phase.LEADING, [], pod(1).uid)


def test_term_is_raised_once_when_a_member_becomes_unreachable() -> None:
    before, after = view(1, 2, suspect=[3]), view(1, 2, suspect=[3], term=20)
    first = decide(group(leading(1, before), member(2, before), silent(3, 1)), state())
    assert {message.rumor.term for message in first.messages} == {20}
    assert not decide(group(leading(1, after), member(2, after), silent(3, 1), after=1), first.state).messages


def test_crashed_leader_does_not_succeed_itself_before_its_followers_are_probed() -> None:
    crashed, before = leading(1, ready=False, crashed_at=NOW - 1, **on_claim(1)), state(1, 2, claims=True)
    first = decide(partly := group(crashed, member(2, None, **on_claim(2)), new(3)), before)
    second = decide(group(crashed, member(2, **on_claim(2)), new(3), after=0.25), first.state)
    assert (pace_after(partly, first).settled, leader_of(second)) == (False, 2)


def test_stale_census_gets_a_changed_result_in_the_same_term() -> None:
    [message] = decide(group(leading(), member(2, census=Census.STALE), member(3)), state()).messages
    [first], second = message.preceded_by, message.rumor
    assert (first.term, second.term, first.payload() != second.payload()) == (TERM, TERM, True)


def test_appointment_uses_the_term_of_the_hold() -> None:
    held = decide(group(silent(1, 6), member(2, WITHOUT_1), member(3, WITHOUT_1)), state())
    waiting = view(2, 3, suspect=[1], leader=None, term=20)
    appointed = decide(group(silent(1, 6), member(2, waiting), member(3, waiting), after=8), held.state)
    assert (sent(appointed), {m.rumor.term for m in (*held.messages, *appointed.messages)}) == (
        ["2 follows 2", "3 follows 2"],
        {20},
    )


def test_members_that_choose_their_leader_are_not_held_and_get_more_time() -> None:
    voting, fields = reported(2, 3, candidate=3, term=11), {"controller_picks_leader": False}
    decision = decide(group(ended(1), member(2, voting, **fields), member(3, voting, **fields)), state())
    assert (sent(decision), min(m.grace_period for m in decision.messages) > 10) == (
        ["2 follows 3", "3 follows 3"],
        True,
    )


def test_switchover_is_refused_if_the_members_choose_their_leader() -> None:
    decision = decide(group(leading(switchover="web-2", controller_picks_leader=False), member(2)), state(1, 2))
    assert decision.refusals == {pod(1).uid: Refusal.APPOINTMENT_OFF}


def test_group_that_follows_a_member_outside_the_cluster_is_left_alone() -> None:
    outside = view(2, 3, 9, leader=9)
    assert not decide(group(member(2, outside), member(3, outside)), state()).messages


# -- forced and deleted leaders ---------------------------------------------------------------------------------------


def test_forced_member_leads_without_the_data_and_without_a_majority() -> None:
    target = new(3, view(3, dead=[1, 2], leader=None), 900, switchover="force:web-3")
    decision = decide(group(silent(1, 20), silent(2, 20), target), state(1, 2))
    assert (leader_of(decision), sent(decision)[-2:]) == (3, ["3 DEPARTURE 1", "3 DEPARTURE 2"])
    assert "web-1 on node n1 and pod web-2" in decision.notices[0].note


def test_crashed_leader_can_be_forced_to_lead_while_the_other_copies_are_unreachable() -> None:
    crashed = leading(1, view(1, dead=[2, 3]), crashed_at=NOW - 2, ready=False, switchover="force:web-1")
    decision = decide(group(crashed, silent(2, 20), silent(3, 20)), state())
    assert (names(decision.state.record.in_sync), [notice.kind.code for notice in decision.notices]) == (
        [1],
        ["DataLost"],
    )


@pytest.mark.parametrize(("seconds", "refusals"), [(1, {}), (10, {pod(3).uid: Refusal.NO_SUCH_MEMBER})])
def test_forced_member_must_answer_but_may_miss_a_probe(seconds: float, refusals) -> None:
    decision = decide(group(leading(), member(2), silent(3, seconds, switchover="force:web-3")), state())
    assert (decision.refusals, decision.leader) == (refusals, pod(1).uid)


def test_group_says_that_it_waits_for_a_deleted_leader_that_does_not_end() -> None:
    members = leading(terminating_or_finished=True, deletion_deadline=NOW + 40), new(2), new(3)
    held = decide(group(*members), state(1)).state
    notices = [[n.kind.code for n in decide(group(*members, after=seconds), held).notices] for seconds in (35, 40)]
    assert notices == [[], ["WaitingForData"]]


def test_leader_keeps_its_label_if_the_watch_is_older_than_its_container() -> None:
    decision = decide(group(ended(1), ended(2), ended(3)), state())
    assert decision.may_keep_label == pod(1).uid
