"""Test which members count as having the data, and how that is stored."""

from __future__ import annotations

from dataclasses import replace

import pytest

from testbed.rings.model.pods import NOW
from testbed.samples.ring_pods import injected_pod, stored
from tests.rings.leadership.groups import copy, ended, group, leading, member, names, new, on_claim, silent, state, view
from webhook.rings.data_volume import DataVolume
from webhook.rings.leadership import record
from webhook.rings.leadership.changes.updates import updated
from webhook.rings.leadership.machine import decide
from webhook.rings.leadership.record import MAX_COPIES, Followers, Obstacle, Phase, Record
from webhook.rings.pods import ring_pod
from webhook.rings.service import LEADER_RECORDS_LENGTH


def in_sync_after(seconds: float, *members, before=None) -> list[int]:
    first = updated(group(*members), before or state())
    return names(updated(group(*members, after=seconds), first).record.in_sync)


@pytest.mark.parametrize(
    ("report", "away"),
    [(view(1, 2, 3), member(3, ready=False)), (view(1, 2, suspect=[3]), silent(3, 0))],
    ids=["not Ready", "unreachable"],
)
def test_follower_falls_behind_only_while_the_leader_serves(report, away) -> None:
    assert in_sync_after(4, leading(1, report), member(2), away) == [1, 2, 3]
    assert in_sync_after(5, leading(1, report), member(2), away) == [1, 2]
    for not_serving in (leading(1, report, ready=False), member(1, report), silent(1, 0, leader_label="true")):
        assert in_sync_after(600, not_serving, member(2), away) == [1, 2, 3]


def test_pause_of_the_leader_does_not_restart_the_time_of_a_follower_that_misses_writes() -> None:
    away = member(2), member(3, ready=False)
    first = updated(group(leading(), *away), state())
    paused = updated(group(member(1), *away, after=4), first)
    assert names(updated(group(leading(), *away, after=6), paused).record.in_sync) == [1, 2]


def test_ready_follower_that_only_the_controller_does_not_reach_stays_in_sync() -> None:
    assert in_sync_after(600, leading(), member(2), silent(3, 0)) == [1, 2, 3]


def test_follower_that_has_ended_falls_behind_at_once_and_is_remembered_if_it_has_a_volume() -> None:
    for claims, behind in ((False, []), (True, [3])):
        volumes = [on_claim(n) if claims else {} for n in range(4)]
        members = leading(**volumes[1]), member(2, **volumes[2]), ended(3, **volumes[3])
        result = updated(group(*members), state(claims=claims)).record
        assert (names(result.in_sync), names(result.behind)) == ([1, 2], behind)


def test_new_claim_of_the_same_name_does_not_become_an_older_copy() -> None:
    members = leading(**on_claim(1)), member(2, **on_claim(2)), new(3, **on_claim(3))
    result = updated(group(*members, claims_created={("shop", "data-3"): NOW - 40}), state(claims=True)).record
    assert (names(result.in_sync), result.behind) == ([1, 2], ())


def test_follower_that_has_restarted_on_its_claim_falls_behind_at_once() -> None:
    restarted = member(3, ready=False, running_since=NOW - 1, member_id="id9", **on_claim(3))
    members = leading(**on_claim(1)), member(2, **on_claim(2)), restarted
    assert in_sync_after(0, *members, before=state(claims=True)) == [1, 2]


def test_follower_falls_behind_a_leader_that_serves_while_its_supervisor_is_down() -> None:
    down = replace(silent(1, 0, leader_label="true"), is_down=True)
    for away in (member(3, ready=False), silent(3, 0)):
        assert in_sync_after(13, down, member(2), away) == [1, 2]


def test_follower_stays_in_sync_while_the_restarted_supervisor_of_the_leader_does_not_know_it() -> None:
    assert in_sync_after(600, leading(1, view(1, 2)), member(2), member(3)) == [1, 2, 3]


def test_claim_is_recorded_once_although_the_only_pod_is_deleted_before_it_is_ready() -> None:
    deleted = member(1, uid="next", terminating_or_finished=True, **on_claim(1))
    before = state(1, claims=True)
    before = replace(before, record=replace(before.record, leader=deleted.copy(NOW)))
    assert in_sync_after(1, deleted, before=before) == [1]


def test_followers_that_have_all_lost_their_leader_stay_in_sync() -> None:
    unready = member(2, ready=False), member(3, ready=False)
    assert (in_sync_after(12, leading(), *unready), in_sync_after(13, leading(), *unready)) == ([1, 2, 3], [1])
    suspecting = (member(n, view(2, 3, suspect=[1]), ready=False) for n in (2, 3))
    assert in_sync_after(600, leading(), *suspecting) == [1, 2, 3]


def test_follower_is_in_sync_once_it_is_ready_and_follows_the_leader() -> None:
    assert in_sync_after(0, leading(), member(2), new(3), before=state(1)) == [1, 2]
    assert in_sync_after(0, leading(), member(2, view(1, 2, 3, leader=None)), member(3, None), before=state(1)) == [1]


