"""Test the steps of a handover, and that a leader gets its label back if one fails (rule 4)."""

from dataclasses import replace

import pytest

from testbed.rings.model.client import pod
from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import (
    ALL,
    FENCING,
    copy,
    ended,
    group,
    leader_of,
    leading,
    member,
    new,
    sent,
    silent,
    state,
    view,
)
from webhook.rings.gossip.reported import Position
from webhook.rings.leaders.changes.handover import advance, refusals
from webhook.rings.leaders.evidence.readiness import Readiness
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.pace import pace_after
from webhook.rings.leaders.record import Phase
from webhook.rings.leaders.switchover import Refusal
from webhook.rings.leaders.timings import HANDOVER_DELAY, LAG, POSITION, RETRY
from webhook.rings.observation.census import Census
from webhook.rings.observation.roles import Adoption

FOLLOWERS = member(2), member(3)
UNLABELED, STEPPED_DOWN = member(1, switchover="any"), member(1, view(1, 2, 3, leader=2, term=20), switchover="any")


class Handover:
    """A switchover from member 1, which has lost its label at the time 0."""

    def __init__(self) -> None:
        self.decision = decide(group(leading(switchover="any"), *FOLLOWERS), state())
        self.at(0, UNLABELED)

    def at(self, seconds: float, leader, *, delivered: bool = True, followers=FOLLOWERS, **fields) -> list[str]:
        self.decision = decision = decide(group(leader, *followers, after=seconds, **fields), self.decision.state)
        for message in decision.messages if delivered else ():
            self.decision = replace(decision, state=decision.state.after_sending(message, NOW + seconds))
        return sent(decision)


def test_leader_loses_its_label_then_steps_down_and_only_after_the_delay_is_another_appointed() -> None:
    handover = Handover()
    assert (handover.decision.leader, handover.decision.may_keep_label) == ("", "")
    assert handover.at(HANDOVER_DELAY / 2 - 0.05, UNLABELED) == []
    assert handover.at(HANDOVER_DELAY / 2, UNLABELED) == ["1 follows 2"]
    assert handover.at(HANDOVER_DELAY - 0.05, STEPPED_DOWN) == []
    assert handover.at(HANDOVER_DELAY, STEPPED_DOWN) == ["2 follows 2", "3 follows 2"]
    assert {message.rumor.term for message in handover.decision.messages} == {20}


def at_position(value: int, number: int = 1, **fields):
    return member(number, position=Position(value), **fields)


def test_switchover_waits_until_the_target_has_reached_the_position_of_the_leader() -> None:
    handover, leader = Handover(), at_position(9, switchover="any")
    assert handover.at(2, leader, followers=(at_position(8, 2), at_position(9, 3))) == []
    assert handover.at(2.2, leader, followers=(at_position(9, 2), at_position(9, 3))) == ["1 follows 2"]


def test_switchover_gives_a_target_that_is_behind_a_limited_time() -> None:
    handover, leader = Handover(), at_position(9, switchover="any")
    assert handover.at(HANDOVER_DELAY / 2 + LAG - 0.05, leader) == []
    assert handover.at(HANDOVER_DELAY / 2 + LAG, leader) == ["1 follows 2"]
    assert handover.at(12, leader) == ["1 follows 2"]  # The wait does not shorten the time of the other steps.


def test_deleted_leader_does_not_wait_for_a_successor_that_is_behind() -> None:
    leader = at_position(9, terminating_or_finished=True)
    begun = decide(group(leader, *FOLLOWERS), state())
    waiting = decide(group(leader, *FOLLOWERS, after=HANDOVER_DELAY / 2), begun.state)
    assert sent(waiting) == ["1 keeps running", "1 follows 2"]


