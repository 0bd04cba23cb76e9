"""Test the label habitat.sh/follower, and the responses to switchover requests."""

from dataclasses import replace
from typing import Any

import jsonpatch
import pytest

from testbed.rings.model.pods import RING
from tests.controller.rings.harness import Harness
from tests.controller.rings.test_leaders import ONE, THREE, TWO, as_leader, replaced, report
from webhook.common.names.keys import SWITCHOVER, SWITCHOVER_REFUSED
from webhook.inject.membership import FOLLOWER_LABEL, LEADER_LABEL
from webhook.rings.core.pods import LEADS, RingPod
from webhook.rings.leaders.effects.follower_label import follower_changes
from webhook.rings.leaders.effects.labels import LabelChange
from webhook.rings.leaders.effects.switchover_responses import SwitchoverResponse
from webhook.rings.leaders.state import ChangeReason, Leadership
from webhook.rings.leaders.switchover import Refusal


def as_follower(pod: RingPod, **fields: Any) -> RingPod:
    return replace(pod, follower_label="true", **fields)


@pytest.mark.parametrize(
    ("pod", "leader", "follows"),
    [
        (TWO, ONE, True),
        (as_follower(TWO), ONE, None),
        (TWO, None, None),
        (as_follower(TWO), None, None),
        (replace(TWO, ready=False), ONE, None),
        (as_follower(TWO, ready=False), ONE, False),
        (as_follower(TWO, terminating_or_finished=True), ONE, False),
        (as_follower(TWO), TWO, False),
        (as_leader(as_follower(TWO)), None, False),
    ],
)
def test_label_is_on_ready_members_that_do_not_lead(pod: RingPod, leader: RingPod | None, follows: bool | None) -> None:
    changes = follower_changes([pod], Leadership(leader.uid if leader else ""))
    assert [change.follows for change in changes] == ([] if follows is None else [follows])


def test_label_is_removed_from_a_ready_pod_that_the_group_has_lost() -> None:
    [change] = follower_changes([as_follower(TWO)], Leadership(ONE.uid, dead=frozenset({TWO.uid})))
    assert not change.follows


def test_new_leader_loses_the_label_in_the_write_that_makes_it_the_leader() -> None:
    pod = {"metadata": {"uid": "u", "labels": {FOLLOWER_LABEL: "true"}}}
    assert jsonpatch.apply_patch(pod, LabelChange("shop", "web-1", "u", LEADS).operations())["metadata"]["labels"] == {
        LEADER_LABEL: LEADS
    }


def test_label_is_removed_if_gossip_is_off() -> None:
    harness = Harness(gossip="none")
    harness.reconcile(as_follower(ONE), TWO)
    [(name, operations)] = harness.api.patches
    assert (name, operations[-1]) == ("web-1", {"op": "remove", "path": "/metadata/labels/habitat.sh~1follower"})


def switchover_responses(harness: Harness) -> list[tuple[str, str]]:
    """Return the pod and the refusal code ("" for success) of each switchover response since the last call."""
    patches, harness.api.patches = harness.api.patches, []
    writes = ((name, operation) for name, operations in patches for operation in operations)
    return [
        (name, operation["value"])
        for name, operation in writes
        if operation["op"] == "add" and operation["path"].endswith("-refused")
    ]


def test_request_is_removed_once_the_next_leader_has_the_label(harness: Harness) -> None:
    harness.api.add_service(RING)
    requesting = replace(ONE, switchover="any")
    report(harness, as_leader(requesting), as_follower(TWO), not_leading={ONE.uid})
    report(harness, requesting, as_follower(TWO), not_leading={ONE.uid})
    assert switchover_responses(harness) == []
    report(
        harness,
        as_follower(requesting),
        as_leader(TWO),
        leader=TWO,
        change=replaced(ONE, ChangeReason.SWITCHOVER, request=(ONE.uid, "any")),
    )
    assert switchover_responses(harness) == [("web-1", "")]
    assert "SwitchoverRefused" not in {event.reason for event in harness.events}


def test_request_on_a_pod_that_led_earlier_is_refused(harness: Harness) -> None:
    pods = as_follower(ONE, switchover="any"), as_leader(TWO)
    report(harness, *pods, leader=TWO, change=replaced(ONE, ChangeReason.SWITCHOVER))
    assert switchover_responses(harness) == [("web-1", "NotTheLeader")]


def test_forced_request_stays_until_its_pod_has_the_label(harness: Harness) -> None:
    report(harness, as_leader(ONE), as_follower(TWO, switchover="force:web-2"), leader=ONE)
    assert switchover_responses(harness) == []
    report(harness, as_follower(ONE), as_leader(TWO, switchover="force:web-2"), leader=TWO)
    assert switchover_responses(harness) == [("web-2", "")]


def test_refused_request_gets_a_code_and_an_event(harness: Harness) -> None:
    harness.api.add_service(RING)
    pods = as_leader(ONE, switchover="web-2"), replace(TWO, ready=False), as_follower(THREE, switchover="any")
    report(harness, *pods, leader=ONE, refusals={(ONE.uid, "web-2"): Refusal.TARGET_NOT_READY})
    assert sorted(switchover_responses(harness)) == [("web-1", "TargetNotReady"), ("web-3", "NotTheLeader")]
    assert any(Refusal.TARGET_NOT_READY.explanation in event.note for event in harness.service_events())


def test_refusal_of_an_earlier_request_does_not_apply_to_the_next(harness: Harness) -> None:
    report(
        harness, as_leader(ONE, switchover="web-2"), leader=ONE, refusals={(ONE.uid, "any"): Refusal.TARGET_REQUIRED}
    )
    assert switchover_responses(harness) == []


def test_response_does_not_remove_a_newer_request() -> None:
    operations = SwitchoverResponse(replace(ONE, switchover="web-2"), Refusal.TARGET_NOT_READY).operations()

    def annotations_after(request: str) -> dict[str, str]:
        pod = {"metadata": {"uid": ONE.uid, "annotations": {SWITCHOVER: request}}}
        return jsonpatch.apply_patch(pod, operations)["metadata"]["annotations"]

    assert annotations_after("web-2") == {SWITCHOVER_REFUSED: "TargetNotReady"}
    with pytest.raises(jsonpatch.JsonPatchTestFailed):
        annotations_after("web-3")
