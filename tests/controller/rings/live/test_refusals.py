"""Test on a real API server that `status` quotes each refusal until it ends, and that empty rings can be removed."""

import contextlib
import json
from collections.abc import Iterator
from functools import partial
from typing import Any

import pytest

from testbed.installation.manifests import as_text
from testbed.processes.command_line import run
from testbed.rings.installation import USER, Installation, bare_pod, deployment
from testbed.rings.observing import Leader, Object, admin_request, events, get_object, service_names
from testbed.samples import ring_keys

FLAGS = ("--gossip=none",)
REASON = "the platform team says no"

RULES = {
    "service": "request.resource.resource == 'services'",
    "key": "request.name.endsWith('-key')",
    "token": "request.name.endsWith('-token')",
    "peers": f"request.resource.resource == 'pods' && request.userInfo.username == '{USER}'",
    "pods": "request.resource.resource == 'pods' && request.operation == 'CREATE'",
}
"""What the policy refuses in a namespace with the label refuse=NAME."""

CASES = [
    *(("policy", name, "Deployment") for name in RULES),
    *(("policy", "pods", kind) for kind in ("StatefulSet", "DaemonSet", "Job")),
    *(("quota", resource, "Deployment") for resource in ("services", "secrets", "pods")),
]


@pytest.fixture
def policy(rings: Installation) -> Iterator[None]:
    """Install a ValidatingAdmissionPolicy, which refuses with the status 422 by default."""
    resources = ["pods", "secrets", "services"]
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": resources}
    selector = {"matchExpressions": [{"key": "refuse", "operator": "Exists"}]}
    checks = [
        {"expression": f"!(namespaceObject.metadata.labels.refuse == '{name}' && {refused})", "message": REASON}
        for name, refused in RULES.items()
    ]
    specs = {
        "": {"matchConstraints": {"resourceRules": [rule], "namespaceSelector": selector}, "validations": checks},
        "Binding": {"policyName": "refuse", "validationActions": ["Deny"]},
    }
    api = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": "refuse"}}
    rings.cluster.apply(
        as_text(api | {"kind": f"ValidatingAdmissionPolicy{kind}", "spec": spec} for kind, spec in specs.items())
    )
    yield
    rings.cluster.kubectl("delete", "validatingadmissionpolicybinding,validatingadmissionpolicy", "refuse")


def set_label(rings: Installation, namespace: str, value: str | None) -> None:
    path = f"/api/v1/namespaces/{namespace}"

    def update() -> bool:
        current = admin_request(rings, "GET", path)
        labels = current["metadata"]["labels"] | {"refuse": value}
        current["metadata"]["labels"] = {key: text for key, text in labels.items() if text}
        return rings.cluster.request("PUT", path, current)[0] == 200

    rings.wait("the label", update)


def exhaust_quota(rings: Installation, namespace: str, resource: str) -> None:
    path = f"/api/v1/namespaces/{namespace}/resourcequotas"
    quota = {"metadata": {"name": "full"}, "spec": {"hard": {resource: "0"}}}
    admin_request(rings, "POST", path, quota, expected=201)
    rings.wait("the quota", lambda: get_object(rings, f"{path}/full")["status"].get("used"))


def create_workload(rings: Installation, namespace: str, kind: str) -> None:
    body = deployment(namespace, "web", 2, gateway_auth="managed") | {"kind": kind}
    spec = body["spec"]
    if kind in ("DaemonSet", "Job"):
        del spec["replicas"]
    if kind == "Job":
        del spec["selector"]
        body["apiVersion"], spec["template"]["spec"]["restartPolicy"] = "batch/v1", "Never"
    path = f"/apis/{body['apiVersion']}/namespaces/{namespace}/{kind.lower()}s"
    admin_request(rings, "POST", path, body, expected=201)


def refusals(rings: Installation, namespace: str) -> list[dict[str, Any]]:
    """Return the findings of `status` about refusals."""
    result = run("status", "--kubeconfig", rings.cluster.kubeconfig, "-n", namespace, "-o", "json")
    report = json.loads(result.stdout)
    findings = [f for part in (*report["rings"], report) for f in part["findings"] if f["code"].endswith("Refused")]
    assert result.exit_code == 1 or not findings
    return findings


def has_recovered(rings: Installation, namespace: str) -> bool:
    secrets = admin_request(rings, "GET", f"/api/v1/namespaces/{namespace}/secrets")["items"]
    return len(secrets) == 2 and bool(service_names(rings, namespace)) and not refusals(rings, namespace)


def prune(rings: Installation, namespace: str) -> str:
    result = run("ring", "prune", "--kubeconfig", rings.cluster.kubeconfig, "-n", namespace)
    assert result.exit_code == 0, result.output
    return result.stdout


def is_refused(rings: Installation, namespace: str, resource: str, body: Object) -> bool:
    return rings.cluster.request("POST", f"/api/v1/namespaces/{namespace}/{resource}?dryRun=All", body)[0] == 422


