"""Test when a running leader hands over, and which member succeeds a leader."""

from dataclasses import replace
from typing import Any

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import group, member, names, on_claim, state, view
from webhook.rings.core.pods import Owner
from webhook.rings.gossip.reported import Process
from webhook.rings.leaders.changes.failover import choose_successor
from webhook.rings.leaders.changes.succession import RunningLeader, plan_handover
from webhook.rings.leaders.changes.updates import updated
from webhook.rings.leaders.data.order import best_successor
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.state import ChangeReason
from webhook.rings.leaders.switchover import Refusal
from webhook.rings.observation.crash_loops import CrashLoop

CRASHING, WITH_HOOK = {"crash_loop": CrashLoop("run", 3)}, {"hooks": frozenset({"suitability"})}


def a_member(number: int, template: str = "a", *, kind: str = "ReplicaSet", ready_for: float = 100, **fields: Any):
    """Return a member whose pod a Deployment or a StatefulSet has created from a template."""
    name = f"web-{template}" if kind == "ReplicaSet" else "web"
    ready = {"ready_since": NOW - ready_for} if fields.get("ready", True) else {}
    return member(
        number, view(leader=9), template_hash=template, owner=Owner("apps/v1", kind, name, name), **ready, **fields
    )


def state_of(*members: Member, leader: int = 1, replaced: tuple[str, ...] = ()):
    return replace(state(*names(m.copy(NOW) for m in members), leader=leader), replaced_at=dict.fromkeys(replaced, NOW))


def handover(leader: Member, *others: Member, replaced: tuple[str, ...] = ()) -> Any:
    """Return the successor's id and the reason of the handover, or else the refusal, or None if the leader stays."""
    plan = plan_handover(RunningLeader(group(leader, *others), state_of(leader, *others, replaced=replaced), leader))
    return plan and ((plan.choice.member_id, plan.rule.reason) if isinstance(plan.choice, Member) else plan.choice)


def successor(*members: Member, former: Member | None = None) -> str:
    former = former or a_member(9, terminating_or_finished=True)
    before = state_of(*members, leader=names([former.copy(NOW)])[0])
    return best_successor(group(former, *members), before, members).member_id


@pytest.mark.parametrize("kind", ["ReplicaSet", "StatefulSet"])
def test_leader_stays_when_a_pod_of_a_new_template_is_ready(kind: str) -> None:
    assert handover(a_member(1, kind=kind), a_member(2, kind=kind), a_member(3, "b", kind=kind, created=NOW)) is None


def test_deleted_leader_hands_over_to_the_member_that_has_been_ready_longest() -> None:
    others = a_member(2, "b", ready_for=5), a_member(3, "b", ready_for=50), a_member(4, "b", ready=False)
    assert handover(a_member(1, terminating_or_finished=True), *others) == ("id3", ChangeReason.POD_DELETED)


def test_member_that_was_ready_last_succeeds_if_none_is_ready() -> None:
    earlier, later = a_member(2, ready=False, unready_since=NOW - 9), a_member(3, ready=False, unready_since=NOW - 2)
    assert successor(earlier, later) == "id3"


def test_deleted_leader_waits_for_a_ready_member() -> None:
    assert handover(a_member(1, terminating_or_finished=True), a_member(2, ready=False)) is None


def test_deleted_leader_with_a_suitability_hook_stops_before_its_followers_are_compared() -> None:
    assert handover(a_member(1, terminating_or_finished=True, **WITH_HOOK), a_member(2, **WITH_HOOK)) is None


def test_leader_whose_kubelet_hangs_hands_over_to_a_member_on_another_node() -> None:
    lost = {"ready": False, "node_lost": True}
    assert handover(a_member(1, **lost), a_member(2, **lost), a_member(3)) == ("id3", ChangeReason.KUBELET_LOST)
    assert handover(a_member(1, **lost), a_member(2, **lost)) is None


def test_canary_of_a_paused_deployment_leads_only_if_no_other_member_can() -> None:
    """All stable pods have been replaced since, so the canary is the oldest, and has been Ready longest."""
    canary = a_member(1, "b", ready_for=900)
    assert successor(canary, a_member(3, ready_for=5), former=a_member(2)) == "id3"
    assert successor(canary, a_member(3, ready=False), former=a_member(2)) == "id1"