def test_leader_of_a_synchronous_group_keeps_its_label_until_it_has_stepped_down() -> None:
    begun = decide(group(leading(switchover="any"), *FOLLOWERS), state(synchronous=True))
    assert (sent(begun), begun.may_keep_label) == (["1 follows 2"], pod(1).uid)
    stepped_down = decide(group(leading(1, STEPPED_DOWN.report, switchover="any"), *FOLLOWERS), begun.state)
    assert (sent(stepped_down), stepped_down.may_keep_label) == ([], "")
    followers = (member(number, position=Position(7, synchronous=True)) for number in (2, 3))
    assert leader_of(decide(group(STEPPED_DOWN, *followers, after=POSITION), stepped_down.state)) == 2


@pytest.mark.parametrize(("seconds", "lost", "is_hurried"), [(1, 1, False), (1, 2, False), (1, 3, True), (2, 2, False)])
def test_rounds_keep_probing_a_silent_member_for_which_the_change_waits(seconds, lost, is_hurried) -> None:
    handover = Handover()
    handover.at(HANDOVER_DELAY / 2, UNLABELED)
    handover.at(seconds, STEPPED_DOWN)  # After 2 s, the successor is appointed.
    members = [silent(lost, 0) if n == lost else m for n, m in enumerate((STEPPED_DOWN, *FOLLOWERS), start=1)]
    observed = group(*members, after=seconds)
    assert pace_after(observed, decide(observed, handover.decision.state)).is_changing is is_hurried


def test_deleted_leader_prefers_a_follower_whose_readiness_is_current() -> None:
    before = replace(state(), readiness=Readiness({pod(2).uid: NOW - 1}))
    decision = decide(group(leading(terminating_or_finished=True), *FOLLOWERS), before)
    assert decision.state.handover.successor_uid == pod(3).uid


def test_leader_that_keeps_its_label_is_never_told() -> None:
    handover = Handover()
    assert handover.at(5, leading(switchover="any")) == []
    handover.at(10, leading(switchover="any"))
    assert (handover.decision.refusals, handover.decision.leader) == ({pod(1).uid: Refusal.NOT_DELIVERED}, pod(1).uid)


def test_lost_probe_is_no_step_down_and_a_lost_message_is_repeated() -> None:
    handover = Handover()
    assert handover.at(1, UNLABELED, delivered=False) == ["1 follows 2"]
    assert handover.at(5, silent(1, 0, switchover="any")) == []
    assert handover.at(6, UNLABELED) == ["1 follows 2"]
    assert handover.at(19, silent(1, 0, switchover="any")) == []
    assert handover.at(19.5, silent(1, 0, switchover="any")) == ["2 follows 2", "3 follows 2"]


def test_leader_has_stepped_down_only_when_its_census_says_so() -> None:
    handover = Handover()
    handover.at(1, UNLABELED)
    assert handover.at(3, member(1, STEPPED_DOWN.report, switchover="any", census=Census.STALE)) == ["1 follows 2"]
    assert handover.decision.messages[0].rumor.term == 20


def test_successor_is_not_appointed_after_most_members_have_been_cut_off() -> None:
    handover = Handover()
    handover.at(1, UNLABELED)
    assert handover.at(2, STEPPED_DOWN, followers=(member(2), silent(3, 0), silent(4, 0))) == []


def test_leader_that_ignores_the_message_gets_its_label_back() -> None:
    handover = Handover()
    handover.at(1, UNLABELED)
    handover.at(10, UNLABELED)
    assert (handover.decision.leader, handover.decision.refusals) == (pod(1).uid, {pod(1).uid: Refusal.NOT_DELIVERED})


def test_term_of_a_failed_handover_is_not_used_again_although_no_member_reports_it_yet() -> None:
    handover = Handover()
    handover.at(1, UNLABELED)
    [notice] = handover.decision.messages
    handover.at(10, UNLABELED)
    assert min(message.rumor.term for message in handover.decision.messages) > notice.rumor.term


def test_leader_leads_again_if_its_successor_ends() -> None:
    handover = Handover()
    handover.at(1, UNLABELED)
    gone = member(2, terminating_or_finished=True), member(3, ready=False)
    assert "1 follows 1" in handover.at(2, STEPPED_DOWN, followers=gone)


