"""Test when a workload is refused, without a cluster."""

import json
from typing import Any

import pytest

from testbed.samples.reviews import encode_json, review
from tests.admission.policy.helpers import policy
from tests.admission.workloads import (
    ENABLED,
    INVALID,
    SERVICE,
    review_workload,
    workload,
)
from webhook.admission.request import ReviewError, parse_workload_review
from webhook.admission.workloads import validate_workload
from webhook.inject.annotations.context import InjectionContext


def test_update_is_refused_only_if_it_introduces_a_problem() -> None:
    invalid = workload(annotations=INVALID)
    status = json.loads(review_workload(invalid, before=workload()).body)["response"]["status"]
    assert (status["code"], status["details"]["kind"]) == (422, "Deployment")
    assert status["details"]["causes"][0]["field"] == "spec.template.metadata.annotations[habitat.sh/topology]"
    relabeled = review_workload(invalid | {"metadata": {"name": "web", "labels": {"a": "b"}}}, before=invalid)
    assert (relabeled.decision.decision, relabeled.decision.warning_codes) == ("allow", ("NotInjectable",))
    assert not [text for text in relabeled.decision.warnings if "a b" in text], "a value would be in the log"


def test_invalid_annotation_on_the_workload_itself_is_refused() -> None:
    invalid = workload(own={"habitat.sh/follow": "stable", "habitat.sh/follow-window": "always"})
    result = review_workload(invalid, before=workload())
    assert result.decision.problems == ("habitat.sh/follow-window",)
    status = json.loads(result.body)["response"]["status"]
    assert status["details"]["causes"][0]["field"] == "metadata.annotations[habitat.sh/follow-window]"
    assert status["message"].startswith("this Deployment cannot follow a Builder channel, 1 problem:")
    assert review_workload(invalid, before=invalid).decision.decision == "allow"


def test_workload_that_is_being_deleted_is_never_refused() -> None:
    invalid = workload(annotations=INVALID)
    invalid["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    result = review_workload(invalid, before=workload())
    assert (result.decision.decision, result.decision.warnings) == ("allow", ())


def test_claim_templates_count_as_volumes_of_the_pods() -> None:
    claims = [{"metadata": {"name": "data"}}]
    manifest = workload("StatefulSet", SERVICE | {"habitat.sh/data-volume": "data"}, volumeClaimTemplates=claims)
    assert review_workload(manifest).decision.decision == "allow"
    del manifest["spec"]["volumeClaimTemplates"]
    assert review_workload(manifest).decision.decision == "deny"


@pytest.mark.parametrize(
    "manifest",
    [{"apiVersion": "v1", "kind": "Pod", "spec": {}}, {"apiVersion": "apps/v1", "kind": "Deployment", "spec": {}}],
)
def test_object_without_a_pod_template_is_an_invalid_review(manifest: dict[str, Any]) -> None:
    with pytest.raises(ReviewError, match="no pod template"):
        parse_workload_review(encode_json(review(manifest)))


def reason_under_policy(rules: str, manifest: dict[str, Any]) -> str:
    """Return the reason code for a workload under a policy."""
    request = parse_workload_review(encode_json(review(manifest)))
    context = InjectionContext(request.namespace, namespace_labels=ENABLED)
    return validate_workload(request, policy(rules).apply_to(context, request.pod)).decision.reason


@pytest.mark.parametrize(
    ("kind", "label"),
    [
        ("CronJob", "batch.kubernetes.io/job-name"),
        ("Job", "controller-uid"),
        ("Deployment", "pod-template-hash"),
        ("StatefulSet", "apps.kubernetes.io/pod-index"),
        ("DaemonSet", "controller-revision-hash"),
    ],
)
def test_rule_that_selects_a_controller_label_applies_to_the_workload(kind: str, label: str) -> None:
    rule = f"{{matchExpressions: [{{key: {label}, operator: Exists}}]}}"
    assert (
        reason_under_policy(f"- {{name: a, match: {{podSelector: {rule}}}, inject: never}}", workload(kind))
        == "PolicyNever"
    )


def test_workload_that_only_a_policy_opts_in_is_not_refused() -> None:
    manifest = workload("CronJob", {}, pod={"containers": [{"name": "a", "image": "i", "command": ["/bin/backup"]}]})
    assert reason_under_policy("- {name: a, inject: true, defaults: {service: web}}", manifest) == "Unsuitable"