def test_canary_of_a_partitioned_stateful_set_does_not_succeed_even_another_canary() -> None:
    canaries = [a_member(n, "b", kind="StatefulSet", ready_for=900) for n in (1, 2)]
    assert (
        successor(canaries[0], a_member(0, kind="StatefulSet", ready_for=5, created=NOW), former=canaries[1]) == "id0"
    )


def test_member_that_has_been_ready_precedes_one_that_has_only_started() -> None:
    assert successor(a_member(1, ready=False, unready_since=NOW - 2000), a_member(2, ready=False)) == "id2"


def test_member_whose_service_has_crashed_comes_last() -> None:
    assert successor(a_member(1, ready_for=900, crashed_at=NOW - 1), a_member(2, ready=False)) == "id2"
    assert successor(a_member(1, ready_for=900, **CRASHING), a_member(2, ready=False)) == "id2"


def test_leadership_of_a_stateless_group_does_not_move_in_circles_when_each_leader_crashes() -> None:
    members = a_member(1, crashed_at=NOW, stateless=True), a_member(2, stateless=True)
    for replaced, expected in (((), "id2"), (("id2",), "id1")):
        chosen = choose_successor(
            group(*members), state_of(*members, replaced=replaced), members, ChangeReason.SERVICE_CRASHED
        )
        assert chosen.member_id == expected


def unhealthy(number: int, seconds: float, after: float | None = 60, **fields: Any) -> Member:
    return a_member(number, ready=False, unready_since=NOW - seconds, unhealthy_after=after, **fields)


@pytest.mark.parametrize(
    ("pid", "started", "follower", "is_replaced"),
    [
        (7, 900, a_member(2), True),
        (7, 900, unhealthy(2, 1), True),
        (7, 900, unhealthy(2, 57), True),
        (7, 900, unhealthy(2, 60), False),
        (7, 30, unhealthy(2, 28), False),
        (7, 59, a_member(2, ready_for=1), False),
        (7, 63, a_member(2), True),
        (None, 900, a_member(2), False),
    ],
    ids=["broken", "outlasted", "hangs", "all fail", "loads", "has just loaded", "broke after its start", "stops"],
)
def test_redis_is_replaced_only_for_a_fault_of_its_own(pid, started, follower, is_replaced) -> None:
    leader = unhealthy(1, 61, reads_replication_field=True, process=Process(pid, NOW - started, has_ended_before=True))
    assert (handover(leader, follower) is not None) == is_replaced


@pytest.mark.parametrize("pid", [7, None])
@pytest.mark.parametrize(
    ("leader_started", "follower_started", "is_replaced"),
    [(900, 498, True), (498, 498, False), (900, 900, False), (900, 200, False), (None, 498, False)],
    ids=["cannot stop", "loads", "all save", "the follower was slow, too", "not known"],
)
def test_redis_that_cannot_restart_in_its_new_role_is_replaced(pid, leader_started, follower_started, is_replaced):
    """The leader was appointed 500 s ago."""
    leader = unhealthy(1, 495, reads_replication_field=True, process=Process(pid, NOW - 498, has_ended_before=True))
    leader = replace(leader, service_started_at=NOW - leader_started if leader_started else None)
    follower = replace(unhealthy(2, 495), service_started_at=NOW - follower_started)
    assert (handover(leader, follower) is not None) == is_replaced


def test_redis_that_still_saves_is_not_replaced_by_a_follower_that_has_crashed_instead():
    leader = unhealthy(1, 495, reads_replication_field=True, process=Process(None, NOW - 498, has_ended_before=True))
    leader, follower = replace(leader, service_started_at=NOW - 900), unhealthy(2, 495, **on_claim(2))
    before = state(1, 2, claims=True)
    crashed = group(leader, replace(follower, service_started_at=NOW - 498, crashed_at=NOW - 499))
    assert plan_handover(RunningLeader(crashed, updated(crashed, before), leader)).choice is None


