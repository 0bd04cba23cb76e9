"""Actions name their targets in the scene."""

from dataclasses import replace

import pytest

from testbed.demo import node_failure, scene
from testbed.demo.actions import list_actions, next_version
from testbed.demo.director import has_recovered
from testbed.demo.snapshot import Snapshot
from tests.demo.sample import HEALTHY, with_pod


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
    assert actions["kill-leader"].heading == "Kill the leader, db A"
    assert actions["switchover"].command_line == "habitat-webhook switchover deployment/demo-db --to demo-db-b"


@pytest.mark.parametrize(
    ("node", "phase", "expected"),
    [("node-3", "ready", True), ("node-1", "ready", False), ("node-3", "starting", False)],
)
def test_node_failure_needs_a_ready_majority_on_other_nodes(node: str, phase: str, expected: bool) -> None:
    snapshot = with_pod(with_pod(HEALTHY, "db B", node="node-2"), "db C", node=node, phase=phase)
    assert node_failure.is_survivable(snapshot, snapshot.leader) is expected


def test_failures_that_no_command_causes_show_none() -> None:
    actions = list_actions(with_pod(with_pod(HEALTHY, "db B", node="node-2"), "db C", node="node-3"))
    without_command = {action.id for action in actions if action.perform and not action.command_line}
    assert without_command == {"kill-leader", "cut-network", "turn-off-node"}


def test_actions_are_unavailable_without_the_scene() -> None:
    assert {(action.perform, action.description.split()[0]) for action in list_actions(Snapshot())} == {(None, "Needs")}


def test_broken_release_can_only_be_replaced_by_one_that_works() -> None:
    broken = replace(HEALTHY, images={scene.WEB: "registry.example.com/demo/web:1.0.2-broken"})
    actions = {action.id: action for action in list_actions(broken)}
    assert actions["roll-back"].command_line.endswith("web=registry.example.com/demo/web:1.0.0")
    assert actions["change-config"].perform is None


def test_action_lasts_until_the_controller_has_dropped_the_copies_that_it_deleted() -> None:
    lagging = replace(HEALTHY, former_copies=frozenset({"demo-db-c"}))
    assert (has_recovered(HEALTHY, lagging), has_recovered(lagging, lagging)) == (False, True)
