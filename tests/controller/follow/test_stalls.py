"""When does a rollout count as failed?"""

from __future__ import annotations

from typing import Any

import pytest

from tests.controller.follow.clock import Clock
from tests.controller.follow.lab import NEW, stored
from webhook.controller.follow import stalls
from webhook.controller.follow.stalls import Stalls
from webhook.controller.follow.workload import Workload, workload

PATIENCE = 600.0
DEPLOYMENT = {"replicas": 4, "updatedReplicas": 1, "readyReplicas": 3, "availableReplicas": 3}
STATEFUL_SET = {"currentReplicas": 2, "updatedReplicas": 0, "readyReplicas": 2, "availableReplicas": 2}
REVISIONS = {"currentRevision": "a", "updateRevision": "b"}
DAEMON_SET = {"desiredNumberScheduled": 3, "updatedNumberScheduled": 1, "numberReady": 2, "numberAvailable": 2}


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    made = Clock()
    monkeypatch.setattr(stalls, "time", made)
    return made


def rolling(status: dict[str, int], kind: str = "Deployment", image: str = f"acme/web:{NEW}", **spec: Any) -> Workload:
    return workload(stored(image, None, kind, replicas=3, **spec) | {"status": REVISIONS | status}, kind)


def stalled(watched: Stalls, found: Workload) -> bool:
    return watched.look([("web", found)]) == {"web"}


def test_rollout_without_progress_stalls_after_its_deadline(clock: Clock) -> None:
    watched, impatient = Stalls(PATIENCE), Stalls(PATIENCE)
    for _ in range(2):
        assert not stalled(watched, rolling(DEPLOYMENT))
        assert not stalled(impatient, rolling(DEPLOYMENT, progressDeadlineSeconds=60))
        clock.sleep(59)
    clock.sleep(1)
    assert stalled(impatient, rolling(DEPLOYMENT, progressDeadlineSeconds=60))
    assert not stalled(watched, rolling(DEPLOYMENT))
    clock.sleep(PATIENCE)
    assert stalled(watched, rolling(DEPLOYMENT))


@pytest.mark.parametrize(
    ("kind", "status", "progress"),
    [
        ("Deployment", DEPLOYMENT, {"readyReplicas": 4}),  # with minReadySeconds, long before it is available
        ("Deployment", DEPLOYMENT, {"availableReplicas": 4}),
        ("Deployment", DEPLOYMENT, {"updatedReplicas": 2, "replicas": 5}),
        ("Deployment", DEPLOYMENT, {"replicas": 3}),
        ("StatefulSet", STATEFUL_SET, {"currentReplicas": 1}),
        ("StatefulSet", STATEFUL_SET, {"updatedReplicas": 1}),
        ("StatefulSet", STATEFUL_SET, {"readyReplicas": 3}),
        ("StatefulSet", STATEFUL_SET, {"availableReplicas": 3}),
        ("DaemonSet", DAEMON_SET, {"updatedNumberScheduled": 2}),
        ("DaemonSet", DAEMON_SET, {"numberReady": 3}),
    ],
)
def test_progress_starts_the_time_again(
    kind: str, status: dict[str, int], progress: dict[str, int], clock: Clock
) -> None:
    watched = Stalls(PATIENCE)
    assert not stalled(watched, rolling(status, kind))
    clock.sleep(PATIENCE - 1)
    assert not stalled(watched, rolling(status | progress, kind))
    clock.sleep(PATIENCE - 1)
    assert not stalled(watched, rolling(status | progress, kind))
    clock.sleep(1)
    assert stalled(watched, rolling(status | progress, kind))


def test_pods_that_fail_are_no_progress(clock: Clock) -> None:
    watched = Stalls(PATIENCE)
    assert not stalled(watched, rolling(DEPLOYMENT))
    clock.sleep(PATIENCE - 1)
    assert not stalled(watched, rolling(DEPLOYMENT | {"readyReplicas": 2}))
    clock.sleep(1)
    assert stalled(watched, rolling(DEPLOYMENT | {"readyReplicas": 2}))


def test_another_pod_template_starts_another_rollout(clock: Clock) -> None:
    watched = Stalls(PATIENCE)
    assert not stalled(watched, rolling(DEPLOYMENT, image=f"acme/other:{NEW}"))
    clock.sleep(PATIENCE)
    assert not stalled(watched, rolling(DEPLOYMENT))


def test_time_in_which_a_deployment_is_paused_does_not_count(clock: Clock) -> None:
    watched = Stalls(PATIENCE)
    for paused in (False, True, True, False):
        assert not stalled(watched, rolling(DEPLOYMENT, paused=paused))
        clock.sleep(PATIENCE)
    assert stalled(watched, rolling(DEPLOYMENT))