@pytest.mark.parametrize(
    ("followers", "expected"),
    [
        ([(125, 123), (115, 113)], "id3"),
        ([(125, 123), (100, 499)], None),
        ([(101, 60), (100, 50)], None),
        ([(104, 102), (0, 499)], None),
        ([(125, 60), (115, 50)], None),
        ([(100, 499), (100, 499)], None),
    ],
    ids=["cannot stop", "the later one saves", "it has just saved", "it still runs", "all save slowly", "all fail"],
)
def test_redis_that_cannot_restart_for_a_new_setting_is_replaced(followers, expected):
    """Each follower has the seconds since it was last Ready, and since its process has started."""
    leader = unhealthy(1, 100, reads_replication_field=True, process=Process(None, NOW - 102, has_ended_before=True))
    others = [
        replace(unhealthy(number, unready) if unready else a_member(number), service_started_at=NOW - started)
        for number, (unready, started) in enumerate(followers, 2)
    ]
    plan = handover(replace(leader, service_started_at=NOW - 499), *others)
    assert (plan and plan[0]) == expected


def test_redis_that_cannot_restart_for_a_new_setting_waits_for_a_later_follower_that_does_not_answer():
    leader = unhealthy(1, 100, reads_replication_field=True, process=Process(None, NOW - 102, has_ended_before=True))
    early = replace(unhealthy(2, 104), service_started_at=NOW - 102)
    silent = replace(unhealthy(3, 100), supervisor=None, unreachable_since=NOW - 1)
    assert handover(replace(leader, service_started_at=NOW - 499), early, silent) is None


def test_unhealthy_leader_is_replaced_by_a_member_that_was_not_replaced_itself() -> None:
    others = unhealthy(2, 5), a_member(3), a_member(4)
    assert handover(unhealthy(1, 61), *others, replaced=("id3",)) == ("id4", ChangeReason.NOT_READY)


def test_unhealthy_leader_is_replaced_although_its_followers_are_not_ready_without_it() -> None:
    assert handover(unhealthy(1, 61), unhealthy(2, 60)) == ("id2", ChangeReason.NOT_READY)


@pytest.mark.parametrize(
    "leader",
    [unhealthy(1, 59), unhealthy(1, 9999, after=None), unhealthy(1, 9999, after=501), a_member(1, unhealthy_after=1)],
)
def test_leader_stays_until_it_has_been_unhealthy_for_the_configured_time(leader: Member) -> None:
    assert handover(leader, a_member(2), a_member(3)) is None


@pytest.mark.parametrize(
    ("leader", "others", "expected"),
    [
        ({"switchover": "any"}, [a_member(2, ready_for=5), a_member(3)], ("id3", ChangeReason.SWITCHOVER)),
        ({"switchover": ""}, [a_member(2)], ("id2", ChangeReason.SWITCHOVER)),
        ({"switchover": "web-2"}, [a_member(2, "b", **WITH_HOOK), a_member(3)], ("id2", ChangeReason.SWITCHOVER)),
        ({"switchover": "web-1"}, [a_member(2)], Refusal.ALREADY_LEADS),
        ({"switchover": "web-9"}, [a_member(2)], Refusal.NO_SUCH_MEMBER),
        ({"switchover": "web-2"}, [a_member(2, namespace="bank")], Refusal.NO_SUCH_MEMBER),
        ({"switchover": "web-2"}, [a_member(2, ready=False), a_member(3)], Refusal.TARGET_NOT_READY),
        ({"switchover": "web-2"}, [a_member(2, **CRASHING)], Refusal.TARGET_CRASHES),
        ({"switchover": "any"}, [a_member(2, ready=False)], Refusal.NO_READY_MEMBER),
        ({"switchover": "any"}, [a_member(2, **CRASHING)], Refusal.NO_READY_MEMBER),
        ({"switchover": "any", **WITH_HOOK}, [a_member(2, **WITH_HOOK)], Refusal.TARGET_REQUIRED),
    ],
)
def test_switchover_is_done_or_refused_with_a_reason(leader: Any, others: list[Member], expected: Any) -> None:
    assert handover(a_member(1, **leader), *others) == expected