@pytest.mark.parametrize(
    ("fields", "report", "refusal"),
    [
        ({"has_key": False}, ALL, Refusal.KEY_UNKNOWN),
        ({"pods_confirmed": False}, ALL, None),
        ({}, view(1, 3, suspect=[2]), None),
    ],
    ids=["unknown key", "unconfirmed pods", "suspected successor"],
)
def test_label_stays_if_the_handover_could_not_be_completed(fields, report, refusal) -> None:
    decision = decide(group(leading(1, report, switchover="web-2"), *FOLLOWERS, **fields), state())
    assert (decision.leader, decision.state.handover, decision.refusals.get(pod(1).uid)) == (pod(1).uid, None, refusal)


def test_switchover_right_after_a_change_waits_until_readiness_is_about_the_new_leader() -> None:
    before = replace(state(), record=replace(state().record, leader=copy(1, since=NOW)))
    waits, starts = (decide(group(leading(switchover="any"), *FOLLOWERS, after=after), before) for after in (7, 8))
    assert (waits.leader, waits.refusals, starts.state.record.phase) == (pod(1).uid, {}, Phase.HANDING_OVER)


def test_election_is_held_while_a_deleted_leader_has_no_ready_successor() -> None:
    deleted = member(1, terminating_or_finished=True)
    decision = decide(group(deleted, new(2), new(3)), state(1))
    assert (decision.state.record.phase, sent(decision)) == (Phase.HELD, ["1 is held", "2 is held", "3 is held"])
    assert (
        decide(group(deleted, new(2, ready=True), new(3), after=1), decision.state).state.handover.successor_uid
        == "new2"
    )


def test_forced_handover_from_a_running_leader_takes_the_same_steps_and_reports_the_loss() -> None:
    handover, followers = Handover(), (new(2, switchover="force:web-2"), member(3))
    handover.decision = decide(group(member(1), *followers), state(1, 3))
    assert handover.at(1, member(1), followers=followers) == ["1 follows 2"]
    handover.at(2, member(1, STEPPED_DOWN.report), followers=followers)
    assert (leader_of(handover.decision), [notice.kind.code for notice in handover.decision.notices]) == (
        2,
        ["DataLost"],
    )


# -- Why each condition is needed. `make test-mutations` checks that none lacks a test. --------------------------------
ASKED = leading(switchover="web-2")
HAS_FAILED = replace(state(), handover_failed_at=NOW - 1)
SYNCHRONOUS = state(synchronous=True)


def begins(*members, before=None, after: float = 0) -> bool:
    return advance(group(*members, after=after), before or state(), HANDOVER_DELAY).handover is not None


def outcome(*followers, before=None, after: float = POSITION, leader=STEPPED_DOWN) -> str:
    """Return what becomes of a handover to member 2, whose leader has lost its label and stepped down at the time 0."""
    begun = advance(group(UNLABELED, *FOLLOWERS), before or state(), HANDOVER_DELAY)
    stepped_down = replace(begun, handover=replace(begun.handover, stepped_down_at=NOW))
    result = advance(group(leader, *followers, after=after), stepped_down, HANDOVER_DELAY)
    return "waits" if result.handover else "succeeds" if result.change else "fails"


def at_positions(*values: int) -> list:
    return [member(n, position=Position(value, synchronous=True)) for n, value in enumerate(values, start=2)]


def test_no_handover_begins_without_a_reason() -> None:
    assert not begins(leading(), *FOLLOWERS)


def test_no_handover_begins_for_a_request_that_is_refused() -> None:
    members = leading(switchover="web-9"), *FOLLOWERS
    assert not begins(*members)
    assert refusals(group(*members), state()) == {pod(1).uid: Refusal.NO_SUCH_MEMBER}


