"""The next step for a workload, in every state that it can be in."""

import re
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import pytest

from testbed.manual.page import DOCS
from tests.controller.follow.lab import manifest, stored
from webhook.common.objects.rollout import Rollout, RolloutStage, parse_rollout
from webhook.controller.follow.planner import (
    ChannelResult,
    Decision,
    FollowState,
    ImageBuilding,
    QueryFailure,
    plan_update,
)
from webhook.controller.follow.workload import Workload, label_value, parse_workload
from webhook.diagnosis.channels import FollowerStatus
from webhook.packages.images.follow_record import FollowRecord
from webhook.packages.images.habitat.release import Release

IMAGE = "registry.example.com:5000/acme/web"
A, B, C = "1.0.0-20260101000000", "1.1.0-20260201000000", "1.2.0-20260301000000"
CLOSED = "Mon 13:00-14:00"
MONDAY_NOON = datetime(2026, 12, 14, 12, tzinfo=UTC)


def deployment(
    tag: str = A, record: FollowRecord | None = None, stage: RolloutStage = RolloutStage.COMPLETE, **spec: Any
) -> Workload:
    """Return a Deployment that runs a release, with the controller's record."""
    annotations = {"habitat.sh/follow": spec.pop("channel", ""), "habitat.sh/follow-window": spec.pop("window", "")}
    raw = stored(tag if "/" in tag else f"{IMAGE}:{tag}", record, **spec)
    raw["metadata"]["annotations"] |= {name: value for name, value in annotations.items() if value}
    updated = {"replicas": 1, "updatedReplicas": 1}
    raw["status"] = updated | {"availableReplicas": int(stage is RolloutStage.COMPLETE)}
    workload = parse_workload(raw, "Deployment")
    return replace(workload, rollout=Rollout(stage)) if stage is RolloutStage.STALLED else workload


def plan(workload: Workload, latest: str | QueryFailure | None, missing: ImageBuilding | str | None = "") -> Decision:
    """Plan an update. `latest` is a tag, or any other text if the channel has no release."""
    result: ChannelResult | None = latest
    if isinstance(latest, str) and latest[-14:].isdigit():
        result = Release(*latest.split("-"))
    return plan_update(workload, result, MONDAY_NOON, lambda *_: missing)


@pytest.mark.parametrize(
    ("workload", "latest", "state", "tag"),
    [
        (deployment(A), A, FollowState.CURRENT, ""),
        (deployment(A), B, FollowState.UPDATING, B),
        (deployment(B), A, FollowState.UPDATING, A),
        (deployment(A, stage=RolloutStage.RUNNING), B, FollowState.UPDATING, ""),
        (deployment(A, stage=RolloutStage.STALLED), B, FollowState.UPDATING, B),
        (deployment(A), None, FollowState.UNKNOWN, ""),
        (deployment(A), "it is private", FollowState.NO_RELEASE, ""),
        (deployment(A, FollowRecord(A)), B, FollowState.UPDATING, B),
        (deployment(A, FollowRecord(B)), B, FollowState.CHANGED, ""),
        (deployment(A, FollowRecord(B)), C, FollowState.CHANGED, ""),
        (deployment(C, FollowRecord(B, failed=C)), C, FollowState.CURRENT, ""),
        (deployment(A, FollowRecord(A, failed=B)), B, FollowState.HELD, ""),
        (deployment(A, FollowRecord(A, failed=B)), C, FollowState.UPDATING, C),
        (deployment(A, FollowRecord(A, failed=B)), A, FollowState.CURRENT, ""),
        (deployment(B, FollowRecord(B, before=A), RolloutStage.RUNNING), B, FollowState.UPDATING, ""),
        (deployment(B, FollowRecord(B, before=A), RolloutStage.RUNNING), C, FollowState.UPDATING, ""),
        (deployment(B, FollowRecord(B, before=A), RolloutStage.RUNNING), A, FollowState.UPDATING, A),
        (deployment(B, FollowRecord(B, before=A), RolloutStage.STALLED), B, FollowState.UPDATING, A),
        (deployment(B, FollowRecord(B, before=A), RolloutStage.STALLED), None, FollowState.UPDATING, A),
        (deployment(B, FollowRecord(B), RolloutStage.STALLED), B, FollowState.CURRENT, ""),
        (deployment(f"{IMAGE}:{A}@sha256:{'0' * 64}"), B, FollowState.PINNED, ""),
        (deployment(f"{IMAGE}:latest"), B, FollowState.PINNED, ""),
        (deployment(A, channel="two words"), B, FollowState.INVALID, ""),
        (deployment(A, paused=True), B, FollowState.PAUSED, ""),
        (deployment(A, FollowRecord("", state="paused")), B, FollowState.UPDATING, B),
        (deployment(A, window=CLOSED), B, FollowState.WAITING, ""),
        (deployment(A, window="Mon 11:00-13:00"), B, FollowState.UPDATING, B),
        (deployment(B, FollowRecord(B, before=A), RolloutStage.STALLED, window=CLOSED), B, FollowState.UPDATING, A),
    ],
)
def test_decision_for_each_state(workload: Workload, latest: str | None, state: FollowState, tag: str) -> None:
    decision = plan(workload, latest)
    assert (decision.state, decision.image) == (state, f"{IMAGE}:{tag}" if tag else "")
    if state is FollowState.UNKNOWN or (state is FollowState.UPDATING and not tag):
        assert decision.record == workload.record, "nothing is written"
    else:
        assert decision.record.state == state.code


