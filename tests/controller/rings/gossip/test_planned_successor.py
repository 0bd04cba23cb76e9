"""When a leader hands over though its pod stays, and to whom."""

from __future__ import annotations

import pytest

from tests.controller.rings.gossip.supervisors import supervisor
from tests.controller.rings.members import NOW
from webhook.controller.rings.gossip.elections import planned_successor
from webhook.controller.rings.gossip.repairs import Kind, LiveSupervisor
from webhook.controller.rings.pods import Owner


def made(number: int, template: str = "a", *, kind: str = "ReplicaSet", **fields: object) -> LiveSupervisor:
    """A member whose pod a Deployment has made, or a StatefulSet. A pod of template "b" is younger than one of "a"."""
    name = f"web-{template}" if kind == "ReplicaSet" else "web"
    created = {"created": NOW - 100 + number} if template == "b" else {}
    return supervisor(number, template=template, owner=Owner("apps/v1", kind, name, name), **(created | fields))


def decided(leader: LiveSupervisor, *others: LiveSupervisor, relieved: tuple[str, ...] = ()) -> tuple[str, Kind] | None:
    found = planned_successor(leader, [leader, *others], relieved, NOW)
    return found and (found[0].identity, found[1])


@pytest.mark.parametrize("kind", ["ReplicaSet", "StatefulSet"])
def test_first_ready_pod_of_the_new_template_leads(kind: str) -> None:
    old, waiting, new = made(2, kind=kind), made(3, "b", kind=kind, ready=False), made(4, "b", kind=kind)
    assert decided(made(1, kind=kind), old, waiting, new) == ("id4", Kind.HANDOVER)
    assert decided(new, old, made(1, kind=kind), made(3, "b", kind=kind)) is None, "one hand-over for the whole rollout"


def test_pod_that_an_old_template_gets_during_a_rollout_changes_nothing() -> None:
    """One was evicted. Its successor is the youngest of all, and goes soon."""
    evicted = made(9, created=NOW)
    assert decided(made(4, "b"), made(1), evicted) is None


def test_pods_of_another_deployment_in_the_same_group_are_no_rollout() -> None:
    canary = supervisor(5, template="c", created=NOW, owner=Owner("apps/v1", "ReplicaSet", "canary-c", "c"))
    assert decided(made(1), made(2), canary) is None


def sick(number: int, seconds: float, after: float | None = 60) -> LiveSupervisor:
    return made(number, ready=False, unready_since=NOW - seconds, unhealthy_after=after)


def test_leader_that_is_not_ready_for_long_is_replaced_by_the_oldest_that_is() -> None:
    assert decided(sick(1, 61), sick(2, 5), made(4), made(3)) == ("id3", Kind.REPLACE_UNHEALTHY)


@pytest.mark.parametrize("leader", [sick(1, 59), sick(1, 9999, after=None), made(1, unhealthy_after=1)])
def test_leader_stays_before_its_time_or_without_one(leader: LiveSupervisor) -> None:
    assert decided(leader, made(2), made(3)) is None
