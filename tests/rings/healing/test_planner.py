"""Test which repairs are planned for a ring, given its pods and the reports of their Supervisors."""

from dataclasses import replace
from typing import Any

import pytest

from testbed.rings.model.client import pod, reported, supervisor
from webhook.rings.gossip.reported import ReportedState
from webhook.rings.gossip.rumors import Health, MemberRumor
from webhook.rings.healing.planner import plan_repairs
from webhook.rings.observation.supervisors import LiveSupervisor

CONFIRMED, DEPARTED = Health.CONFIRMED, Health.DEPARTED
LED_BY_1, LED_BY_3 = reported(1, 2, 3, leader=1), reported(1, 2, 3, leader=3)


def ring(*reports: ReportedState | None) -> list[LiveSupervisor]:
    """Return the Supervisors 1, 2 and so on, with these reports."""
    return [supervisor(n, state) for n, state in enumerate(reports, 1)]


def ended(*numbers: int) -> set[str]:
    return {f"id{n}" for n in numbers}


def plan(supervisors: list[LiveSupervisor], *arguments: Any, **options: Any) -> list[str]:
    """Return the recipient, the kind, and the subject of each repair."""
    repairs = plan_repairs(supervisors, *arguments or [()], **options)
    return [f"{repair.recipient.member_id} {repair.kind.name} {repair.rumor.member}" for repair in repairs]


def test_new_pod_is_introduced_to_the_leader_of_its_group_or_else_to_the_one_that_was_probed() -> None:
    old = ring(reported(1, 2, leader=2), None)
    assert plan([*old, supervisor(3)]) == ["id3 JOIN id2", "id2 JOIN id3"]
    assert plan([*old, supervisor(3, has_leader_topology=False)]) == ["id1 JOIN id3"]


@pytest.mark.parametrize("health", [CONFIRMED, DEPARTED])
def test_live_member_that_is_considered_dead_needs_a_higher_incarnation(health: Health) -> None:
    *_, repair = plan_repairs(ring(reported(1, dead={2: health}, leader=1, incarnation=4), None), ())
    assert repair.rumor == MemberRumor("id2", pod(2).address, 5, Health.ALIVE)


@pytest.mark.parametrize(
    "reports",
    [
        [reported(1, dead={2: Health.SUSPECT}, leader=1), None],  # a suspect refutes the suspicion itself
        [reported(1, 2, 9, leader=1), None],  # a member can be outside the cluster
        [reported()],  # other pods have not started
        [LED_BY_3, LED_BY_3],  # the leader cannot be probed
    ],
)
def test_ring_gets_no_repair_unless_something_is_certainly_wrong(reports: list[ReportedState | None]) -> None:
    assert plan(ring(*reports)) == []


def test_both_halves_of_a_split_ring_are_introduced_to_the_other() -> None:
    first_half = reported(1, 2, dead={3: CONFIRMED, 4: CONFIRMED}, leader=1)
    second_half = reported(3, 4, dead={1: CONFIRMED, 2: CONFIRMED}, leader=1)
    assert {"id1 JOIN id4", "id3 JOIN id1"} <= set(plan(ring(first_half, None, second_half, None)))


def test_members_that_consider_each_other_dead_are_introduced_though_a_third_sees_both() -> None:
    """The third member has no news to spread, so the ring would stay split."""
    second, third = reported(1, 2, dead={3: CONFIRMED}, leader=1), reported(1, 3, dead={2: CONFIRMED}, leader=1)
    assert plan(ring(LED_BY_1, second, third)) == ["id2 JOIN id3", "id3 JOIN id2"]


def test_restarted_container_is_another_member_at_the_same_address() -> None:
    restarted = replace(supervisor(3), member_id="new")
    assert plan([*ring(LED_BY_1, None), restarted], ended(3)) == ["new JOIN id1", "id1 JOIN new", "id1 DEPARTURE id3"]


def test_departures_are_at_most_half_of_a_ring_within_a_minute() -> None:
    supervisors = ring(reported(1, 2, 3, 4, 5, 6, leader=1), None)
    assert plan(supervisors, ended(3, 4, 5, 6)) == [f"id1 DEPARTURE id{n}" for n in (3, 4, 5)]
    assert plan(supervisors, ended(3, 4, 5, 6), "abcdef") == []


def test_departures_are_not_limited_if_the_containers_have_restarted() -> None:
    """Other members have their addresses, so they have certainly ended. This happens when leaders crash in turn."""
    earlier = {f"id1{n}": LED_BY_1.members[f"id{n}"] for n in (1, 2, 3)}
    state, expected = replace(LED_BY_1, members=LED_BY_1.members | earlier), [f"id1 DEPARTURE {i}" for i in earlier]
    assert plan(ring(state, None, None), earlier, earlier) == expected
    assert plan(ring(state, None), {*earlier, "id3"}, earlier) == [*expected, "id1 DEPARTURE id3"]


def test_departures_are_not_limited_for_a_single_pod() -> None:
    """A ring of one cannot split, and its Supervisor needs a majority of the members that it knows."""
    assert plan(ring(LED_BY_1), ended(2, 3), "abc", single_pod=True) == [
        "id1 DEPARTURE id2",
        "id1 DEPARTURE id3",
    ]


def test_invented_members_cost_linear_time() -> None:
    """A quadratic algorithm would take minutes here."""
    invented = reported(1, 2, leader=1, dead=dict.fromkeys(range(3, 20_003), CONFIRMED))
    assert len(plan(ring(invented, None), ended(*range(3, 20_003)))) == 16