@pytest.mark.parametrize(("window", "state"), [("", FollowState.UPDATING), (CLOSED, FollowState.WAITING)])
def test_other_major_version_of_a_service_with_a_volume_gets_a_note(window: str, state: FollowState) -> None:
    workload = deployment(A, window=window)
    decision = plan(replace(workload, follows=replace(workload.follows, has_data_volume=True)), "17-20260201000000")
    assert (decision.state, "from 1 to 17" in decision.record.message) == (state, True)


def test_image_is_checked_only_before_a_rollout() -> None:
    assert plan(deployment(A), B, missing="it is gone").state is FollowState.NO_IMAGE
    assert plan(deployment(A), A, missing="it is gone").state is FollowState.CURRENT
    assert plan(deployment(A), B, missing=ImageBuilding("since noon")).state is FollowState.BUILDING
    undone = plan(deployment(B, FollowRecord(B, before=A), RolloutStage.STALLED), B, missing="it is gone")
    assert undone.image == f"{IMAGE}:{A}"

    assert plan(deployment(A), B, missing=None) == Decision(FollowState.UNKNOWN, FollowRecord()), "it is not known yet"


def test_other_reason_for_the_same_state_is_written() -> None:
    """After the registry was added to follow.registries, the user has to know that it has no such image."""
    before = plan(deployment(A), B, missing="the registry may not be asked").record
    after = plan(deployment(A, before), B, missing="there is no such image").record
    assert after != before
    assert plan(deployment(A, after), B, missing="there is no such image").record == after


@pytest.mark.parametrize("no_result", [None, QueryFailure("it is down")])
@pytest.mark.parametrize("state", ["updating", "current"])
def test_rollout_that_is_complete_is_not_undone_later(no_result: QueryFailure | None, state: str) -> None:
    """The user changes something else, which stalls, while Builder does not respond."""
    done = plan(deployment(B, FollowRecord(B, before=A, state=state)), no_result).record
    assert (done.followed, done.before) == (B, "")
    assert not plan(deployment(B, done, RolloutStage.STALLED), no_result).image


def test_record_has_the_reason_if_builder_never_responds() -> None:
    no_result = QueryFailure("https://bldr.example.com returned 401 Unauthorized")
    for workload in (
        deployment(A),
        deployment(A, FollowRecord(A, state="updating")),
        deployment(A, FollowRecord(A, state="paused")),
    ):
        decision = plan(workload, no_result)
        assert (decision.record.followed, decision.record.state, decision.record.message) == (
            A,
            "unknown",
            no_result.reason,
        )
    for state in ("current", "held", "waiting", "no-image", "no-release"):
        workload = deployment(A, FollowRecord(A, state=state, message="as it was"))
        assert plan(workload, no_result).record == workload.record, "what is known stays"


def test_failed_release_is_remembered_until_it_is_no_longer_the_latest() -> None:
    undone = plan(deployment(B, FollowRecord(B, before=A), RolloutStage.STALLED), B).record
    assert (undone.followed, undone.failed, undone.before) == (A, B, "")
    held = plan(deployment(A, undone), B)
    assert "kubectl -n shop label deployment/web habitat.sh/followed-" in held.record.message
    back = plan(deployment(A, held.record), A).record
    assert plan(deployment(A, back), B).image == f"{IMAGE}:{B}"


def test_retried_rollout_is_not_complete_before_its_pods_are_available() -> None:
    """With `Recreate`, Kubernetes still reports the rollout before, because it knows the ReplicaSet."""
    raw = stored(f"{IMAGE}:{B}", FollowRecord(B, before=A, state="updating"))
    workload = parse_workload(raw | {"status": {"replicas": 1, "updatedReplicas": 1} | AVAILABLE}, "Deployment")
    assert workload.rollout.stage is RolloutStage.RUNNING


def test_status_has_the_release_that_another_client_has_set() -> None:
    changed = deployment(A, plan(deployment(A, FollowRecord(B, state="current")), B).record)
    status = FollowerStatus.read("Deployment", stored(f"{IMAGE}:{A}", changed.record))
    assert status.as_json()["release"] == A
    assert f"Deployment/web in shop: {A}; stable has {B}, " in status.as_line()
    assert plan(deployment(B, changed.record), B).record == FollowRecord(B, latest=B, state="current")


