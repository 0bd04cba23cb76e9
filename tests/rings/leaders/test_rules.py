"""Test why each condition of the six rules is needed. `make test-mutations` checks that none lacks a test."""

import math
from dataclasses import replace
from typing import Any

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import ALL, FENCING, HELD, WITHOUT_1, ended, group, member, new, silent, state, view
from webhook.rings.gossip.reported import Position
from webhook.rings.gossip.reported_services import LoadedService
from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Phase, Record
from webhook.rings.leaders.state import ChangeReason, Handover
from webhook.rings.leaders.switchover import forced
from webhook.rings.observation.census import Census
from webhook.rings.observation.container_state import Stall
from webhook.rings.observation.roles import Adoption

RECORD = state().record
FAR, DELETED = {"node": "far"}, {"terminating_or_finished": True}
LOST, HANG = timings.NODE_LOST, 340
STEP_DOWN = timings.step_down_seconds(3, 3)
FOLLOWERS = member(2, WITHOUT_1), member(3, WITHOUT_1)
DETACHED = [member(n, WITHOUT_1, position=Position(7, synchronous=True, fencing=True, detached=True)) for n in (2, 3)]


# -- Rule 1: only a member that has the data leads --------------------------------------------------------------------
def test_only_a_member_in_sync_has_the_data() -> None:
    members = member(2), new(3)
    assert [rules.has_the_data(group(*members), RECORD, m) for m in members] == [True, False]


def test_any_member_may_lead_a_group_that_has_no_data_yet() -> None:
    assert rules.has_the_data(group(empty := new(3)), Record(), empty)


# -- Rule 2: the members never finish an election ---------------------------------------------------------------------
def test_election_is_held_while_there_is_no_leader_to_follow() -> None:
    assert rules.needs_hold(member(2), None)


def test_election_is_held_only_for_a_member_that_does_not_see_the_leader() -> None:
    assert [rules.needs_hold(member(2, report), member(1)) for report in (WITHOUT_1, ALL)] == [True, False]


# -- Rule 3: no majority can run elsewhere ----------------------------------------------------------------------------
ALONE = member(2, view(2))
THREE = [member(n, view(2, 3, 4, suspect=[1])) for n in (2, 3, 4)]


def has_majority(successor: Member, *others: Member, **fields: Any) -> bool:
    """Return whether the first member may succeed member 1. Keywords are fields of the record."""
    return rules.has_majority(group(successor, *others), replace(RECORD, **fields), successor)


def test_two_members_that_see_each_other_outnumber_a_silent_leader() -> None:
    assert has_majority(*FOLLOWERS, silent(1, 5, **FAR))


def test_person_can_overrule_a_missing_majority() -> None:
    others = silent(1, 5, **FAR), silent(3, 5, **FAR)
    assert has_majority(member(2, view(2), switchover="force:web-2"), *others)
    assert not has_majority(ALONE, *others)


def test_members_that_have_ended_cannot_form_a_majority_elsewhere() -> None:
    assert has_majority(ALONE, ended(1), ended(3))


def test_ended_container_on_an_unreachable_node_counts_because_it_may_have_restarted() -> None:
    assert not has_majority(ALONE, ended(1, **FAR), silent(3, LOST, **FAR))


def test_ended_container_of_a_deleted_pod_does_not_count_because_no_kubelet_restarts_it() -> None:
    assert has_majority(ALONE, ended(1, **FAR, **DELETED), silent(3, LOST, **FAR))


def test_pods_deleted_on_a_lost_node_do_not_block_the_group_for_good() -> None:
    assert has_majority(ALONE, silent(1, LOST, **FAR, **DELETED), silent(3, LOST, **FAR, **DELETED))


def test_silent_member_does_not_support_a_successor_that_has_not_missed_it_yet() -> None:
    assert not has_majority(member(2, view(2, 3)), ended(1), silent(3, 1, **FAR))


