"""What `status` finds in lists of peers, also of rings that are seen in part."""

from __future__ import annotations

import pytest

from tests.controller.rings.reporting import DEFAULT, HERE, SHARED, A, B, C, D, codes, couple, finding, only, report
from tests.support.ring_pods import a_member, labelled_pod, stored
from webhook.controller.rings.findings import Code
from webhook.controller.rings.pods import Member, member
from webhook.diagnosis.rings.diagnosis import doubtful
from webhook.diagnosis.rings.report import Presence, Scope, Seeded


def test_pod_without_a_peer_though_others_live_is_found() -> None:
    found = report(*couple(), a_member("c", C, age=10))
    one = finding(found, Code.NO_PEER)
    assert one.pods == ("shop/c",)
    assert one.message == "c: no live peer in the list, though 2 other pods live in the ring"
    assert only(found).pods[2].seeded is Seeded.NO


def test_oldest_pod_counts_as_first_and_is_found_all_the_same_when_it_has_no_peer() -> None:
    """If its container restarts now, it is stranded (docs/notes/supervisor.md#peers)."""
    found = report(a_member("a", A, age=900), a_member("b", B, peers=[A]))
    assert finding(found, Code.NO_PEER).pods == ("shop/a",)
    assert [p.seeded for p in only(found).pods] == [Seeded.FIRST, Seeded.YES]


def test_oldest_pod_that_nobody_has_been_told_of_is_not_seeded_beside_others() -> None:
    found = report(a_member("old", C, age=900), *couple())
    assert finding(found, Code.NO_PEER).pods == ("shop/old",)
    assert [(p.member.name, p.seeded) for p in only(found).pods if p.seeded is not Seeded.YES] == [("old", Seeded.NO)]


def test_two_groups_that_do_not_name_each_other_are_islands() -> None:
    apart = a_member("c", C, peers=[D]), a_member("d", D, peers=[C]), a_member("e", "10.0.0.5", peers=[D])
    one = finding(report(*couple(), *apart), Code.ISLANDS)
    assert one.message == "2 groups that do not name each other: c, d and e | a and b"
    assert one.pods == ("shop/a", "shop/b")


def test_address_of_a_pod_that_goes_is_found_with_its_name() -> None:
    found = report(a_member("a", A, peers=[B, C]), a_member("b", B, peers=[A]), a_member("c", C, going=True))
    assert finding(found, Code.DEAD_PEER).message == "10.0.0.3, which is c, a pod that is going, is named by a"


def test_address_of_a_pod_that_is_no_member_is_found_with_its_name() -> None:
    hand = member(stored(labelled_pod("hand"), C))
    found = report(a_member("a", A, peers=[B, C]), a_member("b", B, peers=[A]), hand)
    assert codes(found) == [Code.NOT_INJECTED.code, Code.DEAD_PEER.code]
    assert found.every_finding[1].message == "10.0.0.3, which is hand, not a member, is named by a"


def test_many_dead_addresses_are_one_finding() -> None:
    dead = [f"10.9.9.{n}" for n in range(5)]
    found = report(a_member("a", A, peers=[B, *dead]), a_member("b", B, peers=[A, dead[0]]))
    one = finding(found, Code.DEAD_PEER)
    assert one.message.startswith("10.9.9.0, which no live pod of the ring has, is named by a and b; ")
    assert one.message.endswith("; 10.9.9.2, which no live pod of the ring has, is named by a; and 2 more")
    assert one.pods == ("shop/a", "shop/b")


def test_address_of_another_ring_s_pod_is_found_with_that_ring() -> None:
    other = a_member("x", C, ring="other")
    found = report(a_member("a", A, peers=[B, C]), a_member("b", B, peers=[A]), other)
    one = finding(found, Code.FOREIGN_PEER)
    assert one.message == "10.0.0.3, which is shop/x of the ring other.shop, is named by a"
    assert one.pods == ("shop/a",)


def test_own_address_in_the_list_is_found() -> None:
    found = report(a_member("a", A, peers=[A, B]), a_member("b", B, peers=[A]))
    assert finding(found, Code.OWN_ADDRESS).pods == ("shop/a",)
    alone = report(a_member("a", A, peers=[A]))
    assert codes(alone) == [Code.OWN_ADDRESS.code]