def test_workload_of_another_controller_is_left_alone_and_status_says_so() -> None:
    """Flagger copies the annotations and labels of a Deployment to the one that it runs."""
    raw = manifest("web-primary", f"{IMAGE}:{A}")
    owner = {"apiVersion": "flagger.app/v1beta1", "kind": "Canary", "name": "web", "uid": "c", "controller": True}
    raw["metadata"] |= {"namespace": "shop", "uid": "u", "labels": {"habitat.sh/followed": A}}
    assert parse_workload(raw, "Deployment")
    raw["metadata"]["ownerReferences"] = [{**owner, "controller": False}, owner]
    assert parse_workload(raw, "Deployment") is None
    status = FollowerStatus.read("Deployment", raw)
    assert (status.as_json()["state"], status.as_json()["release"]) == ("owned", None)
    assert "Deployment/web-primary in shop: left alone, " in status.as_line()
    assert status.as_line().endswith(": Canary/web decides which image it has")


def test_record_round_trips() -> None:
    record = FollowRecord(A, before=B, failed=C, latest=B, state="held", message="why")
    assert deployment(A, record).record == record
    assert FollowRecord.read({"annotations": {"habitat.sh/follow-status": record.text}}) == FollowRecord()
    damaged = {"labels": {"habitat.sh/followed": A}, "annotations": {"habitat.sh/follow-status": "["}}
    assert FollowRecord.read(damaged) == FollowRecord(A)


def test_every_state_is_in_the_documentation() -> None:
    page = (DOCS / "releases.md").read_text()
    assert re.findall(r"^\| `([a-z-]+)` \|", page, re.MULTILINE)[: len(FollowState)] == [
        state.code for state in FollowState
    ]
    assert "\n| `owned` |" in page


def test_long_tag_fits_into_a_label() -> None:
    assert label_value(A) == A
    assert label_value("1." + "0-" * 60 + "20260101000000") == "0-" * 24 + "20260101000000"


SPEC: dict[str, Any] = {"replicas": 3}
DONE = {"replicas": 3, "updatedReplicas": 3, "availableReplicas": 3, "readyReplicas": 3}
REVISIONS = {"currentRevision": "a", "updateRevision": "b"}
PARTITION = {"updateStrategy": {"rollingUpdate": {"partition": 2}}}
DAEMONS = {"desiredNumberScheduled": 3, "updatedNumberScheduled": 3, "numberAvailable": 3}
AVAILABLE = {"conditions": [{"type": "Progressing", "reason": "NewReplicaSetAvailable"}]}


@pytest.mark.parametrize(
    ("kind", "spec", "status", "complete"),
    [
        ("Deployment", SPEC, DONE, True),
        ("Deployment", SPEC, DONE | {"replicas": 4}, False),
        ("Deployment", SPEC, DONE | {"updatedReplicas": 2}, False),
        ("Deployment", SPEC, DONE | {"availableReplicas": 2}, False),
        ("Deployment", SPEC, DONE | {"availableReplicas": 2} | AVAILABLE, True),
        ("Deployment", {"replicas": 0}, {}, True),
        ("StatefulSet", SPEC, DONE | REVISIONS, True),
        ("StatefulSet", SPEC, DONE | REVISIONS | {"updatedReplicas": 2}, False),
        ("StatefulSet", SPEC, DONE | REVISIONS | {"readyReplicas": 2}, False),
        ("StatefulSet", SPEC, DONE | {"readyReplicas": 2}, True),
        ("StatefulSet", SPEC | PARTITION, DONE | REVISIONS | {"updatedReplicas": 1}, True),
        ("StatefulSet", SPEC | {"updateStrategy": {"type": "OnDelete"}}, REVISIONS, True),
        ("DaemonSet", {}, DAEMONS, True),
        ("DaemonSet", {}, DAEMONS | {"numberAvailable": 2}, False),
        ("DaemonSet", {}, DAEMONS | {"updatedNumberScheduled": 2}, False),
        ("DaemonSet", {"updateStrategy": {"type": "OnDelete"}}, DAEMONS | {"updatedNumberScheduled": 2}, True),
    ],
)
def test_rollout_is_complete(kind: str, spec: dict[str, Any], status: dict[str, Any], complete: bool) -> None:
    raw = {"metadata": {"generation": 2}, "spec": spec, "status": status | {"observedGeneration": 2}}
    assert parse_rollout(kind, raw).stage is (RolloutStage.COMPLETE if complete else RolloutStage.RUNNING)
    raw["metadata"]["generation"] = 3
    assert parse_rollout(kind, raw).stage is RolloutStage.RUNNING, "Kubernetes has not looked at the last change yet"
