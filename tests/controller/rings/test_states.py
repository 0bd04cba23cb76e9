"""Test how the reports of a ring's Supervisors become an annotation on its Service, Events, and metrics."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import zip_longest
from typing import Any

import pytest

from testbed.rings.model.client import GROUP, pod, reported
from testbed.rings.model.pods import NOW, RING, numbered_pod
from testbed.samples.ring_pods import with_fields
from testbed.supervisor.running.clock import Clock
from tests.controller.rings.harness import Harness
from webhook.common.names.rings import Ring
from webhook.controller.core.reconciliation import Reconciliation
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.rumors import Health
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.crash_loops import CrashLoop
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.reporting import service_state
from webhook.rings.reporting.health import NameSample, RingHealth
from webhook.rings.reporting.health_findings import health_findings
from webhook.rings.reporting.health_json import from_text, to_text
from webhook.rings.reporting.service_state import CrashingPods, GroupSummary
from webhook.rings.rounds.result import RoundResult

PODS = [pod(n, has_peers_file=False) for n in range(1, 6)]
STRANGER = numbered_pod(9, namespace="bank", ring=Ring("bank", "default"))
WHOLE = reported(1, 2, 3, 4, 5, leader=1)
SPLIT = reported(1, 2, 3, dead=dict.fromkeys((4, 5), Health.CONFIRMED), leader=1)
LOST, LAST = NameSample(2, ("web-4", "web-5")), NameSample(1, ("web-5",))


def observe(harness: Harness, *reports: Any, pods: Sequence[RingPod] = PODS, failed: Any = None) -> RingHealth | None:
    """Return the ring's health after a round with these reports from the first pods.

    `failed` maps the numbers of unreachable pods to their ProbeError.
    """
    ring, failed = pods[0].ring, {pod(n).uid: error for n, error in (failed or {}).items()}
    responding = zip_longest([p for p in pods if p.uid not in failed], reports)
    supervisors = [LiveSupervisor(p, f"id{int(p.uid[1:])}", reported=state) for p, state in responding]
    harness.watch(*pods, ring=ring)
    harness.rings.rounds.on_round(ring, RoundResult(supervisors, unreachable=failed))
    return from_text(harness.rings.healing.states.state(ring) or "")


@pytest.mark.parametrize(
    ("reports", "expected"),
    [
        ([reported(2, 3, 4, 5, leader=1)], RingHealth(5, {GROUP: "web-1"})),  # a Supervisor need not list itself
        ([SPLIT, None, None, reported(4, 5, leader=1)], RingHealth(3, {GROUP: "web-1"}, lost=LOST)),
        ([reported(1, leader=1), SPLIT], RingHealth(3, {GROUP: "web-1"}, lost=LOST)),
        ([reported(1, 2, 3, 4, leader=1)], RingHealth(4, {GROUP: "web-1"}, never_joined=LAST)),
        ([WHOLE, reported(1, 2, 3, 4, 5)], RingHealth(5, {GROUP: ""})),
        ([WHOLE, reported(1, 2, 3, 4, 5, leader=2)], RingHealth(5, {GROUP: ""})),
    ],
)
def test_state_is_that_of_the_largest_part_whatever_the_order_of_pods(
    harness: Harness, reports: Any, expected: RingHealth
) -> None:
    assert observe(harness, *reports) == expected
    assert observe(Harness(), *(reports + [None] * 5)[4::-1], pods=PODS[::-1]) == expected


def test_state_gives_a_pod_time_to_join_and_to_answer(harness: Harness, clock: Clock) -> None:
    pods, without = [*PODS[:4], pod(5, running_since=NOW, ready=False)], reported(1, 2, 3, 4, leader=1)
    for age, never_joined, unreachable in (
        (5, NameSample(), {}),
        (11, LAST, {}),
        (31, LAST, {ProbeError.CLOSED: LAST}),
    ):
        clock.now = NOW + age
        assert observe(harness, without, pods=pods).never_joined == never_joined
        assert observe(harness, without, pods=pods, failed={5: ProbeError.CLOSED}).unreachable == unreachable


def test_state_misses_an_unreachable_pod_only_if_no_member_has_its_address(harness: Harness) -> None:
    for state, never_joined in ((WHOLE, NameSample()), (reported(1, 2, 3, 4), LAST)):
        health = observe(harness, state, failed={5: ProbeError.TOKEN})
        assert (health.never_joined, health.unreachable) == (never_joined, {ProbeError.TOKEN: LAST})


def test_state_tells_a_refused_managed_token_from_one_of_the_user(harness: Harness) -> None:
    managed = replace(PODS[4], gateway=replace(PODS[4].gateway, managed_token=True))
    health = observe(harness, WHOLE, pods=[*PODS[:4], managed], failed={5: ProbeError.TOKEN})
    assert (health.refused_token, health.unreachable, harness.metric("token_refusing_pods")) == (LAST, {}, 1)


def test_state_of_a_single_pod_is_known_once_it_answers_and_until_it_ends(harness: Harness) -> None:
    assert observe(harness, pods=[pod(5, running_since=NOW, ready=False)], failed={5: ProbeError.CLOSED}) is None
    assert observe(harness, pods=PODS[4:]) == RingHealth(1)
    assert observe(harness, pods=PODS[3:], failed={5: ProbeError.UNREACHABLE}).members == 0
    assert observe(harness, pods=[pod(5, key_present=True)]) == RingHealth(1, unreachable={ProbeError.KEY: LAST})
    assert harness.metric("silent_rings", reason="key") == 1
    harness.watch()
    harness.rings.rounds.on_round(RING, RoundResult())
    assert harness.rings.healing.states.state(RING) is None


def test_node_is_lost_in_a_ring_without_leaders_unless_its_pods_stay_ready(harness: Harness, clock: Clock) -> None:
    pods = [pod(n, has_leader_topology=False, ready=True, node="ab"[n > 3]) for n in range(1, 6)]
    failed = dict.fromkeys((4, 5), ProbeError.UNREACHABLE)
    assert observe(harness, WHOLE, pods=pods, failed=failed) == RingHealth(5, stopped=LOST)
    assert observe(harness, SPLIT, pods=pods, failed=failed) == RingHealth(3, lost_nodes=NameSample(1, ("b",)))
    clock.now += 70
    blocked = RingHealth(3, never_joined=LOST, unreachable={ProbeError.UNREACHABLE: LOST})
    assert observe(harness, SPLIT, pods=pods, failed=failed) == blocked


def test_node_is_not_lost_while_one_of_its_pods_answers(harness: Harness) -> None:
    pods, state = [replace(member, node="a") for member in PODS], reported(1, 2, 3, 4, dead={5: Health.CONFIRMED})
    health = observe(harness, state, pods=pods, failed={5: ProbeError.UNREACHABLE})
    assert (health.lost_nodes, health.stopped) == (NameSample(), LAST)


def test_slow_pods_are_blamed_neither_on_their_node_nor_on_a_firewall(harness: Harness, clock: Clock) -> None:
    pods = [pod(n, has_leader_topology=False, ready=True, node="ab"[n > 3]) for n in range(1, 6)]
    for _ in range(2):
        health = observe(harness, SPLIT, pods=pods, failed=dict.fromkeys((4, 5), ProbeError.SLOW))
        assert [finding.kind.code for finding in health_findings(RING, health, pods)] == ["SlowResponse"]
        clock.now += 120
    assert list(health_findings(RING, observe(harness, WHOLE, pods=pods), pods)) == []  # They have CPU time again.


@pytest.mark.parametrize(("slow_seconds", "is_lost"), [(0, True), (300, False)], ids=["node dies", "hang ends"])
def test_failing_connections_after_a_long_hang_are_no_lost_node(harness, clock, slow_seconds, is_lost) -> None:
    pods = [pod(n, has_leader_topology=False, ready=True, node="ab"[n > 3]) for n in range(1, 6)]
    for error, seconds in (ProbeError.SLOW, slow_seconds), (ProbeError.SLOW, 10), (ProbeError.UNREACHABLE, 0):
        health = observe(harness, SPLIT, pods=pods, failed=dict.fromkeys((4, 5), error))
        clock.now += seconds
    assert bool(health.lost_nodes) is is_lost


@pytest.mark.parametrize(
    ("fields", "names_flags"),
    [({"ready": False}, False), ({"ready": False, "gateway_is_restricted": True}, True), ({}, True)],
)
def test_gateway_of_a_pod_that_starts_slowly_is_not_blamed_on_a_flag(fields, names_flags) -> None:
    [finding] = health_findings(RING, RingHealth(unreachable={ProbeError.CLOSED: LAST}), [pod(5, **fields)])
    assert ("--http-disable" in finding.advice) is names_flags


@pytest.mark.parametrize("is_new_pod", [True, False], ids=["never answered", "controller restarted"])
def test_controller_that_is_known_to_be_blocked_says_so_at_once(harness: Harness, is_new_pod: bool) -> None:
    blocked = RingHealth(unreachable={ProbeError.UNREACHABLE: LAST})
    harness.api.add_service(RING, {} if is_new_pod else {service.RING_STATE: to_text(blocked)})
    pods = [pod(5, ready=True, node="a", running_since=NOW - (2 if is_new_pod else 1000))]
    assert observe(harness, pods=pods, failed={5: ProbeError.UNREACHABLE}) == blocked


def test_round_is_requested_when_a_split_may_be_over(harness: Harness, clock: Clock) -> None:
    requested = []
    harness.rings.healing.states.request_round = requested.append
    for state in SPLIT, WHOLE:
        observe(harness, state)
    harness.rings.healing.states.reconcile(first := Reconciliation(RING, PODS))
    clock.now += first.requeue_after
    harness.rings.healing.states.reconcile(second := Reconciliation(RING, PODS))
    assert (second.requeue_after, requested) == (None, [RING])


def test_split_is_counted_once_and_ends_when_the_ring_stays_whole(harness: Harness, clock: Clock) -> None:
    """Members that are introduced across a broken network count as alive until they have missed some pings."""
    harness.api.add_service(RING)
    for state in (SPLIT, WHOLE, SPLIT, None, WHOLE):
        assert observe(harness, state).lost == LOST
        clock.now += 10
    assert (harness.metric("ring_splits_total"), harness.metric("split_rings"), harness.events) == (1, 1, [])
    assert observe(harness, WHOLE).whole
    assert (harness.metric("ring_heal_seconds_sum"), harness.metric("split_rings")) == (40, 0)
    [event] = harness.service_events()
    assert event[2:4] == ("RingHealed", f"The ring {RING} is whole again. It was split for about 54 seconds.")


def test_split_lasts_while_members_that_were_introduced_suspect_each_other(harness: Harness, clock: Clock) -> None:
    suspecting = reported(1, 2, 3, 4, dead={5: Health.SUSPECT}, leader=1)
    for state in (SPLIT, WHOLE, suspecting, WHOLE, suspecting, WHOLE, WHOLE, WHOLE):
        observe(harness, state)
        clock.now += 10
    assert (harness.metric("ring_splits_total"), harness.metric("ring_heal_seconds_sum")) == (1, 50)


def test_minority_is_lost_even_if_introductions_make_it_see_all_others(harness: Harness) -> None:
    """The cut-off pod 1 is the oldest. In the second round it has been introduced to pod 2."""
    dead, pods = Health.CONFIRMED, PODS[:3]
    majority, alone = reported(2, 3, dead={1: dead}, leader=2), reported(1, dead={2: dead, 3: dead})
    for reports in (
        [alone, majority, majority],
        [reported(1, 2, dead={3: dead}), reported(1, 2, 3, leader=2), majority],
    ):
        assert observe(harness, *reports, pods=pods).lost == NameSample(1, ("web-1",))


def test_ring_is_not_whole_while_any_two_members_consider_each_other_dead(harness: Harness) -> None:
    dead = Health.CONFIRMED
    reports = (
        reported(1, 2, 3, leader=1),
        reported(1, 2, dead={3: dead}, leader=1),
        reported(1, 3, dead={2: dead}, leader=1),
    )
    assert not observe(harness, *reports, pods=PODS[:3]).whole


def test_crash_loop_is_written_at_once_with_one_event_on_its_workload(harness: Harness, clock: Clock) -> None:
    harness.api.add_service(RING)
    for crashes in (3, 4, 7):
        crashing = LiveSupervisor(PODS[0], "id1", frozenset(), WHOLE, CrashLoop("run", crashes))
        harness.watch(*PODS)
        harness.rings.rounds.on_round(RING, RoundResult([crashing, LiveSupervisor(PODS[1], "id2", frozenset())]))
        clock.now += harness.reconcile(*PODS).requeue_after or 0
        harness.reconcile(*PODS)
    state = service_state.from_text(harness.api.annotation(RING, service.SERVICE_STATE))
    assert state == {GROUP: GroupSummary(crashing=CrashingPods(NameSample(1, ("web-1",)), "run", 6))}
    [event] = [
        event for event in harness.events if (event.regarding, event.reason) == ("ReplicaSet", "ServiceCrashLoop")
    ]
    assert "web-1: the run hook of web.default has exited at least 3 times in a row" in event.note
    assert (harness.metric("crash_looping_pods"), sum("replace" in call for call in harness.api.calls)) == (1, 2)


def test_state_requests_a_reconciliation_only_when_it_changes(harness: Harness) -> None:
    harness.watch(*PODS)
    result = RoundResult([LiveSupervisor(PODS[0], "id1", reported=WHOLE)])
    assert [harness.rings.healing.states.on_round(RING, result) for _ in range(3)] == [True, False, False]


@pytest.mark.parametrize("victim", [{"uid": "u77"}, {"key_present": True}], ids=["another id", "a ring key"])
def test_state_does_not_show_whose_address_an_invented_member_has(harness: Harness, victim: Any) -> None:
    state = reported(1, 2, 3, 4, 5, 9, leader=9)
    before = observe(harness, state)
    observe(harness, pods=[with_fields(STRANGER, **victim)])
    assert (observe(harness, state), harness.metric("merged_rings")) == (before, 0)


def test_member_is_outside_unless_it_is_a_supervisor_of_another_ring(harness: Harness) -> None:
    observe(harness, pods=[STRANGER])
    health = observe(harness, reported(1, 2, 3, 4, 5, 8, 9, leader=9))
    assert (health.merged, health.external) == (NameSample(1, ("10.0.0.9",)), NameSample(1, ("10.0.0.8",)))
    assert (health.leaders, harness.metric("merged_rings")) == ({GROUP: "10.0.0.9"}, 1)


def publish(harness: Harness, clock: Clock, *states: tuple[float, RingHealth]) -> list[float | None]:
    """Reconcile after each delay with its state, and return the seconds until the next write is due."""
    due = []
    for seconds, health in states:
        clock.now += seconds
        harness.rings.healing.states.state = lambda _, health=health: to_text(health)
        due.append(harness.reconcile(numbered_pod(1)).requeue_after)
    return due


def test_state_is_written_once_it_has_differed_for_five_seconds(harness: Harness, clock: Clock) -> None:
    harness.api.add_service(RING)
    assert publish(harness, clock, (0, RingHealth(2)), (2, RingHealth(3)), (3, RingHealth(3)), (10, RingHealth(3))) == [
        5,
        3,
        None,
        None,
    ]
    assert publish(harness, clock, (10, RingHealth(2)), (4, RingHealth(3)), (4, RingHealth(2))) == [5, None, 5]
    harness.reconcile()
    assert publish(harness, clock, (3, RingHealth(2))) == [5], "the ring was empty for a moment"
    assert harness.api.annotation(RING, service.RING_STATE) == to_text(RingHealth(3))
    assert sum("replace" in call for call in harness.api.calls) == 1


@pytest.mark.parametrize(
    ("health", "events"),
    [
        (RingHealth(unreachable={ProbeError.TOKEN: LAST}), [("Normal", "GatewayGuarded")]),
        (RingHealth(refused_token=LAST), [("Warning", "GatewayTokenRefused")]),
        (RingHealth(unreachable={ProbeError.UNREACHABLE: LAST}), [("Warning", "ControllerBlocked")]),
        (RingHealth(2, {GROUP: ""}, lost=LAST), []),
    ],
)
def test_state_causes_one_event_unless_the_controller_repairs_it(
    harness: Harness, clock: Clock, health: RingHealth, events: Any
) -> None:
    harness.api.add_service(RING)
    publish(harness, clock, *[(10, health)] * 2, *[(10, replace(health, members=9))] * 2)
    assert [event[1:3] for event in harness.service_events()] == events
    assert all(next(health_findings(RING, health)).advice in event.note for event in harness.events)


def test_state_is_removed_if_gossip_is_off(clock: Clock) -> None:
    harness = Harness(gossip="none")
    harness.api.add_service(RING, {service.RING_STATE: to_text(RingHealth(3))})
    harness.reconcile(numbered_pod(1))
    assert harness.api.annotation(RING, service.RING_STATE) is None
