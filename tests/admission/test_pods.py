"""Test the response to the review of a pod, without a server."""

import json
from pathlib import Path
from typing import Any

import pytest

from testbed.samples.pods import a_pod
from testbed.samples.reviews import SERVICE, encode_json, pod, review, review_in_process
from tests.admission.policy.helpers import text_of
from webhook.admission.context import ContextBuilder
from webhook.admission.decision import ReviewResponse
from webhook.admission.policy.loaded import LoadedPolicy
from webhook.admission.request import parse_pod_review
from webhook.common.names.keys import PREFIX
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.budget import MAX_CONTAINERS

SETTINGS = EngineSettings(own_namespace="habitat-system")


def review_pod(obj: Any = None, **request: Any) -> ReviewResponse:
    return review_in_process(encode_json(review(obj, **request)), SETTINGS)


def response(obj: Any = None, **request: Any) -> dict[str, Any]:
    document = json.loads(review_pod(obj, uid="705ab4f5", **request).body)
    result: dict[str, Any] = document.pop("response")
    assert (document, result["uid"]) == ({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview"}, "705ab4f5")
    return result


@pytest.mark.parametrize(
    ("obj", "request_fields", "reason"),
    [
        (pod({}), {}, "NotAnnotated"),
        (pod(SERVICE | {"habitat.sh/inject": "false"}), {}, "OptedOut"),
        (pod(SERVICE | {"kubernetes.io/config.mirror": "x"}), {}, "MirrorPod"),
        (pod(), {"namespace": "kube-system"}, "NamespaceExcluded"),
        (pod(), {"namespace": "habitat-system"}, "NamespaceExcluded"),
        (pod(), {"operation": "UPDATE"}, "NotCreated"),
        (None, {"operation": "DELETE", "object": None}, "NotCreated"),
        (pod(), {"operation": "UPDATE", "subResource": "ephemeralcontainers"}, "EphemeralUpdate"),
        ({"kind": "Deployment", "apiVersion": "apps/v1"}, {}, "NotAPod"),
        ({"kind": "Binding", "apiVersion": "v1"}, {"subResource": "binding"}, "NotAPod"),
    ],
)
def test_skipped_pod_is_allowed_without_patch(obj: Any, request_fields: dict[str, Any], reason: str) -> None:
    result = response(obj, **request_fields)
    assert result["allowed"] is True
    assert not {"patch", "patchType", "status"} & result.keys()
    assert result["auditAnnotations"] == {"reason": reason}


def test_object_that_is_not_a_pod_is_allowed_with_a_warning() -> None:
    result = response({"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": "x"}})
    assert result["allowed"] is True
    assert "not a Pod" in result["warnings"][0]
    assert len(result["warnings"][0]) <= 120


def test_audit_annotations_have_the_decision_and_its_warnings() -> None:
    quiet = response(pod(SERVICE | {"habitat.sh/license": "accept"}))
    assert quiet["auditAnnotations"] == {"reason": "Injected", "container": "redis"}
    assert (quiet["patchType"], quiet["allowed"], "status" in quiet) == ("JSONPatch", True, False)
    warned = response(pod(SERVICE | {"habitat.sh/topologie": "leader"}))
    assert warned["auditAnnotations"]["warnings"].split("\n") == warned["warnings"]
    refused = response(pod(SERVICE | {"habitat.sh/topology": "ring", "habitat.sh/group": "a b"}))
    assert refused["auditAnnotations"]["problems"].split(",") == ["habitat.sh/topology", "habitat.sh/group"]
    assert "a b" not in str(refused["auditAnnotations"])


def test_all_problems_are_reported_at_once_in_a_422() -> None:
    wrong = {"habitat.sh/topology": "ring", "habitat.sh/gossip-port": "99999", "habitat.sh/group": "a b"}
    result = response(pod(SERVICE | wrong))
    assert result["allowed"] is False
    assert not {"patch", "patchType"} & result.keys()
    status = result["status"]
    assert (status["status"], status["code"], status["reason"]) == ("Failure", 422, "Invalid")
    assert (status["details"]["kind"], status["details"]["name"]) == ("Pod", "redis-5d8f-")
    causes = {cause["field"]: cause["message"] for cause in status["details"]["causes"]}
    assert causes.keys() == {f"metadata.annotations[{name}]" for name in wrong}
    for name, value in wrong.items():
        assert name in status["message"]
        assert value in status["message"]
        assert value in causes[f"metadata.annotations[{name}]"]
        assert "allowed" in causes[f"metadata.annotations[{name}]"]
    assert SETTINGS.docs_url in status["message"]


def test_warnings_are_capped() -> None:
    unknown = {f"{PREFIX}unheard-of-{n}": "x" for n in range(30)}
    warnings = response(pod(SERVICE | unknown))["warnings"]
    assert 1 < len(warnings) <= 8
    assert all(len(warning) <= 120 for warning in warnings)


def test_dry_run_gets_the_same_response_and_is_recorded() -> None:
    real, dry = (review_pod(uid="x", dryRun=value) for value in (False, True))
    assert real.body == dry.body
    assert (real.decision.dry_run, dry.decision.dry_run) == (False, True)


@pytest.mark.parametrize(
    ("metadata", "owner"),
    [
        ({}, "ReplicaSet/redis-5d8f"),
        ({"ownerReferences": None}, "Pod/redis-5d8f-"),
        ({"ownerReferences": []}, "Pod/redis-5d8f-"),
        ({"ownerReferences": [{"kind": "Node", "name": "n", "controller": False}]}, "Pod/redis-5d8f-"),
        ({"ownerReferences": "odd", "name": "redis", "generateName": ""}, "Pod/redis"),
    ],
)
def test_owner_is_the_controller_or_the_pods_own_name(metadata: dict[str, Any], owner: str) -> None:
    assert review_pod(pod(**metadata)).decision.owner == owner


@pytest.mark.parametrize("name", ["system:node", "A_B", "a/b", "..", "x" * 1000])
def test_pod_with_an_invalid_name_is_reviewed(name: str) -> None:
    """The API server checks names after admission. The author should see that error, not a failed webhook."""
    assert review_pod(pod(name=name, generateName=""), name=name).status == 200


def test_decision_has_the_result_but_no_values() -> None:
    decision = review_pod(pod(SERVICE | {"habitat.sh/topology": "hunter2"})).decision
    assert (decision.decision, decision.reason, decision.ops) == ("deny", "Invalid", 0)
    assert decision.problems == ("habitat.sh/topology",)
    assert "hunter2" not in repr(decision)
    assert review_pod().decision.decision == "inject"
    assert review_pod().decision.ops > 5
    assert review_pod(pod({})).decision.decision == "skip"


@pytest.mark.parametrize("field", ["metadata", "spec", "status"])
@pytest.mark.parametrize("value", [None, [], "text", 7])
def test_malformed_parts_of_a_pod_do_not_raise(field: str, value: Any) -> None:
    assert review_pod(pod() | {field: value}).status == 200


@pytest.mark.parametrize(("count", "matched"), [(MAX_CONTAINERS, ("a",)), (MAX_CONTAINERS + 1, ())])
def test_rules_check_no_more_containers_than_allowed(tmp_path: Path, count: int, matched: tuple[str, ...]) -> None:
    (tmp_path / "policy.yaml").write_text(text_of("- {name: a, require: [service]}"))
    policy = LoadedPolicy(tmp_path / "policy.yaml", loaded=lambda _: None, refused=pytest.fail)
    policy.read()
    request = parse_pod_review(
        encode_json(review(a_pod(spec={"containers": [{"name": str(n)} for n in range(count)]})))
    )
    assert ContextBuilder(EngineSettings(), policy=policy).build(request).rules.matched == matched
