"""What is known of every ring, whichever comes last: an event of the watch, or the answer to a write."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from webhook.annotations.rings import Ring
from webhook.controller.rings.index import MOST_APART, Index
from webhook.controller.rings.pods import Member, Owner, member

RING = Ring("shop", "payments")


def pod(version: int, uid: str = "one", ring: str = "payments", **fields: Any) -> Member:
    metadata = {"namespace": "shop", "name": uid, "uid": uid, "labels": {"habitat.sh/ring": ring}}
    return replace(member({"metadata": metadata}), version=version, managed=True, injected=True, **fields)


def test_pod_that_is_gone_does_not_come_back_by_the_answer_to_a_write() -> None:
    """The watch may tell of the deletion before the thread that wrote has read its answer."""
    index = Index(frozenset())
    index.put(pod(1, address="10.0.0.1"))
    written = pod(2, address="10.0.0.1", peers=("10.0.0.2",))
    index.remove(pod(3))
    index.answered(written)
    assert index.members(RING) == []
    assert index.rings() == []


def test_answer_counts_until_the_watch_shows_something_newer() -> None:
    index = Index(frozenset())
    index.put(pod(1))
    index.answered(pod(3, peers=("10.0.0.2",)))
    index.put(pod(2))
    assert [m.peers for m in index.members(RING)] == [("10.0.0.2",)]
    assert index.put(pod(4, peers=("10.0.0.2",), address="10.0.0.1")) == {RING}
    assert [m.address for m in index.members(RING)] == ["10.0.0.1"]


def test_change_of_somebody_else_that_an_answer_has_brought_already_is_looked_at_all_the_same() -> None:
    """Such as an address: the answer has it, and nobody was told."""
    index = Index(frozenset())
    index.put(pod(1, address="10.0.0.1"))
    index.answered(pod(3, address="10.0.0.9", peers=("10.0.0.2",)))
    assert index.put(pod(2, address="10.0.0.9")) == {RING}
    assert index.put(pod(3, address="10.0.0.9", peers=("10.0.0.2",))) == set()
    index.answered(pod(5, ring="other"))
    assert index.put(pod(4, ring="other")) == {Ring("shop", "other")}


def test_version_that_is_lower_counts_after_a_cluster_was_restored_from_a_backup() -> None:
    index = Index(frozenset())
    index.put(pod(900, address="10.0.0.1"))
    assert index.put(pod(20, address="10.0.0.2")) == {RING}
    assert [m.address for m in index.members(RING)] == ["10.0.0.2"]


def test_rings_that_an_object_concerns_are_those_of_the_pods_that_mount_it_now() -> None:
    index = Index(frozenset())
    index.put(pod(1, config_map="tuning"))
    index.put(pod(1, uid="two", ring="other", config_secret="tuning"))
    assert index.mounting("ConfigMap", "shop", "tuning") == {RING}
    assert index.mounting("Secret", "shop", "tuning") == {Ring("shop", "other")}
    assert index.mounting("ConfigMap", "elsewhere", "tuning") == set()
    index.put(pod(2, ring="other", config_map="tuning"))
    assert index.mounting("ConfigMap", "shop", "tuning") == {Ring("shop", "other")}
    index.put(pod(3, ring="other"))
    assert index.mounting("ConfigMap", "shop", "tuning") == set()
    index.remove(pod(1, uid="two"))
    assert index.mounting("Secret", "shop", "tuning") == set()


def test_answer_that_comes_after_something_newer_changes_nothing() -> None:
    index = Index(frozenset())
    index.put(pod(1))
    index.put(pod(3, gone=True))
    index.answered(pod(2, peers=("10.0.0.2",)))
    assert [m.gone for m in index.members(RING)] == [True]


def test_pod_that_goes_over_to_another_ring_concerns_both() -> None:
    index = Index(frozenset())
    assert index.put(pod(1)) == {RING}
    assert index.put(pod(2, ring="other")) == {RING, Ring("shop", "other")}
    assert index.members(RING) == []
    assert index.remove(pod(3)) == {Ring("shop", "other")}
    assert index.remove(pod(3)) == set()


def test_pod_of_a_ring_that_is_not_shared_is_filed_with_those_that_have_none() -> None:
    here, there = Index(frozenset()), Index(frozenset({"shared.infra"}))
    assert here.put(pod(1, ring="shared.infra")) == {Ring("shop", "")}
    assert there.put(pod(1, ring="shared.infra")) == {Ring("infra", "shared")}


def leader(version: int, uid: str, ring: str, workload: str = "web", **fields: Any) -> Member:
    return pod(version, uid, ring, leader=True, owner=Owner("apps/v1", "StatefulSet", workload, "u"), **fields)


def test_pods_apart_are_those_of_the_workload_in_other_rings() -> None:
    index = Index(frozenset())
    old, new = leader(1, "old", "payments"), leader(1, "new", "other")
    for each in (old, new, leader(1, "twin", "other"), leader(1, "else", "other", workload="db"), pod(1, "plain")):
        index.put(each)
    assert {m.uid for m in index.apart_from(old)} == {"new", "twin"}
    assert index.apart_from(new) == [old]
    index.put(leader(2, "old", "other"))
    assert index.apart_from(new) == []
    index.put(leader(2, "twin", "payments"))
    index.remove(old)
    assert {m.uid for m in index.apart_from(new)} == {"twin"}


def test_looking_for_pods_apart_compares_those_of_one_workload_only(monkeypatch: pytest.MonkeyPatch) -> None:
    """Every leader is looked up in every round: with 2,000 groups, comparing all pods took seconds."""
    compared: list[Member] = []
    monkeypatch.setattr(Member, "is_apart_from", lambda one, _: bool(compared.append(one)))
    index = Index(frozenset())
    pods = [leader(1, f"u{number}", f"ring-{number}", workload=f"web-{number}") for number in range(50)]
    for each in pods:
        index.put(each)
    for each in pods:
        index.apart_from(each)
    assert len(compared) <= len(pods)


def test_workload_that_claims_thousands_of_rings_costs_no_more_than_others() -> None:
    index = Index(frozenset())
    for number in range(3 * MOST_APART):
        index.put(leader(1, f"u{number}", f"ring-{number}"))
    assert len(index.apart_from(leader(1, "u0", "ring-0"))) == MOST_APART