def test_member_that_answers_only_the_controller_does_not_support_a_successor() -> None:
    assert not has_majority(ALONE, ended(1), member(3, view(3)))


def test_one_of_two_leads_only_when_the_other_has_been_given_up() -> None:
    assert [has_majority(ALONE, silent(1, seconds, **FAR), voters=2) for seconds in (LOST - 1, LOST)] == [False, True]


def test_minority_does_not_lead_although_all_others_have_been_given_up() -> None:
    assert not has_majority(ALONE, ended(1), silent(3, LOST, **FAR), silent(4, LOST, **FAR))


def test_tie_does_not_wait_for_an_ended_container_which_can_never_be_given_up() -> None:
    assert has_majority(*FOLLOWERS, ended(1, **FAR), silent(4, LOST, **FAR))


def starting(**fields: Any) -> Member:
    return new(3, view(3), age=5, **fields)


def test_new_member_that_has_not_joined_yet_does_not_delay_a_failover() -> None:
    assert has_majority(ALONE, ended(1), starting())


def test_new_container_that_has_never_answered_does_not_delay_a_failover() -> None:
    assert has_majority(ALONE, ended(1), Member(starting().pod, unreachable_since=NOW))


def test_member_that_is_no_longer_new_may_have_joined_others_without_being_ready() -> None:
    assert not has_majority(ALONE, ended(1), new(3, view(3), age=timings.POD_START))


def test_new_member_that_has_been_ready_has_joined_others() -> None:
    assert not has_majority(ALONE, ended(1), starting(ready=True))


def test_new_member_that_has_stopped_answering_may_have_joined_others_behind_a_cut() -> None:
    assert not has_majority(ALONE, ended(1), Member(starting(**FAR).pod, member_id="id3", unreachable_since=NOW))


def test_new_member_that_leads_has_joined() -> None:
    assert not has_majority(ALONE, ended(1), starting(), leader=starting().copy(NOW))


def test_silent_leader_that_keeps_most_of_its_voters_blocks_a_majority_of_newer_members() -> None:
    cut_off = silent(1, 5, **FAR), silent(5, 5, **FAR)
    assert [has_majority(*THREE, *cut_off, voters=voters) for voters in (3, 5)] == [False, True]


def test_silent_leader_needs_no_votes_of_followers_that_were_replaced_since() -> None:
    replaced = (new(number, view(2, 3), age=20) for number in (2, 3))
    assert not has_majority(*replaced, silent(1, 25, **FAR))


def test_copies_in_sync_stand_in_for_an_unknown_number_of_voters() -> None:
    assert has_majority(*FOLLOWERS, silent(1, 5, **FAR), voters=0)


def test_leader_that_answers_blocks_no_majority_because_it_can_be_told_to_step_down() -> None:
    assert has_majority(*FOLLOWERS, member(1, view(1)), voters=1)


def test_leader_that_its_followers_have_fenced_blocks_no_majority() -> None:
    assert has_majority(*DETACHED, silent(1, 5, **FAR), voters=1, synchronous=True, in_sync=FENCING.record.in_sync)


def test_pod_deleted_on_the_lost_node_of_the_leader_still_counts_for_its_quorum() -> None:
    assert not has_majority(*FOLLOWERS, silent(1, LOST, **FAR), silent(4, LOST, **FAR, **DELETED))


def test_pod_deleted_on_another_lost_node_does_not_count_for_the_quorum_of_the_leader() -> None:
    assert has_majority(*FOLLOWERS, silent(1, LOST, **FAR), silent(4, LOST, node="other", **DELETED))


def test_pod_that_has_ended_on_the_node_of_the_leader_does_not_count_for_its_quorum() -> None:
    assert has_majority(*FOLLOWERS, silent(1, LOST, **FAR), ended(4, **FAR, **DELETED))


def test_member_that_still_reaches_a_silent_leader_keeps_up_its_quorum() -> None:
    assert not has_majority(member(2, WITHOUT_1), member(3, ALL), silent(1, 5, **FAR))


