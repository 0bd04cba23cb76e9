"""When a rollout counts as failed."""

from typing import Any

import pytest

from tests.controller.follow.clock import Clock
from tests.controller.follow.lab import NEW, stored
from webhook.controller.follow.stalls import StallDetector
from webhook.controller.follow.workload import Workload, parse_workload

DEADLINE = 600
DEPLOYMENT = {"replicas": 4, "updatedReplicas": 1, "readyReplicas": 3, "availableReplicas": 3}
STATEFUL_SET = {"currentReplicas": 2, "updatedReplicas": 0, "readyReplicas": 2, "availableReplicas": 2}
REVISIONS = {"currentRevision": "a", "updateRevision": "b"}
DAEMON_SET = {"desiredNumberScheduled": 3, "updatedNumberScheduled": 1, "numberReady": 2, "numberAvailable": 2}


def rolling(status: dict[str, int], kind: str = "Deployment", image: str = f"acme/web:{NEW}", **spec: Any) -> Workload:
    return parse_workload(stored(image, None, kind, replicas=3, **spec) | {"status": REVISIONS | status}, kind)


def progressing(kind: str, status: dict[str, int], **progress: int) -> tuple[dict[int, Workload], int]:
    return {0: rolling(status, kind), 599: rolling(status | progress, kind)}, 599 + DEADLINE


STUCK = rolling(DEPLOYMENT)


@pytest.mark.parametrize(
    ("changes", "stalls_at"),
    [
        ({0: STUCK}, DEADLINE),
        ({0: rolling(DEPLOYMENT, progressDeadlineSeconds=60)}, 60),
        ({0: STUCK, 599: rolling(DEPLOYMENT | {"readyReplicas": 2})}, DEADLINE),  # pods that fail are no progress
        ({0: rolling(DEPLOYMENT, image=f"acme/other:{NEW}"), 600: STUCK}, 600 + DEADLINE),  # another rollout
        ({0: STUCK, 600: rolling(DEPLOYMENT, paused=True), 1800: STUCK}, 1800 + DEADLINE),
        progressing("Deployment", DEPLOYMENT, readyReplicas=4),  # with minReadySeconds, long before it is available
        progressing("Deployment", DEPLOYMENT, availableReplicas=4),
        progressing("Deployment", DEPLOYMENT, updatedReplicas=2, replicas=5),
        progressing("Deployment", DEPLOYMENT, replicas=3),
        progressing("StatefulSet", STATEFUL_SET, currentReplicas=1),
        progressing("StatefulSet", STATEFUL_SET, updatedReplicas=1),
        progressing("StatefulSet", STATEFUL_SET, readyReplicas=3),
        progressing("StatefulSet", STATEFUL_SET, availableReplicas=3),
        progressing("DaemonSet", DAEMON_SET, updatedNumberScheduled=2),
        progressing("DaemonSet", DAEMON_SET, numberReady=3),
    ],
)
def test_rollout_stalls_after_its_deadline_without_progress(
    changes: dict[int, Workload], stalls_at: int, clock: Clock
) -> None:
    """`changes` maps a second to the state of the workload from then on."""
    stalls, workload = StallDetector(DEADLINE), changes[0]
    for second in range(stalls_at + 1):
        workload = changes.get(second, workload)
        assert stalls.observe([("web", workload)]) == ({"web"} if second == stalls_at else set()), second
        clock.sleep(1)
