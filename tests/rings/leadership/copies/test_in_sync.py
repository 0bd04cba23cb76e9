"""Test which members count as having the data."""

from __future__ import annotations

from dataclasses import replace

import pytest

from testbed.rings.model.pods import NOW
from testbed.samples.ring_pods import injected_pod, stored
from tests.rings.leadership.groups import (
    in_sync_after,
    leading,
    member,
    new,
    on_claim,
    state,
    view,
)
from webhook.rings.data_volume import DataVolume
from webhook.rings.leadership.record import MAX_COPIES
from webhook.rings.pod_parser import ring_pod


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
