"""What `status` says of a ring: one that is well, labels, configuration, and several rings together."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.controller.rings.reporting import DEFAULT, A, B, C, D, codes, couple, finding, only, report
from tests.support.ring_pods import a_member, injected_pod, labelled_pod, stored
from webhook.controller.rings.findings import Code
from webhook.controller.rings.pods import Member, member
from webhook.diagnosis.findings import has_errors
from webhook.diagnosis.rings.report import Presence, Scope, Seeded, State
from webhook.runtime.findings import listed


def test_ring_without_a_key_is_noted_unless_its_pods_want_none() -> None:
    kept = [replace(m, declines_key=False) for m in couple(ring_key="none")]
    found = report(*kept)
    assert codes(found) == ["NoRingKey"]
    assert not has_errors(found.every_finding)


def test_ring_whose_pods_name_each_other_has_no_findings() -> None:
    found = report(*couple(ring_key="none"))
    status = only(found)
    assert codes(found) == []
    assert (status.ring, status.in_part, status.keys) == (DEFAULT, False, ())
    assert status.service.presence is Presence.PRESENT
    assert [(p.member.name, p.state, p.seeded) for p in status.pods] == [
        ("a", State.RUNNING, Seeded.YES),
        ("b", State.RUNNING, Seeded.YES),
    ]
    assert [[(p.address, p.pod.name if p.pod else "") for p in pod.peers] for pod in status.pods] == [
        [(B, "b")],
        [(A, "a")],
    ]


@pytest.mark.parametrize("list_of_b", [[A], []], ids=["listed", "not listed"])
def test_pod_that_only_lists_others_connects_as_well_as_one_that_is_listed(list_of_b: list[str]) -> None:
    """Whoever is asked knows who asks; so C, which names A, is connected with both."""
    members = [a_member("a", A, peers=[B]), a_member("b", B, peers=list_of_b), a_member("c", C, peers=[A])]
    assert Code.ISLANDS.code not in codes(report(*members))


@pytest.mark.parametrize(
    ("pods", "state", "seeded"),
    [
        ([a_member("a", A)], State.RUNNING, Seeded.FIRST),
        ([a_member("a", A, running=False, started=True)], State.RESTARTING, Seeded.FIRST),
        ([*couple(), a_member("c", running=False)], State.STARTING, Seeded.NONE),
        ([*couple(), a_member("c", C, peers=[D], going=True)], State.GOING, Seeded.NONE),
        ([*couple(), a_member("c", C, discovery="dns")], State.RUNNING, Seeded.NONE),
    ],
)
def test_report_has_no_finding_for_a_pod_that_needs_no_list(pods: list[Member], state: State, seeded: Seeded) -> None:
    found = report(*pods)
    assert (codes(found), only(found).pods[-1].state, only(found).pods[-1].seeded) == ([], state, seeded)


def test_pods_with_discovery_dns_are_stranded_until_a_managed_one_is_ready() -> None:
    lost = a_member("c", C, discovery="dns", running=False, started=True)
    waits = a_member("a", A, ready=False)
    assert finding(report(waits, lost), Code.NOTHING_TO_JOIN).pods == ("shop/c",)
    elsewhere = a_member("b", B, "other", ring="default.shop", peers=[A])
    assert Code.NOTHING_TO_JOIN.code in codes(report(lost, elsewhere, scope=Scope()))
    assert codes(report(a_member("a", A), lost)) == []
    assert codes(report(waits, a_member("c", C, discovery="dns"))) == [], "it runs, so it has found somebody"


@pytest.mark.parametrize("discovery", [{"discovery": "none"}, {"peer": "192.0.2.1"}], ids=["none", "external"])
def test_pod_of_another_discovery_is_in_no_ring(discovery: dict[str, str]) -> None:
    found = report(a_member("a", A, **discovery))
    assert (codes(found), found.rings) == ([], ())
    assert [p.member.name for p in found.outside] == ["a"]


def test_pod_labelled_by_hand_is_found_and_is_no_member() -> None:
    hand = member(stored(labelled_pod("hand"), C))
    found = report(*couple(), hand)
    assert finding(found, Code.NOT_INJECTED).pods == ("shop/hand",)
    pod = only(found).pods[2]
    assert (pod.state, pod.seeded) == (State.NOT_INJECTED, Seeded.NONE)


def test_pods_labelled_by_hand_alone_need_no_service() -> None:
    found = report(member(stored(labelled_pod("hand"), A)), services=[])
    assert codes(found) == [Code.NOT_INJECTED.code]


@pytest.mark.parametrize("label", ["habitat.sh/ring", "habitat.sh/service"])
def test_member_that_has_lost_a_label_is_found(label: str) -> None:
    found = report(*couple(), member(stored(injected_pod("c"), C, labels={label: None})))
    one = finding(found, Code.LABEL_REMOVED)
    assert one.pods == ("shop/c",)
    assert label in one.message


def test_label_that_is_no_ring_s_name_is_found() -> None:
    for pod in (injected_pod("odd"), labelled_pod("odd")):
        found = report(member(stored(pod, A, labels={"habitat.sh/ring": "Default_Ring"})))
        one = finding(found, Code.NOT_A_RING)
        assert one.message == "no ring's name: shop/odd has habitat.sh/ring=Default_Ring"
        assert found.rings == ()


def test_report_notes_different_generations_of_the_same_configuration_only() -> None:
    a, b = couple(config_map="web", generation="aaaa")
    found = report(a, replace(b, generation="bbbb"))
    assert finding(found, Code.ROLLOUT).message == "2 versions of the ConfigMap web (aaaa: a, bbbb: b)"
    assert not has_errors(found.every_finding)
    assert codes(report(a, replace(b, config_map="other", generation="bbbb"))) == []
    assert codes(report(a, replace(b, generation=None))) == []


def test_rings_are_in_order_and_what_is_in_none_comes_last() -> None:
    found = report(
        a_member("z", A, "shop", ring="b"),
        a_member("y", B, "shop", ring="a"),
        a_member("x", C, "cart"),
        a_member("w", D, "shop", discovery="none"),
        scope=Scope(),
    )
    assert [str(status.ring) for status in found.rings] == ["default.cart", "a.shop", "b.shop"]
    assert [p.member.name for p in found.outside] == ["w"]
    assert codes(found) == []


def test_names_in_a_sentence_are_three_and_a_number() -> None:
    assert [listed(list("abcde")[:n]) for n in range(1, 6)] == [
        "a",
        "a and b",
        "a, b and c",
        "a, b, c and 1 more",
        "a, b, c and 2 more",
    ]


def test_pods_of_other_namespaces_are_named_in_full() -> None:
    members = [a_member(f"g{n}", f"10.0.1.{n}", ring="shared.infra") for n in range(2)]
    found = report(*members, a_member("h", A, "infra", ring="shared"), scope=Scope())
    assert finding(found, Code.NO_PEER).message.startswith("h, shop/g0 and shop/g1: ")