def test_leader_that_was_told_to_hand_over_keeps_no_quorum_through_members_that_reach_it() -> None:
    assert has_majority(member(2), member(3), silent(1, 5, **FAR), phase=Phase.HANDING_OVER)


def test_departure_that_lowers_the_quorum_waits_until_the_next_controller_can_know_that() -> None:
    groups = (group(member(1), stored_voters=4, record_stored=is_stored) for is_stored in (False, True))
    assert [rules.dead_members_may_depart(observed, RECORD) for observed in groups] == [False, True]


def test_departure_needs_no_api_server_if_the_stored_quorum_is_low_enough() -> None:
    assert rules.dead_members_may_depart(group(member(1), stored_voters=3, record_stored=False), RECORD)


# -- Rule 3: the last leader has stepped down -------------------------------------------------------------------------
def seconds_left(leader: Member, followers: Any = FOLLOWERS, **fields: Any) -> Any:
    """Return the time that a leader still gets to step down. Keywords are fields of the state."""
    seconds = rules.time_to_step_down(group(leader, *followers), replace(state(), **fields), leader)
    return pytest.approx(seconds, abs=0.001)


def test_leader_that_answers_needs_no_time_to_step_down() -> None:
    assert seconds_left(member(1)) == 0


def test_time_to_step_down_counts_from_the_last_answer() -> None:
    assert seconds_left(silent(1, 9), suspected_since=NOW) == STEP_DOWN - 9


def test_fenced_leader_needs_no_time_to_step_down() -> None:
    assert seconds_left(silent(1, 1), DETACHED, record=FENCING.record) == 0


FENCES_ITSELF = silent(1, 1, fenced_after=5, **FAR)
RECONFIGURES = LoadedService("web.default", has_reconfigure_hook=True)


@pytest.mark.parametrize(
    ("leader", "followers", "seconds"),
    [
        (FENCES_ITSELF, FOLLOWERS, 4),
        (silent(1, 1, fenced_after=99), FOLLOWERS, STEP_DOWN - 1),
        (FENCES_ITSELF, (FOLLOWERS[0], member(3)), STEP_DOWN - 1),
        (FENCES_ITSELF, (FOLLOWERS[0], member(3, None)), STEP_DOWN - 1),
        (FENCES_ITSELF, (*FOLLOWERS, ended(4, node="other")), 4),
        (FENCES_ITSELF, (FOLLOWERS[0], new(3, WITHOUT_1, age=0)), STEP_DOWN - 1),
        (FENCES_ITSELF, (FOLLOWERS[0], replace(FOLLOWERS[1], returned_at=NOW)), 5),
        (FENCES_ITSELF, (FOLLOWERS[0], member(3, WITHOUT_1, service=RECONFIGURES)), pytest.approx(7.1)),
        (replace(FENCES_ITSELF, min_fenced_after=9), FOLLOWERS, 8),
        (FENCES_ITSELF, (FOLLOWERS[0], replace(FOLLOWERS[1], min_fenced_after=math.inf)), STEP_DOWN - 1),
    ],
    ids=[
        "alone",
        "slower than its Supervisor",
        "a follower reaches it",
        "a follower has not reported",
        "a container has ended elsewhere",
        "a follower was deleted by force",
        "a follower has just left its side",
        "a follower takes over without a restart",
        "its settings allow more",
        "the settings turn it off",
    ],
)
def test_leader_that_fences_itself_gets_less_time_only_if_it_is_alone(leader, followers, seconds) -> None:
    assert seconds_left(leader, followers, suspected_since=NOW) == seconds


@pytest.mark.parametrize("follower", [silent(4, 1), ended(4, **FAR)], ids=["silent", "may have restarted"])
def test_leader_gets_its_time_to_step_down_while_a_follower_may_be_on_its_side(follower) -> None:
    members = FENCES_ITSELF, *FOLLOWERS, follower
    assert seconds_left(members[0], members[1:], suspected_since=NOW) == group(*members).step_down_seconds - 1


