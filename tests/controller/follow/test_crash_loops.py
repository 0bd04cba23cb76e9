"""A release whose service keeps restarting is rolled back, during its rollout and shortly after it."""

from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace
from typing import Any

import jsonpatch
import pytest

from testbed.samples import ring_pods
from tests.controller.follow.lab import NEW, OLD, stored
from tests.controller.follow.test_controller import ROLLING
from tests.controller.follow.test_planner import IMAGE, MONDAY_NOON, A, B, deployment
from webhook.common.objects.rollout import RolloutStage
from webhook.common.runtime.log import Log
from webhook.common.runtime.metrics import MetricsRegistry
from webhook.controller.follow.controller import FollowController
from webhook.controller.follow.planner import PROBATION, Decision, Failure, FollowState, plan_update
from webhook.controller.follow.workload import parse_workload
from webhook.controller.manager import ControllerContext
from webhook.controller.settings import ControllerSettings
from webhook.packages.images.follow_record import FollowRecord
from webhook.packages.images.habitat.release import Release
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import RingPod

MINUTE = timedelta(minutes=1)


def plan(
    tag: str, record: FollowRecord, after: timedelta, *, crashing: bool, stage: RolloutStage = RolloutStage.COMPLETE
) -> Decision:
    """Decide while the channel has release B. The record goes through its stored form."""
    latest = Release(*B.split("-"))
    failure = Failure.CRASH_LOOP if crashing else None
    return plan_update(deployment(tag, record, stage), latest, MONDAY_NOON + after, lambda *_: "", failure=failure)


def completed() -> FollowRecord:
    return plan(B, FollowRecord(B, before=A), timedelta(), crashing=False).record


@pytest.mark.parametrize(
    "stage", [RolloutStage.COMPLETE, RolloutStage.RUNNING], ids=["pods are Ready", "pods are not Ready"]
)
def test_crash_loop_soon_after_the_rollout_is_rolled_back_once(stage: RolloutStage) -> None:
    undone = plan(B, completed(), MINUTE, crashing=True, stage=stage)
    assert (undone.image, undone.record.message) == (f"{IMAGE}:{A}", f"the service of {B} keeps restarting")
    later = plan(A, undone.record, 2 * MINUTE, crashing=True)
    assert (later.state, later.image) == (FollowState.HELD, "")


def test_crash_loop_long_after_the_rollout_changes_nothing() -> None:
    late = plan(B, completed(), PROBATION, crashing=True)
    assert (late.image, late.record) == ("", FollowRecord(B, latest=B, state="current"))


@pytest.mark.parametrize("time", ["", "yesterday", "2026-12-14T12:00:00", "2999-01-01T00:00:00Z"])
def test_edited_time_ends_the_probation(time: str) -> None:
    assert plan(B, replace(completed(), completed=time), MINUTE, crashing=True).image == ""


def pod(image: str, deployment: str = "web", namespace: str = "shop") -> RingPod:
    raw = ring_pods.injected_pod("web-0", namespace)
    raw["spec"]["containers"][0]["image"] = image
    return ring_pod(ring_pods.stored(raw, owner=f"{deployment}-6d8f", labels={"pod-template-hash": "6d8f"}))


@pytest.mark.parametrize(
    ("crashing", "images"),
    [
        (pod(f"acme/web:{NEW}"), [f"acme/web:{OLD}"]),
        (pod(f"mirror.example.com/acme/web:{NEW}@sha256:{'0' * 64}"), [f"acme/web:{OLD}"]),
        (pod(f"acme/web:{OLD}"), []),
        (pod(f"acme/web:{NEW}", deployment="web-canary"), []),
        (pod(f"acme/web:{NEW}", namespace="other"), []),
    ],
    ids=["new release", "rewritten image", "previous release", "other workload", "other namespace"],
)
@pytest.mark.parametrize("failure", Failure)
def test_rollout_is_undone_only_for_its_own_new_pods(
    failure: Failure, crashing: RingPod, images: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    patches: list[Any] = []
    client: Any = SimpleNamespace(patch=lambda _path, patch, **_: patches.append(patch))
    context = ControllerContext(client, ControllerSettings(), "x", lambda: True, "me", MetricsRegistry(), Log("error"))
    controller = FollowController(context, *((lambda: [crashing]) if kind is failure else list for kind in Failure))
    raw = stored(f"acme/web:{NEW}", FollowRecord(NEW, before=OLD, state="updating")) | {"status": ROLLING}
    monkeypatch.setattr(controller, "_workloads", {"web": parse_workload(raw, "Deployment")}.items)
    controller.on_started_leading()
    assert controller._reconcile() < context.settings.follow_interval
    written = [jsonpatch.apply_patch(raw, patch) for patch in patches]
    assert [manifest["spec"]["template"]["spec"]["containers"][0]["image"] for manifest in written] == images
    assert all(failure.value in str(manifest["metadata"]) for manifest in written)