def test_same_address_with_another_port_is_another_supervisor() -> None:
    found = report(a_member("a", A, peers=[f"{B}:9639"]), a_member("b", B, peers=[A], gossip_port="9639"))
    assert codes(found) == []
    wrong = report(a_member("a", A, peers=[B]), a_member("b", B, peers=[A], gossip_port="9639"))
    assert codes(wrong) == [Code.NO_PEER.code, Code.DEAD_PEER.code]


def test_pod_that_runs_without_an_ipv4_address_is_found() -> None:
    found = report(*couple(), a_member("c", "fd00::3"))
    assert finding(found, Code.NO_IPV4).pods == ("shop/c",)


def guests() -> tuple[Member, Member]:
    """Pods of shop in the ring shared.infra; B is a member that nobody in shop has."""
    return a_member("g1", A, peers=[B], ring="shared.infra"), a_member("g2", C, peers=[A, B], ring="shared.infra")


def test_ring_that_is_known_not_to_be_shared_is_refused() -> None:
    found = report(*guests(), services=[], scope=Scope("shop", shared=frozenset({"logs.platform"})))
    one = finding(found, Code.NOT_SHARED)
    assert one.pods == ("shop/g1", "shop/g2")
    assert one.message == "not shared: shop/g1 names the ring shared.infra; shop/g2 names the ring shared.infra"
    assert found.rings == ()


@pytest.mark.parametrize("shared", [None, frozenset({"shared.infra"})], ids=["not said", "listed"])
def test_ring_of_another_namespace_is_seen_in_part_and_its_addresses_are_not_judged(
    shared: frozenset[str] | None,
) -> None:
    found = report(*guests(), services=[], scope=Scope("shop", shared=shared))
    status = only(found)
    assert (status.ring, status.in_part) == (SHARED, True)
    assert codes(found) == [Code.SEEN_IN_PART.code]
    assert status.service.presence is Presence.UNCHECKED
    assert [p.seeded for p in status.pods] == [Seeded.UNKNOWN, Seeded.YES]


def test_all_namespaces_show_a_shared_ring_whole() -> None:
    home = a_member("h", B, "infra", ring="shared", peers=[A])
    found = report(home, *guests(), scope=Scope(shared=frozenset({"shared.infra"})))
    assert codes(found) == []
    assert only(found).in_part is False
    assert [p.member.namespace for p in only(found).pods] == ["infra", "shop", "shop"]
    stale = report(*guests(), scope=Scope())
    assert codes(stale) == [Code.NO_PEER.code, Code.DEAD_PEER.code]


def test_pod_alone_in_sight_of_a_shared_ring_may_be_seeded_or_not() -> None:
    found = report(a_member("g", A, ring="shared.infra"), services=[])
    assert codes(found) == [Code.SEEN_IN_PART.code]
    assert only(found).pods[0].seeded is Seeded.UNKNOWN


def test_pod_with_an_empty_list_beside_others_in_sight_is_found_even_in_part() -> None:
    found = report(*guests(), a_member("g3", D, ring="shared.infra"), services=[])
    assert codes(found) == [Code.NO_PEER.code, Code.SEEN_IN_PART.code]
    assert found.every_finding[0].pods == ("shop/g3",)


def test_ring_at_home_is_in_doubt_only_while_a_list_names_somebody_who_is_not_in_sight() -> None:
    whole, stale = couple(), a_member("c", C, peers=[A, "10.9.9.9"])
    assert doubtful(whole, HERE) == frozenset()
    assert doubtful([*whole, stale], HERE) == {DEFAULT}
    assert doubtful([*whole, stale], Scope()) == frozenset()
    assert doubtful([*whole, stale], Scope("shop", shared=frozenset())) == frozenset()
    assert doubtful(guests(), HERE) == frozenset()


def test_ring_at_home_with_members_elsewhere_is_not_judged_by_what_is_not_in_sight() -> None:
    stale = a_member("c", C, peers=[A, "10.9.9.9"])
    found = report(*couple(), stale, scope=Scope("shop", elsewhere=frozenset({DEFAULT})))
    assert codes(found) == [Code.SEEN_IN_PART.code]
    assert codes(report(*couple(), stale)) == [Code.DEAD_PEER.code]
