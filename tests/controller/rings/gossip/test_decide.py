"""What a ring is told, out of who lives and what its Supervisors report."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

import pytest

from tests.controller.rings.gossip.supervisors import GROUP, pod, reported, supervisor
from webhook.controller.rings.gossip.decide import decide
from webhook.controller.rings.gossip.ends import Places
from webhook.controller.rings.gossip.message import ElectionRumor, Health, MemberRumor
from webhook.controller.rings.gossip.repairs import CHOICE_SECONDS, SETTLE_SECONDS, Kind, Repair
from webhook.controller.rings.gossip.reported import ReportedState
from webhook.controller.rings.pods import Owner

PLACES = Places()
CONFIRMED, DEPARTED, SUSPECT = Health.CONFIRMED, Health.DEPARTED, Health.SUSPECT


def said(messages: Iterable[Repair]) -> list[tuple[str, str, str]]:
    """Who is told, of what kind, about whom."""
    return [
        (m.to.identity, str(m.kind), m.rumor.leader if isinstance(m.rumor, ElectionRumor) else m.rumor.member)
        for m in messages
    ]


def test_new_pod_is_introduced_to_the_leader_of_its_group() -> None:
    supervisors = [supervisor(1, reported(1, 2, leader=2)), supervisor(2), supervisor(3)]
    assert said(decide(supervisors, PLACES, ())) == [("id3", "introduction", "id2"), ("id2", "introduction", "id3")]


def test_new_pod_of_a_standalone_service_is_introduced_to_the_one_that_was_asked() -> None:
    supervisors = [supervisor(1, reported(1, 2, leader=2)), supervisor(2), supervisor(3, leader=False)]
    assert said(decide(supervisors, PLACES, ())) == [("id1", "introduction", "id3")]


@pytest.mark.parametrize("health", [CONFIRMED, DEPARTED])
def test_living_member_that_is_held_for_dead_needs_a_higher_incarnation(health: Health) -> None:
    supervisors = [supervisor(1, reported(1, dead={2: health}, leader=1, incarnation=4)), supervisor(2)]
    *_, message = decide(supervisors, PLACES, ())
    assert message.rumor == MemberRumor("id2", pod(2).address, 5, Health.ALIVE)


def test_suspected_member_defends_itself() -> None:
    assert decide([supervisor(1, reported(1, dead={2: SUSPECT}, leader=1)), supervisor(2)], PLACES, ()) == []


def test_both_halves_of_a_split_ring_are_told_of_the_other() -> None:
    one = reported(1, 2, dead={3: CONFIRMED, 4: CONFIRMED}, leader=1)
    other = reported(3, 4, dead={1: CONFIRMED, 2: CONFIRMED}, leader=1)
    messages = said(decide([supervisor(1, one), supervisor(2), supervisor(3, other), supervisor(4)], PLACES, ()))
    assert ("id1", "introduction", "id4") in messages
    assert ("id3", "introduction", "id1") in messages


def test_restarted_container_is_another_member_at_the_same_address() -> None:
    says = reported(1, 2, 3, leader=1)
    restarted = replace(supervisor(3), identity="new")
    messages = said(decide([supervisor(1, says), supervisor(2), restarted], PLACES, ()))
    assert messages == [
        ("new", "introduction", "id1"),
        ("id1", "introduction", "new"),
        ("id1", "departure", "id3"),
    ]


def test_member_that_is_no_pod_is_left_alone() -> None:
    """It can be a Supervisor outside the cluster, and nothing says that it has ended."""
    assert decide([supervisor(1, reported(1, 2, 9, leader=1)), supervisor(2)], PLACES, ()) == []


def test_no_more_than_half_of_a_ring_is_reported_at_once() -> None:
    says = reported(1, 2, 3, 4, 5, 6, leader=1)
    ended = Places(ended={pod(n).address for n in (3, 4, 5, 6)})
    assert [about for _, _, about in said(decide([supervisor(1, says), supervisor(2)], ended, ()))] == [
        "id3",
        "id4",
        "id5",
    ]
    assert decide([supervisor(1, says), supervisor(2)], ended, ["a", "b", "c", "d", "e", "f"]) == []


def test_members_whose_containers_have_started_again_do_not_count_among_them() -> None:
    """Others live at their addresses, so they have certainly ended: as when each leader crashes in its turn."""
    says = reported(1, 2, 3, 11, 12, 13, leader=1)
    at = {f"id{10 + n}": replace(says.members[f"id{10 + n}"], address=pod(n).address) for n in (1, 2, 3)}
    says = replace(says, members=dict(says.members) | at)
    supervisors = [supervisor(1, says), supervisor(2), supervisor(3)]
    earlier = ["id11", "id12", "id13"]
    assert [about for _, _, about in said(decide(supervisors, PLACES, earlier))] == earlier
    assert [about for _, _, about in said(decide(supervisors[:2], Places(ended={pod(3).address}), earlier))] == [
        *earlier,
        "id3",
    ]


def test_single_pod_is_told_of_all_that_have_ended() -> None:
    """Nothing can fall apart, and it needs a majority of those that it takes for members."""
    alone = Places(one_pod=True, ended={pod(n).address for n in (2, 3)})
    messages = decide([supervisor(1, reported(1, 2, 3, leader=1))], alone, ["id7", "id8", "id9"])
    assert said(messages) == [("id1", "departure", "id2"), ("id1", "departure", "id3")]


def test_invented_members_cost_linear_time() -> None:
    """Quadratic, these take minutes."""
    invented = reported(1, 2, leader=1, dead=dict.fromkeys(range(3, 20_003), Health.CONFIRMED))
    ended = Places(ended={known.address for known in invented.members.values()} - {pod(1).address, pod(2).address})
    assert len(decide([supervisor(1, invented), supervisor(2)], ended, ())) == 16


def test_dead_leader_is_replaced_before_its_departure_is_told() -> None:
    says, ended = reported(1, 2, 3, leader=3, term=7), Places(ended={pod(3).address})
    messages = decide([supervisor(1, says), supervisor(2, says)], ended, ())
    assert said(messages) == [
        *[("id1", "succession", "id1"), ("id2", "succession", "id1")],
        *[("id1", "departure", "id3"), ("id2", "departure", "id3")],
    ]
    assert messages[0].rumor == ElectionRumor("id1", GROUP, 7, ("id1", "id2"))
    says = reported(1, 2, 3, 4, leader=3)
    not_asked = supervisor(4)
    assert {m.kind for m in decide([supervisor(1, says), supervisor(2, says), not_asked], ended, ())} == {Kind.FAILOVER}


def test_election_that_the_end_of_a_leader_has_opened_is_decided_at_once() -> None:
    supervisors = [supervisor(1, reported(1, 2, 3, candidate=2)), supervisor(2, reported(1, 2, 3, candidate=2))]
    messages = decide(supervisors, Places(leaving={pod(3).address}), (), led={GROUP: "id3"})
    assert said(messages) == [("id1", "succession", "id1"), ("id2", "succession", "id1")]
    assert {m.grace_period for m in messages} == {0.0}


def test_in_a_rollout_a_new_pod_succeeds_since_the_old_ones_go_next() -> None:
    says, new = reported(1, 2, 3, 4, leader=1), {"owner": Owner("apps/v1", "ReplicaSet", "web-2", "new")}
    supervisors = [supervisor(2, says), supervisor(3, says, **new), supervisor(4, says, ready=False, **new)]
    messages = decide(supervisors, Places(leaving={pod(1).address}), ())
    assert {about for _, _, about in said(messages)} == {"id3"}


def test_package_that_chooses_its_leader_is_only_told_of_the_departure() -> None:
    says = reported(1, 2, 3, leader=3)
    for elects in (replace(supervisor(1, says), chooses=True), supervisor(1, says, appointed=False)):
        (message,) = decide([elects, supervisor(2)], Places(ended={pod(3).address}), ())
        assert (message.to, message.rumor) == (elects, MemberRumor("id3", pod(3).address, 0, DEPARTED))


def test_half_of_a_split_ring_gets_no_leader() -> None:
    says = reported(1, 2, dead={4: CONFIRMED, 5: CONFIRMED}, leader=3)
    messages = decide([supervisor(1, says), supervisor(2, says)], Places(ended={pod(3).address}), ())
    assert all(m.kind is not Kind.FAILOVER for m in messages)


def test_leader_that_is_cut_off_is_replaced_once_it_has_stepped_down() -> None:
    others = reported(1, 2, 3, leader=1)
    lonely, stepped_down = (
        reported(1, dead={2: CONFIRMED, 3: CONFIRMED}, leader=1),
        reported(1, dead={2: CONFIRMED, 3: CONFIRMED}),
    )
    places = Places(groups={GROUP: frozenset(pod(n).address for n in (1, 2, 3))})

    def successors(said_by_leader: ReportedState) -> set[tuple[str, str]]:
        supervisors = [supervisor(1, said_by_leader), supervisor(2, others), supervisor(3, others)]
        return {(to, about) for to, kind, about in said(decide(supervisors, places, ())) if kind != "introduction"}

    assert successors(lonely) == set()
    assert successors(stepped_down) == {("id2", "id2"), ("id3", "id2")}


def test_pod_that_is_alone_is_told_that_it_lives_and_leads() -> None:
    alone = Places(one_pod=True)
    assert said(decide([supervisor(1, reported())], alone, ())) == [
        ("id1", "introduction", "id1"),
        ("id1", "result", "id1"),
    ]


def test_pod_whose_ring_has_others_that_have_not_started_is_not_alone() -> None:
    assert decide([supervisor(1, reported())], PLACES, ()) == []


def test_leader_that_cannot_be_asked_stays() -> None:
    says = reported(1, 2, 3, leader=3)
    assert decide([supervisor(1, says), supervisor(2, says)], PLACES, ()) == []


def test_member_that_hangs_in_an_election_is_told_the_result_in_its_own_term() -> None:
    done, hangs = reported(1, 2, 3, leader=2, term=5), reported(1, 2, 3, term=0)
    (message,) = decide([supervisor(1, done), supervisor(2, done), supervisor(3, hangs, ready=False)], PLACES, ())
    assert (message.kind, message.to.identity) == (Kind.RESULT, "id3")
    assert message.rumor == ElectionRumor("id2", GROUP, 0, ("id1", "id2", "id3"))


def test_of_two_results_the_one_of_most_members_holds() -> None:
    one, other = reported(1, 2, 3, leader=1), reported(1, 2, 3, leader=3)
    assert said(decide([supervisor(1, one), supervisor(2, other), supervisor(3, other)], PLACES, ())) == [
        ("id1", "result", "id3")
    ]


def test_election_that_hangs_everywhere_is_won_by_the_member_that_most_are_for() -> None:
    supervisors = [supervisor(n, reported(1, 2, 3, candidate=min(n, 2)), ready=False) for n in (1, 2, 3)]
    messages = decide(supervisors, PLACES, ())
    assert said(messages) == [(f"id{n}", "result", "id2") for n in (1, 2, 3)]
    assert {m.grace_period for m in messages} == {SETTLE_SECONDS}


def test_hook_that_chooses_gets_more_time() -> None:
    supervisors = [replace(supervisor(n, reported(1, 2, 3, candidate=2)), chooses=True) for n in (1, 2, 3)]
    assert {m.grace_period for m in decide(supervisors, PLACES, ())} == {CHOICE_SECONDS}


def test_hook_that_chooses_is_not_waited_for_without_end_after_the_end_of_a_leader() -> None:
    supervisors = [replace(supervisor(n, reported(1, 2, 3, candidate=2)), chooses=True) for n in (1, 2)]
    messages = decide(supervisors, Places(ended={pod(3).address}), (), led={GROUP: "id3"})
    elections = [m for m in messages if m.kind is not Kind.DEPARTURE]
    assert said(elections) == [("id1", "result", "id2"), ("id2", "result", "id2")]
    assert {m.grace_period for m in elections} == {CHOICE_SECONDS}


def test_pod_that_is_alone_and_holds_itself_for_departed_is_told_that_it_lives() -> None:
    """A launcher can restart its Supervisor, which keeps its id and the goodbye that it said: seen on a real one."""
    (message, *_) = decide([supervisor(1, reported(dead={1: DEPARTED}))], Places(one_pod=True), ())
    assert message.rumor == MemberRumor("id1", pod(1).address, 1, Health.ALIVE)
