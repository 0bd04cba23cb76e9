"""Test when a leader counts as failed, and which members stay apart until that is decided."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import FENCING, WITHOUT_1, ended, group, leading, member, new, silent, state, view
from webhook.rings.leaders.changes.failover import separated_members, with_failure
from webhook.rings.leaders.changes.updates import updated
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Followers
from webhook.rings.leaders.state import ChangeReason, GroupState
from webhook.rings.leaders.timings import ISOLATION, REFUTATION
from webhook.rings.observation.crash_loops import CrashLoop

IN_SYNC = state()


# -- When a leader has failed -----------------------------------------------------------------------------------------
def failure(*members: Member, before: GroupState = IN_SYNC) -> ChangeReason | None:
    """Return why member 1 cannot continue, after it has had the time to refute a suspicion."""
    found = with_failure(group(*members, after=REFUTATION + 1), updated(group(*members), before)).failure
    return found.reason if found else None


def test_group_in_its_first_election_has_no_leader_that_could_fail() -> None:
    assert with_failure(group(new(1, view(1, leader=None))), GroupState()).failure is None


@pytest.mark.parametrize(
    ("crash_loop", "reason"), [(None, ChangeReason.SERVICE_CRASHED), (CrashLoop("run", 5), ChangeReason.CRASH_LOOP)]
)
def test_crash_loop_is_reported_differently_from_a_single_crash(crash_loop, reason: ChangeReason) -> None:
    assert failure(leading(crashed_at=NOW - 1, ready=False, crash_loop=crash_loop), member(2), member(3)) is reason


def test_leader_on_a_lost_node_has_not_failed_while_its_followers_reach_it() -> None:
    assert failure(silent(1, 50, node_lost=True), member(2), member(3)) is None


def test_leader_has_not_failed_if_the_controller_is_cut_off_from_the_whole_group() -> None:
    assert failure(silent(1, 50), silent(2, 50), silent(3, 50)) is None


def test_leader_that_was_not_probed_is_not_assumed_to_have_lost_its_quorum() -> None:
    followers = [member(n, view(2, 3, 4, 5, suspect=[1])) for n in (2, 3, 4, 5)]
    assert failure(leading(1, None), *followers) is None
    assert failure(leading(1, view(1, suspect=[2, 3, 4, 5])), *followers) is ChangeReason.QUORUM_LOST


def test_leader_without_a_quorum_stays_if_its_followers_are_too_few_to_replace_it() -> None:
    assert failure(leading(1, view(1, dead=[2])), member(2, view(2, dead=[1])), before=state(1, 2)) is None


def test_synchronous_leader_in_a_minority_stays_because_a_successor_would_lack_the_writes_it_acknowledges() -> None:
    minority, majority = view(1, 2, dead=[3, 4, 5]), view(3, 4, 5, dead=[1, 2])
    members = leading(1, minority), member(2, minority), *(member(n, majority) for n in (3, 4, 5))
    assert failure(*members, before=state(synchronous=True)) is None
    assert failure(*members) is ChangeReason.QUORUM_LOST


def test_new_leader_continues_while_it_can_fetch_the_last_writes_from_its_followers() -> None:
    fetching = replace(FENCING, record=replace(FENCING.record, is_fetching=True))
    assert failure(member(1), member(2), member(3), before=fetching) is None


# -- Which members are not introduced to each other, because that would hide a partition ------------------------------
CUT_OFF = leading(1, view(1, suspect=[2, 3]))
FOLLOWERS = member(2, WITHOUT_1), member(3, WITHOUT_1)


def kept_apart(*members: Member, before: GroupState = IN_SYNC, after: float = 0) -> frozenset[str]:
    return separated_members(group(*members, after=after), updated(group(*members), before))


def test_single_follower_that_has_lost_its_leader_may_rejoin_at_once() -> None:
    assert not kept_apart(leading(1, view(1, 2, suspect=[3])), member(2), member(3, WITHOUT_1))


def test_members_may_rejoin_at_once_when_their_isolated_leader_has_ended() -> None:
    isolated = updated(group(CUT_OFF, *FOLLOWERS), IN_SYNC)
    assert not separated_members(group(ended(1), *FOLLOWERS), isolated)


def test_isolated_leader_that_was_not_replaced_does_not_stay_apart_for_good() -> None:
    assert kept_apart(CUT_OFF, *FOLLOWERS, after=ISOLATION - 0.1)
    assert not kept_apart(CUT_OFF, *FOLLOWERS, after=ISOLATION + 0.1)


def test_leader_with_the_only_copy_may_rejoin_at_once_because_no_member_could_replace_it() -> None:
    assert not kept_apart(CUT_OFF, new(2, WITHOUT_1), new(3, WITHOUT_1), before=state(1))


def test_leader_of_standbys_stays_apart_because_they_need_no_copy_to_replace_it() -> None:
    assert kept_apart(CUT_OFF, new(2, WITHOUT_1), new(3, WITHOUT_1), before=state(1, followers=Followers.PASSIVE))


def test_leader_of_two_may_rejoin_at_once_because_its_follower_is_no_majority() -> None:
    assert not kept_apart(leading(1, view(1, suspect=[2])), member(2, view(2, suspect=[1])), before=state(1, 2))


def test_new_member_may_join_while_the_leader_and_those_it_suspects_stay_apart() -> None:
    assert kept_apart(CUT_OFF, *FOLLOWERS, new(4, view(4, leader=None))) == {"id1", "id2", "id3"}
