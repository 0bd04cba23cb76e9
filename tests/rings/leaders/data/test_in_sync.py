"""Test which members count as having the data."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import NOW
from testbed.samples.ring_pods import injected_pod, stored
from tests.rings.leaders.groups import (
    HELD,
    TERM,
    copy,
    ended,
    group,
    in_sync_after,
    leading,
    member,
    names,
    new,
    on_claim,
    silent,
    state,
    view,
)
from webhook.rings.core.data_volume import DataVolume
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.gossip.reported import Position
from webhook.rings.leaders import timings
from webhook.rings.leaders.data import in_sync
from webhook.rings.leaders.evidence.readiness import Readiness
from webhook.rings.leaders.record import MAX_COPIES, NO_RECORD, Followers, Phase, Record
from webhook.rings.observation.roles import Adoption


def test_claim_is_recorded_once_although_the_only_pod_is_deleted_before_it_is_ready() -> None:
    deleted = member(1, uid="next", terminating_or_finished=True, **on_claim(1))
    before = state(1, claims=True)
    before = replace(before, record=replace(before.record, leader=deleted.copy(NOW)))
    assert in_sync_after(1, deleted, before=before) == [1]


def test_follower_is_in_sync_once_it_is_ready_and_follows_the_leader() -> None:
    assert in_sync_after(0, leading(), member(2), new(3), before=state(1)) == [1, 2]
    assert in_sync_after(0, leading(), member(2, view(1, 2, 3, leader=None)), member(3, None), before=state(1)) == [1]


def test_leader_has_the_data_even_if_a_follower_is_reported_as_ready_first() -> None:
    first_start = replace(state(), record=replace(state().record, in_sync=()))
    assert in_sync_after(0, leading(ready=False), member(2), new(3), before=first_start) == [1, 2]


def test_record_of_a_large_group_is_limited() -> None:
    everyone = view(*range(1, 41))
    members = leading(1, everyone), *(member(n, everyone) for n in range(2, 41))
    assert len(in_sync_after(0, *members, before=state(1))) == MAX_COPIES


DATA = {"name": "data", "mountPath": "/hab/svc/web/data"}
CLAIM, EMPTY_DIR = {"name": "data", "persistentVolumeClaim": {"claimName": "data-0"}}, {"name": "data", "emptyDir": {}}


@pytest.mark.parametrize(
    ("volume", "mount", "expected"),
    [
        (CLAIM, DATA, DataVolume("data-0")),
        (CLAIM, DATA | {"mountPath": "/var/lib/web"}, DataVolume("data-0")),
        (CLAIM, DATA | {"readOnly": True}, None),
        (EMPTY_DIR, DATA | {"mountPath": "/hab/svc/"}, DataVolume()),
        (EMPTY_DIR, DATA | {"mountPath": "/hab/svc/web/data-2"}, None),
    ],
)
def test_data_is_on_a_writable_claim_or_on_the_volume_of_the_data_folder(volume, mount, expected) -> None:
    raw = stored(injected_pod("web-0", topology="leader"))
    raw["spec"]["volumes"].append(volume)
    raw["spec"]["containers"][0]["volumeMounts"].append(mount)
    assert ring_pod(raw).data_volume == expected


# -- Why each condition is needed. `make test-mutations` checks that none lacks a test. --------------------------------
RECORD, ON_CLAIMS = state().record, state(claims=True).record
FULL = state(*range(1, MAX_COPIES + 1)).record
RESTARTED = {"running_since": NOW - 50}


def test_group_keeps_no_data_before_a_leader_has_been_ready() -> None:
    assert [in_sync.keeps_data(group(member(1)), record) for record in (Record(), RECORD)] == [False, True]


def test_group_keeps_no_data_if_its_pods_declare_that() -> None:
    assert not in_sync.keeps_data(group(member(1, stateless=True)), RECORD)


def test_group_of_standbys_keeps_no_data_or_none_of_them_could_ever_lead() -> None:
    assert not in_sync.keeps_data(group(member(1)), replace(RECORD, followers=Followers.PASSIVE))


def test_member_does_not_have_the_copy_of_another() -> None:
    assert in_sync.copy_of(group(member(1), second := member(2)), [copy(1), copy(2)], second) == copy(2)


def test_copy_without_a_volume_is_gone_with_its_pod() -> None:
    assert [in_sync.is_intact(group(member(1)), copy(n)) for n in (1, 2)] == [True, False]


def test_copy_without_a_volume_is_not_intact_after_a_crash() -> None:
    assert not in_sync.is_intact(group(member(1, crashed_at=NOW)), copy(1))


def test_copy_on_a_volume_survives_a_crash() -> None:
    assert in_sync.is_intact(group(member(1, crashed_at=NOW, **on_claim(1))), copy(1, claim=True))


def test_copy_whose_pod_is_gone_shows_no_crash() -> None:
    assert not in_sync.may_be_empty(group(member(1)), copy(2))


def claims(*members, record: Record = ON_CLAIMS, **fields) -> list[str]:
    return [
        name for _, name in in_sync.claims_to_read(group(*members), replace(record, **fields) if fields else record)
    ]


def test_group_without_a_record_reads_the_claims_that_its_pods_have_to_find_the_oldest_data() -> None:
    assert claims(member(1, **on_claim(1)), member(2), record=NO_RECORD) == ["data-1"]


def test_quiet_group_reads_no_claim_although_a_follower_is_away() -> None:
    assert claims(member(1, **on_claim(1)), member(2), ended(3)) == []


def test_claim_of_a_replaced_pod_is_read_because_it_may_be_a_new_one_of_the_same_name() -> None:
    assert claims(member(1), member(2), new(3)) == ["data-3"]


def test_claim_of_the_leader_is_read_to_know_how_long_a_first_copy_may_take() -> None:
    assert claims(member(1), member(2), member(3, ready=False), followers=Followers.UNKNOWN) == ["data-1"]


def test_claim_of_the_leader_is_not_read_while_all_members_are_ready() -> None:
    assert claims(member(1), member(2), member(3), followers=Followers.UNKNOWN) == []


def test_held_group_reads_the_claims_of_members_that_do_not_answer_because_it_may_wait_for_them() -> None:
    assert claims(member(1), ended(2), phase=Phase.HELD) == ["data-2", "data-3"]


@pytest.mark.parametrize("leader", [ended(1), silent(1, 1)], ids=["ended", "silent"])
def test_claims_are_read_in_the_first_round_without_the_leader_because_it_may_fail_over(leader) -> None:
    assert claims(leader, member(2), ended(3)) == ["data-1", "data-3"]


def test_claims_are_read_for_a_forced_switchover_because_it_may_give_copies_up() -> None:
    assert claims(member(1), member(2, switchover="force:web-2"), ended(3)) == ["data-3"]


def test_copy_without_a_claim_causes_no_request() -> None:
    assert claims(member(1), record=RECORD) == []


def test_forged_record_cannot_make_the_controller_read_the_claims_of_another_namespace() -> None:
    assert claims(member(1), in_sync=(replace(copy(2, claim=True), namespace="bank"),)) == []


def test_member_that_is_added_is_no_longer_behind_and_the_others_still_are() -> None:
    record = in_sync.with_member(group(second := member(2), member(3)), state(1, behind=[2, 3]).record, second)
    assert (names(record.in_sync), names(record.behind)) == ([1, 2], [3])


def with_ready(leader, *followers, record: Record = RECORD, readiness: Readiness | None = None, **fields) -> Record:
    observed = group(leader, *followers)
    return in_sync.with_ready_members(observed, replace(record, **fields), leader, readiness or Readiness())


def test_first_leader_has_data_only_once_it_is_ready() -> None:
    assert [names(with_ready(member(1, ready=ready), in_sync=()).in_sync) for ready in (False, True)] == [[], [1]]


def test_record_of_a_quiet_group_stays_the_same_so_that_it_is_not_written_again() -> None:
    assert with_ready(member(1), member(2), member(3)) == RECORD


def test_full_record_does_not_trade_one_follower_for_another_in_each_round() -> None:
    assert with_ready(member(1), member(MAX_COPIES + 1), record=FULL) == FULL


def test_follower_that_is_ready_again_after_a_restart_replaces_its_earlier_copy() -> None:
    record = with_ready(member(1), restarted := member(2, **RESTARTED), member(3))
    assert set(record.in_sync) == {copy(1), restarted.copy(NOW), copy(3)}


def test_restarted_leader_gets_no_new_copy_from_the_readiness_of_a_follower() -> None:
    record = with_ready(member(1, ready=False, **RESTARTED), member(2), record=state(1).record)
    assert (record.in_sync[0], names(record.in_sync)) == (copy(1), [1, 2])


def test_new_copy_replaces_the_one_that_an_earlier_container_has_left_behind() -> None:
    assert with_ready(member(1), member(2, **RESTARTED), record=state(1, behind=[2]).record).behind == ()


def test_new_copy_does_not_replace_that_of_another_pod_which_may_return() -> None:
    record = with_ready(member(1, **on_claim(1)), member(3, **on_claim(3)), record=state(1, 2, claims=True).record)
    assert names(record.in_sync) == [1, 2, 3]


def test_new_copy_does_not_replace_that_of_a_running_pod_on_the_same_claim() -> None:
    record = with_ready(member(1, **on_claim(1)), member(2, **on_claim(1)), record=state(1, claims=True).record)
    assert names(record.in_sync) == [1, 2]


def kind(*members, copies=(1, 2), followers: Followers = Followers.UNKNOWN, **fields) -> Followers:
    return with_ready(*members, record=state(*copies, followers=followers).record, **fields).followers


NEVER_READY = new(3, age=timings.FIRST_COPY)


def test_followers_are_replicas_once_one_is_ready_beside_the_leader() -> None:
    assert kind(member(1), member(2)) is Followers.REPLICAS


def test_followers_are_standbys_only_when_one_has_had_the_time_to_become_ready() -> None:
    assert [kind(member(1), m, copies=[1]) for m in (new(3), NEVER_READY)] == [Followers.UNKNOWN, Followers.PASSIVE]


def test_followers_of_a_group_that_declares_replication_never_become_standbys() -> None:
    assert kind(member(1, replicates=True), NEVER_READY, copies=[1]) is Followers.UNKNOWN


@pytest.mark.parametrize(
    ("pod", "record", "followers"),
    [
        ({}, {}, Followers.PASSIVE),
        ({"replicates": True}, {}, Followers.UNKNOWN),
        ({"position": Position(1)}, {}, Followers.UNKNOWN),
        ({}, {"has_positions": True}, Followers.UNKNOWN),
        ({}, {"synchronous": True}, Followers.UNKNOWN),
    ],
    ids=["nothing", "the manifest", "a position", "an earlier position", "synchronous replication"],
)
def test_any_sign_of_replication_corrects_a_record_of_standbys(pod, record, followers) -> None:
    stored_record = replace(RECORD, followers=Followers.PASSIVE, **record)
    assert in_sync.with_declared_replication(group(member(1, **pod)), stored_record).followers is followers


@pytest.mark.parametrize(
    "record",
    [NO_RECORD, RECORD, replace(RECORD, followers=Followers.UNKNOWN, has_positions=True)],
    ids=["no record", "replicas", "already recorded"],
)
def test_position_changes_no_record_that_does_not_need_it(record) -> None:
    assert in_sync.with_declared_replication(group(member(1, position=Position(1))), record) is record


def test_replicas_never_become_standbys_because_any_empty_member_could_then_lead() -> None:
    assert kind(member(1), NEVER_READY, copies=[1], followers=Followers.REPLICAS) is Followers.REPLICAS


def test_followers_are_not_judged_while_the_leader_is_not_ready_because_they_cannot_copy_it() -> None:
    assert kind(member(1, ready=False), NEVER_READY, copies=[1]) is Followers.UNKNOWN


def test_former_leader_that_is_still_reported_as_ready_does_not_make_standbys_replicas() -> None:
    readiness = Readiness({member(2).pod.uid: NOW})
    assert kind(member(1), member(2), copies=[1], readiness=readiness) is Followers.UNKNOWN


def test_copy_of_a_former_leader_that_is_no_longer_ready_does_not_make_standbys_replicas() -> None:
    assert kind(member(1), member(2, ready=False)) is Followers.UNKNOWN


def test_ready_follower_keeps_rounds_going_until_it_is_recorded() -> None:
    observed = group(member(1), member(2))
    assert [in_sync.has_unrecorded_followers(observed, r) for r in (state(1).record, RECORD)] == [True, False]


def test_group_with_a_full_record_comes_to_rest() -> None:
    assert not in_sync.has_unrecorded_followers(group(member(1), member(MAX_COPIES + 1)), FULL)


def advanced(*positions: int | None) -> list[int]:
    """Return who is in sync if members 1 and 2 have been, and the members report these positions."""
    members = (member(n, position=value and Position(value)) for n, value in enumerate(positions, start=1))
    return names(in_sync.with_advanced_copies(group(*members), state(1, 2).record).in_sync)


def test_member_is_in_sync_without_being_ready_only_if_it_is_ahead_of_all_copies_in_sync() -> None:
    assert [advanced(5, 7, position) for position in (7, 8)] == [[1, 2], [1, 2, 3]]


def test_member_without_a_position_is_neither_compared_nor_ahead() -> None:
    assert advanced(None, 7, None, 8) == [1, 2, 4]


def test_no_member_is_ahead_while_no_copy_in_sync_reports_a_position() -> None:
    assert advanced(None, None, 8) == [1, 2]


def has_followed(follower, readiness: Readiness | None = None, **fields) -> bool:
    """Return whether the copy of member 2 gets the epoch of member 1."""
    record = replace(state(2, epoch=1).record, **fields)
    return in_sync.with_epochs(group(follower), record, readiness or Readiness()).in_sync[0].epoch == 1


HAS_LOST_LEADER = member(2, view(2, 3, leader=None, term=TERM + 1))


def test_copy_gets_the_epoch_only_if_its_member_follows_the_leader() -> None:
    assert [has_followed(member(2, report)) for report in (view(1, 2), HELD)] == [True, False]


@pytest.mark.parametrize("follower", [ended(2), member(2, None)], ids=["ended", "not probed"])
def test_copy_keeps_its_epoch_without_a_report_of_its_member(follower) -> None:
    assert not has_followed(follower)


def test_copy_keeps_its_epoch_if_the_record_names_no_leader() -> None:
    assert not has_followed(member(2), leader=None)


def test_member_that_has_joined_the_leader_late_may_not_have_copied_it_yet() -> None:
    assert not has_followed(member(2), Readiness({member(2).pod.uid: NOW}))


def test_member_that_has_just_lost_the_leader_has_followed_it() -> None:
    assert has_followed(HAS_LOST_LEADER)


def test_next_term_is_no_sign_of_having_followed_once_the_controller_holds_the_election() -> None:
    assert not has_followed(HAS_LOST_LEADER, phase=Phase.HELD)


def test_service_whose_supervisor_has_restarted_may_not_follow_what_that_reports() -> None:
    assert not has_followed(member(2, adoption=Adoption()))