def hung(seconds: float = 20, stall: Stall = Stall.ACCEPTS, **fields: Any) -> Member:
    return replace(silent(1, seconds, hang_seconds=HANG, **fields), stall=stall)


def test_service_without_a_supervisor_cannot_step_down_and_is_awaited_until_its_liveness_probe_ends_it() -> None:
    assert seconds_left(replace(silent(1, 20, hang_seconds=HANG), is_down=True)) == HANG - 20


def test_leader_that_hangs_is_awaited_for_as_long_as_its_container_is_seen_to_run() -> None:
    assert seconds_left(hung(2 * HANG)) == math.inf


@pytest.mark.parametrize(
    ("fields", "seconds"),
    [({}, HANG - 20), (DELETED, HANG - 20), ({"node_lost": True}, HANG - 20), (DELETED | {"node_lost": True}, 0)],
    ids=["unreachable", "deleted", "lost node", "deleted on a lost node"],
)
def test_leader_that_hung_and_is_unreachable_is_awaited_until_it_has_ended_or_is_given_up(fields, seconds) -> None:
    assert seconds_left(hung(stall=Stall.HAS_ACCEPTED, **fields)) == seconds


@pytest.mark.parametrize(("hung_for", "seconds"), [(200, HANG - 200), (2 * HANG, STEP_DOWN - 5)])
def test_loss_of_the_node_does_not_restart_the_wait_for_a_leader_that_hangs(hung_for, seconds) -> None:
    leader = replace(hung(5, Stall.HAS_ACCEPTED), stalled_since=NOW - hung_for)
    assert seconds_left(leader) == pytest.approx(seconds)


DATABASE = {"ignores_elections": True}
SILENT_SERVICE = replace(hung(), is_service_silent=True)


@pytest.mark.parametrize(
    ("leader", "others", "must_end"),
    [
        (replace(SILENT_SERVICE, min_fenced_after=12), FOLLOWERS, False),
        (hung(**DATABASE, node_lost=True), FOLLOWERS, False),
        (hung(**DATABASE), DETACHED, False),
        (hung(**DATABASE), [*FOLLOWERS, replace(silent(4, 20), stall=Stall.ACCEPTS)], True),
        (hung(**DATABASE), [], True),
        (hung(**DATABASE), [DETACHED[0], member(3, WITHOUT_1, position=Position(7))], True),
        (hung(node_lost=True), DETACHED, True),
        (replace(SILENT_SERVICE, min_fenced_after=math.inf), FOLLOWERS, True),
        (silent(1, 20), FOLLOWERS, False),
    ],
    ids=[
        "a Redis that does not respond",
        "a database without a kubelet",
        "a database that its followers have lost",
        "only two Supervisors hang",
        "no member reports",
        "a follower still replicates",
        "another service",
        "own hooks that need no follower",
        "a dead node",
    ],
)
def test_only_a_database_on_a_stalled_node_is_replaced_before_its_container_ends(leader, others, must_end) -> None:
    assert rules.must_end(group(leader, *others), RECORD, leader) == must_end


def test_wait_for_a_stalled_node_counts_from_the_stall_and_not_from_its_death() -> None:
    leader = replace(hung(1, Stall.HAS_ACCEPTED, **DATABASE), stalled_since=NOW - 10)
    assert seconds_left(leader, DETACHED) == pytest.approx(STEP_DOWN - 10)


def test_leader_that_hangs_gets_the_usual_time_if_a_person_forces_another() -> None:
    leader = hung(1)
    observed = group(leader, member(2, WITHOUT_1, switchover=forced("web-2")), FOLLOWERS[1])
    assert rules.time_to_step_down(observed, state(), leader) == pytest.approx(STEP_DOWN - 1)


