"""Test on a real API server that a ring forms where a rule requires labels and annotations on what is created."""

import json
from typing import Any

from testbed.rings.installation import Installation
from testbed.rings.observing import get_object, leading, wait_for_event

LABELS = {"team": "platform", "app.kubernetes.io/managed-by": "Helm"}
ANNOTATIONS = {"example.com/owner": "ann, bob"}
FLAGS = (f"--object-labels={json.dumps(LABELS)}", f"--object-annotations={json.dumps(ANNOTATIONS)}")


def rule(namespace: str) -> list[dict[str, Any]]:
    common = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": namespace}}
    resources = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["services", "secrets"]}
    match = {
        "resourceRules": [resources | {"operations": ["CREATE", "UPDATE"]}],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
    }
    expression = "'team' in object.metadata.labels && 'example.com/owner' in object.metadata.annotations"
    policy = {"matchConstraints": match, "validations": [{"expression": expression}]}
    binding = {"policyName": namespace, "validationActions": ["Deny"]}
    return [
        common | {"kind": "ValidatingAdmissionPolicy", "spec": policy},
        common | {"kind": "ValidatingAdmissionPolicyBinding", "spec": binding},
    ]


def test_ring_gets_its_service_key_and_token_under_a_rule(rings: Installation, namespace: str) -> None:
    path = f"/api/v1/namespaces/{namespace}"

    def is_enforced() -> bool:
        return rings.cluster.request("POST", f"{path}/secrets?dryRun=All", {"metadata": {"name": "bare"}})[0] == 422

    with rings.cluster.temporary(*rule(namespace)), leading(rings, *FLAGS):
        rings.wait("the rule to be enforced", is_enforced)
        rings.deploy(namespace, "redis", 2, gateway_auth="managed")
        rings.wait_for_ring(namespace, 2)
        event = wait_for_event(rings, namespace, "RingFormed", "Service")
        for name in ("services/{}", "secrets/{}-key", "secrets/{}-gateway-token"):
            created = f"{path}/{name.format('habitat-ring-default')}"
            labels = rings.wait(created, lambda created=created: get_object(rings, created))["metadata"]["labels"]
            assert labels["app.kubernetes.io/managed-by"] == "habitat-webhook"
    assert event["metadata"]["labels"]["team"] == "platform"
