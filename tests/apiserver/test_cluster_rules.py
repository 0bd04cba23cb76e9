"""Test the policy's settings for the rules of a cluster, and changes to a running pod, on a real API server."""

from typing import Any

from testbed.controlplane.client import Cluster
from testbed.controlplane.manifests import annotated_pod
from testbed.processes.admission import served_namespace
from testbed.processes.server import WebhookServer
from webhook.admission.policy.policy import Policy
from webhook.diagnosis.explain.explanation import compare_with_new_injection
from webhook.diagnosis.explain.installation_context import InstallationContext
from webhook.inject.annotations.context import EngineSettings

POLICY = """\
apiVersion: policy.habitat.sh/v1
kind: Policy
emptyDirSizeLimit: 1024Mi
initContainerSecurityContext: inherit
rules: []
"""
RULES = (
    "object.spec.?volumes.orValue([]).all(v, !has(v.emptyDir) || has(v.emptyDir.sizeLimit))",
    # OpenShift's anyuid allows no seccomp profile.
    "object.spec.?initContainers.orValue([]).all(c, !c.?securityContext.seccompProfile.hasValue())",
)


def rules(namespace: str) -> list[dict[str, Any]]:
    common = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": namespace}}
    match = {
        "resourceRules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
    }
    policy = {"matchConstraints": match, "validations": [{"expression": rule} for rule in RULES]}
    binding = {"policyName": namespace, "validationActions": ["Deny"]}
    return [
        common | {"kind": "ValidatingAdmissionPolicy", "spec": policy},
        common | {"kind": "ValidatingAdmissionPolicyBinding", "spec": binding},
    ]


def test_pod_is_admitted_under_the_rules_and_stays_current(cluster: Cluster, tmp_path) -> None:
    (file := tmp_path / "policy.yaml").write_text(POLICY)
    pod = annotated_pod({"habitat.sh/package": "acme/web", "habitat.sh/files-secret": "files"})
    container = pod["spec"]["containers"][0]["name"]
    unlimited = annotated_pod({})
    unlimited["spec"]["volumes"] = [{"name": "scratch", "emptyDir": {}}]
    with (
        WebhookServer(tmp_path, f"--policy={file}") as server,
        served_namespace(cluster, server.url, server.files.ca) as namespace,
        cluster.temporary(*rules(namespace)),
    ):
        path = f"/api/v1/namespaces/{namespace}/pods"
        cluster.wait("the rules", lambda: cluster.request("POST", f"{path}?dryRun=All", unlimited)[0] == 422)
        name = cluster.administer("POST", path, pod)["metadata"]["name"]
        cluster.kubectl("set", "image", f"pod/{name}", f"{container}=acme/web:2", "-n", namespace)
        cluster.kubectl("debug", name, "--image=busybox", "--profile=baseline", "-n", namespace)
        stored = cluster.administer("GET", f"{path}/{name}")
    context = InstallationContext(EngineSettings(), Policy.load(file)).webhook_context(namespace, None, stored)
    assert compare_with_new_injection(stored, context).differences == ()