@pytest.mark.usefixtures("leader", "policy")
def test_status_quotes_each_refusal_until_the_obstacle_is_gone(rings: Installation) -> None:
    """The cases run at the same time, each in its own namespace, because they mostly wait."""
    with contextlib.ExitStack() as stack:
        cases = {stack.enter_context(rings.namespace(ring="default")): case for case in CASES}
        for namespace, (by, refused, _) in cases.items():
            if by == "quota":
                exhaust_quota(rings, namespace, refused)
            else:
                set_label(rings, namespace, refused)
        last = stack.enter_context(rings.namespace(ring="default"))
        set_label(rings, last, "key")
        rings.wait("the policy", partial(is_refused, rings, last, "secrets", {"metadata": {"name": "a-key"}}))
        for namespace, (_, _, kind) in cases.items():
            create_workload(rings, namespace, kind)

        for namespace, (by, refused, kind) in cases.items():
            finding, *_ = rings.wait(f"a finding about {cases[namespace]}", partial(refusals, rings, namespace))
            assert ("exceeded quota: full" if by == "quota" else REASON) in finding["message"]
            expected = ("PodsRefused", f"{kind}/web") if refused == "pods" else ("WriteRefused", None)
            assert (finding["code"], finding["object"]) == expected
            if by == "quota":
                admin_request(rings, "DELETE", f"/api/v1/namespaces/{namespace}/resourcequotas/full")
            else:
                set_label(rings, namespace, None)

        for namespace, case in cases.items():
            rings.wait(f"the recovery from {case}", partial(has_recovered, rings, namespace), seconds=120)


@pytest.mark.usefixtures("leader")
def test_pods_stay_refused_while_kubernetes_retries_them_under_new_names(rings: Installation) -> None:
    """Each name makes a new Event. A Job is retried after 1, 2, 4, and 8 s, and a DaemonSet sooner."""
    with contextlib.ExitStack() as stack:
        kinds = {stack.enter_context(rings.namespace(ring="default")): kind for kind in ("Job", "DaemonSet")}
        for namespace, kind in kinds.items():
            exhaust_quota(rings, namespace, "pods")
            create_workload(rings, namespace, kind)
        for namespace in kinds:
            rings.wait("the finding", partial(refusals, rings, namespace))

        def attempts(namespace: str) -> int:
            return sum(event["deprecatedCount"] for event in events(rings, namespace, "FailedCreate", kinds[namespace]))

        for namespace, before in {namespace: attempts(namespace) for namespace in kinds}.items():
            rings.wait("another attempt", lambda namespace=namespace, before=before: attempts(namespace) > before)
            assert refusals(rings, namespace), kinds[namespace]


def test_full_quota_is_no_failure_if_the_secrets_exist(rings: Installation, namespace: str, leader: Leader) -> None:
    """The only pod cannot be scheduled, so no running container shows that the Secrets exist."""
    create_workload(rings, namespace, "Deployment")
    rings.wait("the ring's objects", partial(has_recovered, rings, namespace))
    exhaust_quota(rings, namespace, "secrets")
    rings.scale(namespace, "web", 0)
    pod = bare_pod("pending", gateway_auth="managed")
    pod["spec"]["nodeSelector"] = {"no": "node"}
    admin_request(rings, "POST", f"/api/v1/namespaces/{namespace}/pods", pod, expected=201)
    rings.wait("the other pods to end", lambda: len(rings.pods(namespace)) == 1)
    leader.restart()

    def dry_runs() -> int:
        return sum(
            (call.resource, call.namespace, call.code) == ("secrets", namespace, 403) for call in rings.api_calls()
        )

    rings.wait("several refused checks of both Secrets", lambda: dry_runs() >= 6)
    assert events(rings, namespace, "SecretNotVerified", "Pod")
    assert not refusals(rings, namespace)
    assert not leader.process.line("ring not reconciled")


@pytest.mark.usefixtures("leader")
def test_prune_keeps_a_ring_whose_key_a_pod_outside_of_it_uses(rings: Installation, namespace: str) -> None:
    create_workload(rings, namespace, "Deployment")
    rings.wait("the ring's objects", partial(has_recovered, rings, namespace))
    pod = bare_pod("guest", peer="192.0.2.1", ring_key="habitat-ring-default-key")
    admin_request(rings, "POST", f"/api/v1/namespaces/{namespace}/pods", pod, expected=201)
    rings.scale(namespace, "web", 0)
    rings.wait("the ring's pods to end", lambda: "it has pods" not in prune(rings, namespace))
    reason = f"pod {namespace}/guest uses its Secret habitat-ring-default-key"
    assert prune(rings, namespace) == f"kept ring default.{namespace}: {reason}\n"
    assert has_recovered(rings, namespace)


@pytest.mark.usefixtures("leader")
def test_pruned_ring_starts_again_with_its_key(rings: Installation, namespace: str) -> None:
    def key() -> ring_keys.RingKey:
        rings.wait("the ring's objects", partial(has_recovered, rings, namespace))
        return ring_keys.read(get_object(rings, f"/api/v1/namespaces/{namespace}/secrets/habitat-ring-default-key"))

    create_workload(rings, namespace, "Deployment")
    before = key()
    assert prune(rings, namespace) == f"kept ring default.{namespace}: it has pods\n"
    rings.scale(namespace, "web", 0)
    rings.wait(
        "the ring to be pruned", lambda: f"deleted Service {namespace}/habitat-ring-default" in prune(rings, namespace)
    )
    assert prune(rings, namespace) == "nothing to delete\n"
    rings.scale(namespace, "web", 1)
    assert key() == before
