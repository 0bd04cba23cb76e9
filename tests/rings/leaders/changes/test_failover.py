"""Test that a group never has two leaders (rule 3)."""

from dataclasses import replace

import pytest

from testbed.rings.model.client import pod
from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import (
    WITHOUT_1,
    after_waiting,
    ended,
    group,
    leader_of,
    leading,
    member,
    names,
    new,
    phase,
    sent,
    silent,
    state,
    view,
)
from webhook.rings.leaders.changes.failover import separated_members
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.record import Obstacle, Phase
from webhook.rings.leaders.state import Prerequisite
from webhook.rings.leaders.terms import Term
from webhook.rings.observation.census import Census
from webhook.rings.observation.container_state import Stall


@pytest.mark.parametrize(("ring_size", "seconds", "leader"), [(3, 13, 1), (3, 13.5, 2), (30, 59, 1), (30, 60, 2)])
def test_unreachable_leader_gets_the_time_to_step_down(ring_size: int, seconds: float, leader: int) -> None:
    observed = group(silent(1, seconds), member(2, WITHOUT_1), member(3, WITHOUT_1))
    assert leader_of(decide(replace(observed, ring_size=ring_size), state())) == leader


@pytest.mark.parametrize(("seconds", "leader"), [(25, 1), (26, 3)])
def test_leader_gets_more_time_if_it_may_still_probe_a_member_on_its_side(seconds: float, leader: int) -> None:
    others = (member(number, view(3, 4, 5, dead=[1, 2], leader=None)) for number in (3, 4, 5))
    assert leader_of(decide(group(silent(1, seconds), silent(2, seconds), *others), state(voters=5))) == leader


@pytest.mark.parametrize(("silent_for", "seconds_left"), [(4, 9.4), (9, 7.2), (100, 11.85)])
def test_time_to_step_down_begins_later_if_the_group_has_reached_the_leader_for_longer_than_the_controller(
    silent_for: float, seconds_left: float
) -> None:
    before = decide(group(silent(1, silent_for), member(2), member(3), after=-1), state()).state
    cut_off = silent(1, silent_for), member(2, WITHOUT_1), member(3, WITHOUT_1)
    suspected = decide(group(*cut_off), before).state
    assert [leader_of(decide(group(*cut_off, after=seconds_left + d), suspected)) for d in (-0.1, 0.1)] == [1, 2]


def test_survivor_is_not_promoted_while_a_majority_may_run_elsewhere() -> None:
    lost = silent(1, 100, node_lost=True), silent(2, 100, node_lost=True)
    decision = after_waiting(*lost, member(3, view(3, dead=[1, 2])), before=state())
    assert (phase(decision), sent(decision)) == ((Phase.WAITING, Obstacle.NO_MAJORITY), ["3 is held"])
    assert "--to web-3 --force" in decision.notices[0].note


def test_ended_container_on_an_unreachable_node_may_be_part_of_a_majority() -> None:
    members = silent(1, 70, node="far"), ended(3, node="far"), member(2, view(2, dead=[1], leader=None))
    decision = decide(group(*members), state(1, 2))
    assert (leader_of(decision), decision.state.record.obstacle) == (1, Obstacle.NO_MAJORITY)


def test_pods_that_an_unreachable_leader_has_never_seen_make_no_majority() -> None:
    here = view(3, 4, 5, dead=[1, 2])
    members = silent(1, 40), silent(2, 40), member(3, here), new(4, here, 35), new(5, here, 35)
    assert phase(decide(group(*members), state())) == (Phase.HELD, Obstacle.NO_MAJORITY)


def test_new_pod_completes_the_majority_if_the_unreachable_leader_is_alone() -> None:
    members = silent(1, 20), member(2, WITHOUT_1), new(3, WITHOUT_1, 22)
    assert leader_of(decide(group(*members), state(1, 2))) == 2


@pytest.mark.parametrize("lost", [False, True])
def test_one_of_two_leads_once_kubernetes_has_given_the_other_up(lost: bool) -> None:
    decision = decide(group(silent(1, 45, node_lost=lost), member(2, view(2, dead=[1]))), state(1, 2))
    assert (leader_of(decision), sent(decision)[1:]) == ((2, ["2 DEPARTURE 1"]) if lost else (1, []))