def test_failed_handover_is_not_repeated_at_once_so_that_the_leader_can_serve() -> None:
    assert [begins(ASKED, *FOLLOWERS, before=HAS_FAILED, after=after) for after in (0, RETRY)] == [False, True]


def test_failed_handover_is_repeated_at_once_if_the_leader_is_about_to_end() -> None:
    assert begins(leading(terminating_or_finished=True), *FOLLOWERS, before=HAS_FAILED)


def test_no_handover_begins_that_could_not_be_completed() -> None:
    assert not begins(ASKED, member(2, view(1, 2, suspect=[3, 4])), member(3))


def test_no_handover_begins_to_a_member_whose_service_would_miss_its_appointment() -> None:
    assert not begins(ASKED, member(2, adoption=Adoption("id1")), member(3))


def test_handover_fails_if_the_pod_of_the_successor_is_gone() -> None:
    assert outcome(member(3)) == "fails"


def test_successor_that_is_being_deleted_is_neither_appointed_nor_awaited() -> None:
    assert outcome(member(2, terminating_or_finished=True), member(3)) == "fails"


def test_successor_waits_for_a_leader_that_claims_to_lead_again() -> None:
    assert outcome(*FOLLOWERS, leader=UNLABELED) == "waits"


def test_successor_waits_for_a_leader_that_has_its_label_again() -> None:
    assert outcome(*FOLLOWERS, leader=leading(1, STEPPED_DOWN.report)) == "waits"


def test_successor_waits_until_the_positions_include_the_last_write() -> None:
    outcomes = [outcome(*at_positions(7, 7), before=SYNCHRONOUS, after=after) for after in (POSITION - 0.1, POSITION)]
    assert outcomes == ["waits", "succeeds"]


def test_successor_that_fetches_from_all_copies_needs_no_current_positions() -> None:
    assert outcome(*at_positions(7, 7), before=FENCING, after=0.1) == "succeeds"


def test_successor_is_not_appointed_while_another_follower_has_more_acknowledged_writes() -> None:
    assert outcome(*at_positions(7, 8), before=SYNCHRONOUS) == "waits"


def test_forced_successor_is_appointed_although_it_lacks_acknowledged_writes() -> None:
    forced = member(2, position=Position(7, synchronous=True), switchover="force:web-2")
    assert outcome(forced, at_positions(7, 8)[1], before=SYNCHRONOUS) == "succeeds"


def test_request_is_not_refused_while_no_leader_runs() -> None:
    assert refusals(group(ended(1, switchover="web-9"), *FOLLOWERS), state()) == {}


def test_request_is_not_refused_in_the_middle_of_its_handover_because_the_target_is_unready_for_a_moment() -> None:
    assert refusals(group(ASKED, member(2, ready=False), member(3)), state(phase=Phase.HANDING_OVER)) == {}


def test_forced_request_of_the_leader_itself_is_not_refused() -> None:
    assert refusals(group(leading(switchover="force:web-1"), *FOLLOWERS), state()) == {}


def test_forced_request_whose_handover_has_failed_is_refused_on_its_own_pod() -> None:
    observed = group(leading(), member(2, switchover="force:web-2"), member(3))
    assert refusals(observed, HAS_FAILED) == {pod(2).uid: Refusal.NOT_DELIVERED}


def test_request_that_can_be_carried_out_is_not_refused() -> None:
    assert refusals(group(ASKED, *FOLLOWERS), state()) == {}


CATCHING_UP = replace(HAS_FAILED, readiness=Readiness({pod(2).uid: NOW}))


def test_request_that_waits_for_its_target_is_not_blamed_for_an_earlier_failure() -> None:
    assert refusals(group(ASKED, *FOLLOWERS), CATCHING_UP) == {}


def test_failed_handover_that_no_person_has_requested_refuses_nothing() -> None:
    assert refusals(group(leading(switchover="web-2", node_lost=True), *FOLLOWERS), CATCHING_UP) == {}
