"""Test which workloads are restarted, and what is advised for the others."""

from typing import Any

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from webhook.common.objects.owners import Workload
from webhook.diagnosis.restarts import RestartTarget, loses_data, replacement_advice, restart_obstacle


def pod_metadata(api_version: str, kind: str, name: str, **labels: str) -> dict[str, Any]:
    reference = {"apiVersion": api_version, "kind": kind, "name": name, "uid": "1", "controller": True}
    named = {name.replace("_", "-"): value for name, value in labels.items()}
    return {"name": "web-5d8-x2x7k", "namespace": "shop", "ownerReferences": [reference], "labels": named}


@pytest.mark.parametrize(
    ("metadata", "label", "advice"),
    [
        (pod_metadata("apps/v1", "ReplicaSet", "web-5d8", pod_template_hash="5d8"), "Deployment/web", "restart it"),
        (
            pod_metadata("apps/v1", "ReplicaSet", "web-5d8", rollouts_pod_template_hash="5d8"),
            "Rollout/web",
            (
                "Only Argo can replace its pods: release a new revision of Rollout/web, for example by changing an "
                "annotation of its pod template."
            ),
        ),
        (
            pod_metadata("batch/v1", "Job", "web"),
            "Job/web",
            "A Job cannot be restarted; its next pods will be up to date.",
        ),
        ({"name": "web"}, "Pod/web", "Delete the pod, and create it again: it has no controller that replaces it."),
    ],
)
def test_workload_advice_depends_on_its_kind(metadata: dict[str, Any], label: str, advice: str) -> None:
    workload = Workload.of_pod(metadata)
    assert (str(workload), replacement_advice(workload, "restart it")) == (label, advice)


@pytest.mark.parametrize(
    ("workload", "obstacle"),
    [
        ({"status": {"replicas": 3, "updatedReplicas": 3}}, ""),
        ({"metadata": pod_metadata("flagger.app/v1beta1", "Canary", "web")}, "Canary/web manages it"),
        ({"spec": {"updateStrategy": {"rollingUpdate": {"partition": 2}}}}, "the partition"),
        ({"status": {"replicas": 3, "updatedReplicas": 1}}, "a rollout is in progress"),
        ({"status": {"currentNumberScheduled": 3}}, "a rollout is in progress"),
    ],
)
def test_restart_obstacle_says_why_no_new_pods_would_start(workload: dict[str, Any], obstacle: str) -> None:
    assert restart_obstacle(workload).startswith(obstacle)
    assert bool(restart_obstacle(workload)) is bool(obstacle)


@pytest.mark.parametrize(
    ("options", "is_refused"),
    [
        ({"package": "core/redis"}, True),
        ({"stateless": "false"}, True),
        ({"package": "core/redis", "stateless": "true"}, False),
        ({"package": "core/redis", "data_claim": "data"}, False),
        ({"package": "core/redis", "topology": "leader"}, False),
        ({"package": "acme/redis"}, False),
    ],
    ids=str,
)
def test_workload_is_not_restarted_if_that_deletes_its_data(options: dict[str, str], is_refused: bool) -> None:
    workload = Workload.of_pod(pod_metadata("apps/v1", "ReplicaSet", "web-5d8", pod_template_hash="5d8"))
    target = RestartTarget(workload, loses_data=loses_data(patched(a_pod(with_redis(**options)))), spec_obstacle="")
    assert ("a restart deletes it" in target.obstacle, "deletes it" in target.advice("")) == (is_refused, is_refused)