def test_leader_has_the_data_even_if_a_follower_is_reported_as_ready_first() -> None:
    first_start = replace(state(), record=replace(state().record, in_sync=()))
    assert in_sync_after(0, leading(ready=False), member(2), new(3), before=first_start) == [1, 2]


@pytest.mark.parametrize("container", [{}, {"running_since": NOW - 20, "member_id": "id9"}], ids=["same", "restarted"])
def test_member_is_not_in_sync_by_the_status_that_it_had_before_it_followed(container) -> None:
    def in_sync(before, seconds: float) -> list[int]:
        return names(updated(group(leading(), member(2, **container), after=seconds), before).record.in_sync)

    apart = updated(group(leading(), member(2, view(1, 2, leader=None), **container)), state(1, behind=[2]))
    assert [in_sync(apart, seconds) for seconds in (14, 15)] == [[1], [1, 2]]
    assert in_sync(updated(group(leading(), member(2, ready=False, **container), after=2), apart), 3) == [1, 2]


@pytest.mark.parametrize(
    ("leader", "age", "followers"),
    [
        ({"created": NOW - 30}, 30, Followers.STANDBYS),
        ({}, 30, Followers.UNKNOWN),
        ({"created": NOW - 30, **on_claim(1)}, 30, Followers.UNKNOWN),
        ({}, 600, Followers.STANDBYS),
    ],
    ids=["nothing to copy", "first copy", "older volume", "ten minutes"],
)
def test_followers_that_never_become_ready_are_standbys_unless_they_may_still_copy(leader, age, followers) -> None:
    before = state(1, followers=Followers.UNKNOWN)
    assert updated(group(leading(**leader), new(2, age=age)), before).record.followers is followers


def test_group_that_has_had_a_ready_follower_never_has_standbys() -> None:
    assert updated(group(leading(), new(2, age=9000)), state(1)).record.followers is Followers.REPLICAS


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


# -- the stored format ------------------------------------------------------------------------------------------------
FORMAT_1 = (
    '{"format":1,"groups":{"web.default":{"behind":[{"namespace":"shop","pod":"web-2","uid":"u00002"}],'
    '"dataLostAt":7,"followers":"Replicas","inSync":[{"claim":"data-1","crashedAt":5,"member":"id1","namespace":"shop",'
    '"node":"n1","onVolume":true,"pod":"web-1","since":6,"startedAt":1799999001,"uid":"u00001"}],'
    '"obstacle":"NoMemberHasData","phase":"Waiting","term":20}}}'
)


def test_format_1_is_read_and_written() -> None:
    expected = Record(
        in_sync=(replace(copy(1, 6, claim=True), crashed_at=5),),
        behind=(record.Copy(namespace="shop", pod="web-2", uid="u00002"),),
        followers=Followers.REPLICAS,
        term=20,
        phase=Phase.WAITING,
        obstacle=Obstacle.NO_DATA,
        data_lost_at=7,
    )
    assert (record.from_text(FORMAT_1), record.to_text({"web.default": expected})) == (
        {"web.default": expected},
        FORMAT_1,
    )


@pytest.mark.parametrize(
    "text", ["", "[]", "no JSON", '{"format":1,"groups":7}', FORMAT_1.replace('"format":1', '"format":2')]
)
def test_text_that_the_controller_has_not_written_is_ignored(text: str) -> None:
    assert record.from_text(text) == {}


def test_names_that_could_control_a_terminal_or_a_path_are_dropped() -> None:
    read = record.from_text(FORMAT_1.replace("web-2", "\\u001b[2J").replace("data-1", "../secrets/x"))["web.default"]
    assert (read.behind, read.in_sync[0].claim) == ((), "")


def test_records_of_groups_with_pods_come_first_and_claims_outlive_their_pods() -> None:
    podless = {f"gone{n}.default": state(claims=n == 99).record for n in range(100)}
    kept = record.from_text(record.updated_text(record.to_text(podless), {"web.default": state().record}))
    assert ({"web.default", "gone99.default"} <= kept.keys(), len(kept)) == (True, 18)
    many = record.updated_text("", {f"web{n}.default": state().record for n in range(1000)})
    assert (len(many) <= LEADER_RECORDS_LENGTH, len(record.from_text(many)) >= 100) == (True, True)


def test_leader_that_has_followed_an_empty_winner_loses_its_copy_even_if_that_one_is_held_first() -> None:
    held = view(1, 2, 3, leader=None, term=20)
    members = leading(1, view(1, 2, 3, leader=3, term=11)), member(2, held, ready=False), new(3, held)
    assert in_sync_after(0, *members, before=state(1, 2)) == [2]


def test_member_that_becomes_ready_just_after_a_cut_is_not_in_sync_yet() -> None:
    before = state(1, 2)
    for seconds, ready in ((1, False), (4, False), (5, True), (10, True)):
        back = replace(member(3, ready=ready), returned_at=NOW)
        before = decide(group(leading(), member(2), back, after=seconds), before).state
    assert names(before.record.in_sync) == [1, 2]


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
    assert (names(decision.state.record.in_sync), [notice.reason for notice in decision.notices]) == ([2], ["DataLost"])
