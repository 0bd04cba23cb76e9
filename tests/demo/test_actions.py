"""Actions name their targets in the scene."""

from __future__ import annotations

from dataclasses import replace

import pytest

from testbed.demo import node_failure
from testbed.demo.actions import list_actions, next_version
from testbed.demo.snapshot import Snapshot
from testbed.demo.task import TaskError
from tests.demo.sample import HEALTHY, sample_pod, with_pod


@pytest.mark.parametrize(
    ("image", "following"),
    [
        ("core/redis:4.0.14", "core/redis:4.0.15"),
        ("core/redis:4.0.14-20260101000000", "core/redis:4.0.15-20260101000000"),
        ("core/redis", "core/redis:2"),
        ("registry.example.com:5000/core/redis", "registry.example.com:5000/core/redis:2"),
        ("core/redis:stable", "core/redis:stable.1"),
        ("core/redis:7@sha256:0123", "core/redis:8"),
    ],
)
def test_next_version_has_another_tag(image: str, following: str) -> None:
    assert next_version(image) == following


def test_actions_target_the_scene_although_another_ring_has_a_leader() -> None:
    other = with_pod(Snapshot(), "consul A", ring="habitat-demo/consul", leads=True)
    actions = {action.id: action for action in list_actions(replace(HEALTHY, pods=(*other.pods, *HEALTHY.pods)))}
    assert actions["kill-leader"].heading == "Kill the leader, redis A"
    assert actions["switchover"].command_line == "habitat-webhook switchover deployment/demo-redis --to demo-redis-b"


@pytest.mark.parametrize(
    ("nodes", "replaced"),
    [(("node-2", "node-3"), "redis B"), (("node-2", "node-1"), "redis C"), (("node-1", "node-1"), None)],
)
def test_node_failure_leaves_a_follower_with_the_data(nodes: tuple[str, str], replaced: str | None) -> None:
    failure = node_failure.plan(with_pod(with_pod(HEALTHY, "redis B", node=nodes[0]), "redis C", node=nodes[1]))
    assert (failure and failure.replaced.nickname) == replaced


def test_node_failure_fails_if_the_new_leader_lacks_an_old_entry() -> None:
    with pytest.raises(TaskError, match="redis D leads, but lacks 1 of the 2 entries"):
        node_failure.judge(sample_pod("redis D"), frozenset({1, 2}), frozenset({1, 2}), frozenset({2, 3}))


@pytest.mark.parametrize(("entries", "text"), [({1, 2}, "has all 2 entries"), ({1}, "but lacks the last 1 from")])
def test_node_failure_claims_all_entries_only_if_none_is_lost(entries: set[int], text: str) -> None:
    assert text in node_failure.judge(sample_pod("redis D"), frozenset({1}), frozenset({1, 2}), frozenset(entries))


def test_failures_that_no_command_causes_show_none() -> None:
    actions = list_actions(with_pod(HEALTHY, "redis C", node="node-2"))
    without_command = {action.id for action in actions if action.perform and not action.command_line}
    assert without_command == {"kill-leader", "cut-network", "turn-off-node"}


def test_actions_are_unavailable_without_the_scene() -> None:
    assert {(action.perform, action.description.split()[0]) for action in list_actions(Snapshot())} == {(None, "Needs")}
