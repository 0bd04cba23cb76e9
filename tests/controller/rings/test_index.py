"""Test that the pod index is correct whichever arrives last: a watch event, or the response to a write."""

from dataclasses import replace
from typing import Any
from unittest.mock import PropertyMock

import pytest

from testbed.rings.model.pods import RING, SHARED, numbered_pod
from testbed.samples.ring_pods import injected_pod, stored
from tests.controller.rings.harness import Api, Harness
from webhook.common.names.rings import Ring
from webhook.controller.core.index import MAX_SEPARATE_PODS, PodIndex
from webhook.rings.core.pods import Owner, RingPod

PEERS = ("10.0.0.2",)


def pod(version: int, uid: str = "one", ring: str = "default", **fields: Any) -> RingPod:
    return numbered_pod(1, resource_version=version, uid=uid, ring=Ring.from_label(ring, "shop"), **fields)


@pytest.fixture
def index() -> PodIndex:
    return PodIndex(frozenset())


def test_write_response_is_ignored_after_a_newer_event_or_a_deletion(index: PodIndex) -> None:
    """The watch can report these before the writing thread has read its response."""
    index.put(pod(3, terminating_or_finished=True))
    index.put_written(pod(2, peers=PEERS))
    index.put_written(pod(4, injected=False))
    assert index.pods(RING) == [pod(3, terminating_or_finished=True)]
    index.remove(pod(5))
    index.put_written(pod(4, peers=PEERS))
    assert (index.pods(RING), index.rings()) == ([], [])


def test_write_response_counts_until_the_watch_reports_a_newer_version(index: PodIndex) -> None:
    index.put(pod(1))
    index.put_written(pod(3, peers=PEERS))
    index.put(pod(2))
    assert [m.peers for m in index.pods(RING)] == [PEERS]
    assert index.put(pod(4, peers=PEERS, address="10.0.0.9")) == {RING}
    assert [m.address for m in index.pods(RING)] == ["10.0.0.9"]


def test_change_that_a_write_response_already_had_is_still_reconciled(index: PodIndex) -> None:
    """The response can contain a new address, for example, but it does not queue the ring."""
    index.put(pod(1, address="10.0.0.1"))
    index.put_written(pod(3, address="10.0.0.9", peers=PEERS))
    assert index.put(pod(2, address="10.0.0.9")) == {RING}
    assert index.put(pod(3, address="10.0.0.9", peers=PEERS)) == set()
    index.put_written(pod(5, ring="other"))
    assert index.put(pod(4, ring="other")) == {Ring("shop", "other")}


def test_lower_version_counts_after_a_cluster_was_restored_from_a_backup(index: PodIndex) -> None:
    index.put(pod(900, address="10.0.0.1"))
    assert index.put(pod(20, address="10.0.0.2")) == {RING}
    assert [m.address for m in index.pods(RING)] == ["10.0.0.2"]


def test_write_that_a_restore_has_undone_is_forgotten_after_the_next_list() -> None:
    """The watch never reported the write, so the informer finds no difference."""
    api = Api()
    api.objects["pods"]["shop/web-1"] = stored(injected_pod("web-1"), "10.0.0.1")
    controller = Harness(api).controller
    informer, index = controller._informers[0].informers[""], controller._index
    informer._list(informer._begin_list())
    [listed] = index.pods(RING)
    index.put_written(replace(listed, resource_version=900, peers=PEERS))
    assert index.expire_writes(listed_at=0) == [], "a write after the start of a list may be newer than the list"
    assert index.pods(RING) != [listed]
    informer._request_list()
    informer._list(informer._begin_list())
    assert index.pods(RING) == [listed]


def test_mounting_returns_the_rings_whose_pods_mount_the_object_now(index: PodIndex) -> None:
    index.put(pod(1, config_map="tuning"))
    index.put(pod(1, uid="two", ring="other", config_secret="tuning"))
    assert index.using("ConfigMap", "shop", "tuning") == {RING}
    assert index.using("Secret", "shop", "tuning") == {Ring("shop", "other")}
    assert index.using("ConfigMap", "elsewhere", "tuning") == set()
    index.put(pod(2, ring="other", config_map="tuning"))
    assert index.using("ConfigMap", "shop", "tuning") == {Ring("shop", "other")}
    index.put(pod(3, ring="other"))
    assert index.using("ConfigMap", "shop", "tuning") == set()
    index.remove(pod(1, uid="two"))
    assert index.using("Secret", "shop", "tuning") == set()


def test_pod_that_moves_to_another_ring_queues_both_rings(index: PodIndex) -> None:
    assert index.put(pod(1)) == {RING}
    assert index.put(pod(2, ring="other")) == {RING, Ring("shop", "other")}
    assert index.pods(RING) == []
    assert index.remove(pod(3)) == {Ring("shop", "other")}
    assert index.remove(pod(3)) == set()


def test_pod_of_a_ring_that_is_not_shared_is_filed_with_those_that_have_none() -> None:
    assert PodIndex(frozenset()).put(pod(1, ring="shared.infra")) == {Ring("shop", "")}
    assert PodIndex(frozenset({"shared.infra"})).put(pod(1, ring="shared.infra")) == {SHARED}


def leader(version: int, uid: str, ring: str, workload: str = "web", **fields: Any) -> RingPod:
    return pod(
        version, uid, ring, has_leader_topology=True, owner=Owner("apps/v1", "StatefulSet", workload, "u"), **fields
    )


def test_electing_separately_returns_the_workloads_pods_in_other_rings(index: PodIndex) -> None:
    old, new = leader(1, "old", "default"), leader(1, "new", "other")
    for added in (old, new, leader(1, "twin", "other"), leader(1, "else", "other", workload="db"), pod(1, "plain")):
        index.put(added)
    assert {m.uid for m in index.electing_separately(old)} == {"new", "twin"}
    assert index.electing_separately(new) == [old]
    index.put(leader(2, "old", "other"))
    assert index.electing_separately(new) == []
    index.put(leader(2, "twin", "default"))
    index.remove(old)
    assert {m.uid for m in index.electing_separately(new)} == {"twin"}


def test_workload_that_claims_thousands_of_rings_costs_no_more_than_others(index: PodIndex) -> None:
    for number in range(3 * MAX_SEPARATE_PODS):
        index.put(leader(1, f"u{number}", f"ring-{number}"))
    assert len(index.electing_separately(leader(1, "u0", "ring-0"))) == MAX_SEPARATE_PODS


def test_electing_separately_compares_only_the_pods_of_one_workload(
    index: PodIndex, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Every leader is looked up in every round. With 2,000 groups, comparing all pods would take seconds."""
    monkeypatch.setattr(RingPod, "identity", compare := PropertyMock(return_value=()))
    for number in range(50):
        index.put(last := leader(1, f"u{number}", f"ring-{number}", workload=f"web-{number}"))
    assert (index.electing_separately(last), compare.call_count) == ([], 2)