def test_leader_that_hangs_need_not_step_down_if_its_followers_fence_it() -> None:
    assert [rules.cannot_step_down(record, hung()) for record in (RECORD, FENCING.record)] == [True, False]


def test_settings_of_redis_stand_in_for_a_declaration_only_if_the_leader_hangs() -> None:
    leaders = [replace(leader, min_fenced_after=5) for leader in (hung(1), silent(1, 1))]
    assert list(map(seconds_left, leaders)) == [4, STEP_DOWN - 1]


def test_declared_time_holds_for_a_leader_that_hangs_unless_its_followers_must_elect() -> None:
    leader, with_hook = hung(1, fenced_after=5), member(3, WITHOUT_1, hooks=frozenset({"suitability"}))
    assert [seconds_left(leader, followers) for followers in (FOLLOWERS, (FOLLOWERS[0], with_hook))] == [4, math.inf]
    assert seconds_left(silent(1, 1, fenced_after=5), (FOLLOWERS[0], with_hook)) == 4


def test_service_without_a_supervisor_is_no_longer_awaited_when_its_node_is_lost() -> None:
    assert seconds_left(replace(silent(1, 20, node_lost=True), is_down=True)) == 0


def test_time_counts_from_the_suspicion_if_the_members_reached_the_leader_for_longer() -> None:
    assert seconds_left(silent(1, 10), reached_at=NOW - 5, suspected_since=NOW) == STEP_DOWN - timings.SUSPICION


def test_time_counts_from_the_last_contact_of_the_members_while_they_suspect_nothing() -> None:
    assert seconds_left(silent(1, 10), reached_at=NOW - 1) == STEP_DOWN - timings.SUSPICION - 1


def test_members_that_lose_the_leader_much_later_than_the_controller_may_have_noticed_it_at_once() -> None:
    assert seconds_left(silent(1, 40), reached_at=NOW - 1, suspected_since=NOW) == STEP_DOWN - timings.FIRST_SUSPICION


FOLLOWS_2 = view(1, 2, 3, leader=2)


def has_stepped_down(former: Member, notified_at: float | None = NOW - 60) -> bool:
    return rules.has_stepped_down(group(former, *FOLLOWERS), former, notified_at)


def test_leader_that_answers_has_stepped_down_only_if_it_follows_another_however_long_ago_it_was_told() -> None:
    assert [has_stepped_down(member(1, report)) for report in (ALL, HELD, FOLLOWS_2)] == [False, False, True]


def test_leader_with_a_stale_census_has_not_stepped_down_because_its_service_follows_the_census() -> None:
    assert not has_stepped_down(member(1, FOLLOWS_2, census=Census.STALE))


def test_leader_whose_restarted_supervisor_has_skipped_the_hook_has_not_stepped_down() -> None:
    assert not has_stepped_down(member(1, FOLLOWS_2, adoption=Adoption("id1", skipped="id2")))


def test_silent_leader_that_was_never_told_has_not_stepped_down() -> None:
    assert not has_stepped_down(silent(1, 30), notified_at=None)


def test_silent_leader_that_was_told_gets_the_time_of_one_that_is_cut_off() -> None:
    assert [has_stepped_down(silent(1, 1), NOW - STEP_DOWN + early) for early in (1, -1)] == [False, True]


@pytest.mark.parametrize("former", [replace(silent(1, 30), is_down=True), hung(30)], ids=["is down", "hangs"])
def test_leader_without_a_working_supervisor_never_steps_down_by_waiting(former) -> None:
    assert not has_stepped_down(former)


def must_step_down(other: Member, *, is_former: bool) -> bool:
    successor = member(2, FOLLOWS_2)
    return other in rules.members_to_notify_first(
        group(other, successor), Record(), successor, other if is_former else None
    )


def test_successor_does_not_wait_for_itself_to_step_down() -> None:
    assert rules.members_to_notify_first(group(successor := member(2, FOLLOWS_2)), Record(), successor, None) == []