def test_member_that_a_leader_no_longer_misses_cannot_replace_it() -> None:
    decision = decide(group(silent(1, 70), member(2, view(2, dead=[1], leader=None))), state(1, 2))
    assert ("2 DEPARTURE 1" in sent(decision), decision.state.record.voters) == (True, 1)
    assert leader_of(decide(group(member(1, view(1, dead=[2])), silent(2, 70)), decision.state)) == 2


@pytest.mark.parametrize("is_stored", [False, True])
def test_departure_lowers_a_quorum_only_once_the_next_controller_would_know(is_stored: bool) -> None:
    members = member(1, view(1, dead=[2], leader=None, term=20)), silent(2, 70)
    before = replace(state(1, 2, voters=2), term=Term(20))
    decision = decide(group(*members, stored_voters=2, record_stored=is_stored), before)
    expected = (["1 DEPARTURE 2"], None, 0) if is_stored else ([], Prerequisite.STORE_RECORD, 1)
    assert (sent(decision), decision.prerequisite, decision.proposal.voters) == expected


def test_leader_without_a_quorum_keeps_its_label_and_gets_a_term_that_the_others_cannot_reach() -> None:
    decision = decide(group(leading(1, view(1, dead=[2, 3])), silent(2, 20), silent(3, 20)), state())
    assert (sent(decision), decision.messages[0].rumor.term, decision.may_keep_label) == (["1 is held"], 20, pod(1).uid)
    assert names(decision.state.record.in_sync) == [1]


@pytest.mark.parametrize(("voters", "leader"), [(3, 1), (4, 3)])
def test_leader_behind_a_cut_is_replaced_only_if_it_misses_half_of_its_voters(voters, leader) -> None:
    others = (member(number, view(3, 4, 5, dead=[1, 2], leader=None)) for number in (3, 4, 5))
    assert leader_of(decide(group(silent(1, 70), silent(2, 70), *others), state(voters=voters))) == leader


def test_leader_whose_election_is_held_does_not_resume_while_a_majority_may_run_elsewhere() -> None:
    decision = decide(group(leading(1, view(1, 2, 3, leader=None)), silent(2, 2), silent(3, 2)), state())
    assert (decision.state.record.obstacle, sent(decision)) == (Obstacle.NO_MAJORITY, ["1 is held"])


def test_leader_that_is_cut_off_from_its_group_is_replaced_unless_it_refutes_that() -> None:
    members = leading(1, view(1, suspect=[2, 3], leader=None)), member(2, WITHOUT_1), member(3, WITHOUT_1)
    first = decide(group(*members), state())
    assert (leader_of(first), leader_of(decide(group(*members, after=6.3), first.state))) == (1, 2)


@pytest.mark.parametrize(
    ("verdict", "returned_at", "leader"), [("dead", 0, 2), ("suspect", 0, 1), ("dead", NOW - 1, 1)]
)
def test_leader_with_a_quorum_is_replaced_if_it_has_failed_to_refute_its_death(verdict, returned_at, leader) -> None:
    followers = (member(number, view(2, 3, leader=None, **{verdict: [1]})) for number in (2, 3))
    members = replace(leading(1), returned_at=returned_at), *followers
    first = decide(group(*members), state())
    assert leader_of(decide(group(*members, after=6.3), first.state)) == leader


def test_leader_that_notices_a_partition_before_its_followers_is_replaced() -> None:
    members = leading(1, view(1, suspect=[2, 3], leader=None)), member(2), member(3)
    first = decide(group(*members), state())
    assert (leader_of(first), leader_of(decide(group(*members, after=6.3), first.state))) == (1, 2)


@pytest.mark.parametrize(("returned_at", "separated"), [(0, {"id1", "id2", "id3"}), (NOW - 1, set())])
def test_members_are_introduced_to_their_leader_at_once_if_they_are_back_from_a_cut(returned_at, separated) -> None:
    followers = (replace(member(n, view(2, 3, dead=[1], leader=None)), returned_at=returned_at) for n in (2, 3))
    observed = group(leading(1, view(1, dead=[2, 3], leader=None)), *followers)
    assert separated_members(observed, decide(observed, state()).state) == separated


def test_quorum_is_that_of_the_group_and_not_of_the_ring() -> None:
    ring = view(2, 3, 1, dead=range(4, 12))
    report = replace(ring, groups={"web.default": frozenset({"id1", "id2", "id3"})})
    assert sent(decide(group(ended(1), member(2, report), member(3, report)), state())) == [
        "2 follows 2",
        "3 follows 2",
    ]


