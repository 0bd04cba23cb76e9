"""Rollouts that fail, on a real API server.

The controller gives up a rollout after a few seconds here, so no rollout of these tests may depend on its success.
"""

from __future__ import annotations

from tests.controller.follow.lab import BROKEN, NEW, OLD, Lab, Workload


def test_rollout_that_fails_is_undone_once_and_then_held(following: Lab, place: str) -> None:
    """habitat-updater never went back."""
    following.push("acme/bad", OLD, NEW, BROKEN)
    following.promote("acme/bad", OLD)
    with following.controller("short-deadline", "--follow-patience=2"):
        workloads = [
            following.deploy(place, "acme/bad", progressDeadlineSeconds=2),
            following.deploy(place, "acme/bad", "StatefulSet"),
        ]
        for workload in workloads:
            workload.wait(OLD)
        following.promote("acme/bad", BROKEN)
        for workload in workloads:
            workload.wait(OLD, "held")
            assert (workload.status["failed"], workload.status["latest"]) == (BROKEN, BROKEN)
            advice = f"kubectl -n {place} label {workload.name} habitat.sh/followed-"
            assert advice in workload.status["message"]
            workload.wait_for_event("RolloutUndone", advice)
        tries = [workload.read()["metadata"]["generation"] for workload in workloads]
        for workload in workloads:
            workload.kubectl("label", workload.name, "habitat.sh/followed-")
        for workload, generation in zip(workloads, tries, strict=True):
            _is_tried_again(workload, generation)
        following.demote("acme/bad", BROKEN)
        for workload in workloads:
            workload.wait(OLD)


def _is_tried_again(workload: Workload, generation: int) -> None:
    """Until the image was changed and changed back."""
    workload.lab.cluster.wait("a try", lambda: workload.read()["metadata"]["generation"] > generation + 1)
    workload.wait(OLD, "held")