def test_any_member_that_claims_to_lead_must_step_down() -> None:
    assert must_step_down(member(1), is_former=False)


def test_former_leader_must_follow_the_successor_because_a_hold_leaves_its_service_in_its_role() -> None:
    assert [must_step_down(member(1, report), is_former=True) for report in (HELD, FOLLOWS_2)] == [True, False]


def test_held_follower_has_no_role_to_give_up() -> None:
    assert not must_step_down(member(3, HELD), is_former=False)


def test_other_followers_leave_a_leader_that_hangs_before_its_successor_does() -> None:
    successor, other = member(2, HELD), member(3, HELD)
    for former, first in ((hung(), [other]), (silent(1, 20), [])):
        assert rules.members_to_notify_first(group(former, successor, other), RECORD, successor, former) == first


def test_held_former_leader_is_not_awaited_if_it_cannot_follow_the_successor() -> None:
    assert not must_step_down(member(1, view(1, 3, suspect=[2], leader=None)), is_former=True)


# -- Rule 4: never take away what cannot be given back ----------------------------------------------------------------
def test_handover_needs_a_leader_that_sees_the_successor_in_order_to_follow_it() -> None:
    assert rules.can_complete_handover(member(1), member(2))
    assert not rules.can_complete_handover(member(1, view(1, 3, suspect=[2])), member(2))


def test_handover_needs_a_successor_that_sees_the_leader_in_order_to_get_its_last_writes() -> None:
    assert not rules.can_complete_handover(member(1), member(2, WITHOUT_1))


def test_handover_needs_a_successor_with_a_quorum_because_it_would_reopen_its_election() -> None:
    assert not rules.can_complete_handover(member(1), member(2, view(1, 2, suspect=[3, 4])))


def test_handover_needs_a_leader_whose_supervisor_will_run_the_hook() -> None:
    assert not rules.can_complete_handover(member(1, adoption=Adoption("id1")), member(2))


def is_overdue(leader: Member, notified_at: float | None) -> bool:
    handover = Handover("", ChangeReason.SWITCHOVER, NOW - timings.CONFIRMATION - 1, 0, notified_at=notified_at)
    return rules.is_handover_overdue(group(leader, *FOLLOWERS), handover, leader)


def test_handover_waits_for_a_silent_leader_that_was_told_because_it_cannot_be_appointed_again() -> None:
    assert not is_overdue(silent(1, 1), notified_at=NOW - 2)


def test_handover_does_not_wait_for_a_silent_leader_that_was_never_told() -> None:
    assert is_overdue(silent(1, 1), notified_at=None)


def test_handover_does_not_wait_for_a_leader_that_answers_and_ignores_the_message() -> None:
    assert is_overdue(member(1), notified_at=NOW - 2)


# -- Rule 5: nothing is lost in silence -------------------------------------------------------------------------------
def loss_note(before: Record, *kept: int) -> str:
    after = Record(in_sync=state(*kept).record.in_sync if kept else (), data_lost_at=NOW)
    notice = rules.data_loss_notice(group(member(2)), before, after)
    return notice.note if notice else ""


def test_loss_is_reported_only_once() -> None:
    assert loss_note(replace(RECORD, data_lost_at=NOW), 2) == ""


def test_loss_says_with_which_data_the_group_continues_and_where_the_latest_was() -> None:
    note = loss_note(state(1).record, 2)
    assert "continues with the data of pod web-2 " in note
    assert "Its latest data was in pod web-1 " in note


def test_unverified_data_is_reported_only_once() -> None:
    unverified = replace(RECORD, unverified_at=NOW)
    assert rules.data_loss_notice(group(member(2)), RECORD, unverified).kind.code == "DataNotVerified"
    assert rules.data_loss_notice(group(member(2)), unverified, unverified) is None


def test_loss_names_no_places_if_there_are_none() -> None:
    assert loss_note(Record()).startswith("web.default starts empty. ")
    assert "Its latest data" not in loss_note(Record())