def test_no_leader_is_appointed_from_pods_that_are_not_confirmed() -> None:
    decision = decide(group(member(2), member(3), pods_confirmed=False), state())
    assert (leader_of(decision), sent(decision)) == (1, [])


def test_no_leader_is_appointed_before_its_record_is_stored() -> None:
    decision = decide(group(ended(1), member(2), member(3), ended={"id1"}, record_stored=False), state())
    assert (leader_of(decision), sent(decision), decision.prerequisite) == (1, [], Prerequisite.STORE_RECORD)
    assert (decision.proposal.leader.pod, decision.proposal.term) == ("web-2", 20)


def test_leader_whose_supervisor_alone_is_down_is_not_replaced_while_its_service_may_run() -> None:
    for seconds, leader in ((339, 1), (340, 2)):
        down = replace(silent(1, seconds, hang_seconds=340), is_down=True)
        assert leader_of(decide(group(down, member(2, WITHOUT_1), member(3, WITHOUT_1)), state())) == leader


def test_leader_that_hangs_is_not_replaced_while_its_container_runs() -> None:
    hung = replace(silent(1, 900, hang_seconds=340), stall=Stall.ACCEPTS)
    decision = after_waiting(hung, member(2, WITHOUT_1), member(3, WITHOUT_1), before=state())
    assert (leader_of(decision), phase(decision)) == (1, (Phase.WAITING, Obstacle.LEADER_HANGS))


def test_crashed_leader_is_told_in_a_term_of_its_own_although_a_member_depends_on_gossip() -> None:
    decision = decide(group(leading(crashed_at=NOW - 1, ready=False), member(2), silent(3, 1)), state())
    assert (sent(decision), decision.messages[0].rumor.term) == (["1 follows 2"], 20)


def test_successor_is_appointed_only_when_the_census_of_a_crashed_leader_has_followed() -> None:
    first = decide(group(leading(crashed_at=NOW - 2, ready=False), member(2), member(3)), state())
    for census, expected in ((Census.UNKNOWN, []), (Census.CURRENT, ["2 follows 2", "3 follows 2"])):
        told = member(1, view(1, 2, 3, leader=2, term=20), crashed_at=NOW - 2, census=census)
        assert sent(decide(group(told, member(2), member(3), after=1), first.state)) == expected


def test_time_to_step_down_also_runs_out_while_no_member_answers() -> None:
    before = replace(state(), reached_at=NOW - 50)
    decision = decide(group(silent(1, 55, node_lost=True), silent(2, 50), silent(3, 50)), before)
    assert decision.state.record.obstacle is Obstacle.NO_DATA


def test_leader_is_not_replaced_while_a_member_that_is_back_from_its_cut_still_reaches_it() -> None:
    others = view(2, 3, 4, 5, dead=[1], leader=None)
    joined = (new(n, others, age=35) for n in (4, 5))
    members = silent(1, 40), member(2, view(1, 2, 3, 4, 5, leader=None)), member(3, others), *joined
    assert decide(group(*members), state()).state.record.obstacle is Obstacle.NO_MAJORITY


def test_no_leader_is_appointed_before_all_members_are_probed() -> None:
    decision = decide(group(ended(1), member(2), member(3, None)), state())
    assert (leader_of(decision), sent(decision), decision.prerequisite) == (1, [], Prerequisite.PROBE_MEMBERS)


def test_leader_keeps_its_label_while_only_a_stale_watch_says_that_it_has_ended() -> None:
    assert decide(group(ended(1), member(2), member(3), pods_confirmed=False), state()).may_keep_label == pod(1).uid


def test_deleted_follower_still_gives_its_quorum_to_a_leader_behind_the_same_cut() -> None:
    here = view(3, 4, dead=[1, 2], leader=None)
    members = silent(1, 70), silent(2, 70, terminating_or_finished=True), member(3, here), new(4, here)
    assert decide(group(*members), state()).state.record.obstacle is Obstacle.NO_MAJORITY


def test_leader_of_two_is_not_replaced_because_it_still_suspects_its_follower() -> None:
    members = leading(1, view(1, suspect=[2], leader=None)), member(2, view(1, 2, leader=None))
    assert leader_of(after_waiting(*members, before=state(1, 2))) == 1
