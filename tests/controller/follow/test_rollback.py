"""Rollouts that fail, on a real API server.

The controller gives up on a rollout after a few seconds here, so these tests must not depend on one that succeeds.
"""

from tests.controller.follow.lab import BROKEN, NEW, OLD, Lab, Workload


def test_rollout_that_fails_is_undone_once_and_then_held(lab: Lab, lab_namespace: str) -> None:
    lab.push("acme/bad", OLD, NEW, BROKEN)
    lab.promote("acme/bad", OLD)
    with lab.controller("short-deadline", "--follow-patience=2"):
        workloads = [
            lab.deploy(lab_namespace, "acme/bad", progressDeadlineSeconds=2),
            lab.deploy(lab_namespace, "acme/bad", "StatefulSet"),
        ]
        for workload in workloads:
            workload.wait(OLD)
        lab.promote("acme/bad", BROKEN)
        for workload in workloads:
            workload.wait(OLD, "held")
            assert (workload.status["failed"], workload.status["latest"]) == (BROKEN, BROKEN)
            advice = f"kubectl -n {lab_namespace} label {workload.name} habitat.sh/followed-"
            assert advice in workload.status["message"]
            workload.wait_for_event("RolloutUndone", advice)
        generations = [workload.read()["metadata"]["generation"] for workload in workloads]
        for workload in workloads:
            workload.kubectl("label", workload.name, "habitat.sh/followed-")
        for workload, generation in zip(workloads, generations, strict=True):
            _wait_for_retry(workload, generation)
        lab.demote("acme/bad", BROKEN)
        for workload in workloads:
            workload.wait(OLD)


def _wait_for_retry(workload: Workload, generation: int) -> None:
    """Wait until the image was changed and rolled back again."""
    workload.lab.cluster.wait("a try", lambda: workload.read()["metadata"]["generation"] > generation + 1)
    workload.wait(OLD, "held")
