"""Test each check on a fake snapshot of a cluster."""

from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace
from typing import Any, cast

import pytest

from testbed.installation.manifests import install
from testbed.processes import command_line as running
from testbed.servers.apiserver import FakeApiServer, webhook_deployment
from tests.cli.test_status_services import log
from tests.controller.certificates.fake_cluster import TLS, FakeCluster, ReconcilerHarness
from webhook import __version__
from webhook.common.runtime.build import commit, version_text
from webhook.diagnosis.certificates import ObservedCertificates, build_certificate_report
from webhook.diagnosis.check import checks, preinstall
from webhook.diagnosis.check.dry_run import DryRunOutcome, DryRunResult
from webhook.diagnosis.check.framework import Check
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.explain.installed import shipped_entries
from webhook.diagnosis.explain.resources import resource_for_kind


def evaluate(check: Check, **snapshot_fields: Any) -> str:
    """Return the severity and message of a check, given the fields that differ from a working installation."""
    defaults = {
        "admission": webhook_deployment(),
        "controller": webhook_deployment(),
        "entries": shipped_entries(),
        "namespace": "hab",
        "incompatible_nodes": [],
    }
    snapshot = SimpleNamespace(**{"client": SimpleNamespace(url="it"), **defaults, **snapshot_fields})
    result = check.evaluate(cast("ClusterSnapshot", snapshot))
    return f"{result.severity.value}: {result.message}"


def policy(rule: str) -> dict[str, Any]:
    return {
        "admission": webhook_deployment("--policy=/etc/p.yaml"),
        "policy": running.policy(f"name: a, {rule}").encode(),
    }


def guarded(args: str, extra: str = "", unbound: str = "") -> dict[str, Any]:
    """Return a controller with these arguments, and admission policies that are named after it."""
    names = [f"hab-{resource}" for resource in f"pods services secrets {extra}".split()]
    objects = [{"metadata": {"name": name}, "spec": {"policyName": name != unbound and name}} for name in names]
    return {
        "controller": webhook_deployment(*args.split()),
        "client": SimpleNamespace(list=lambda *_, **__: [(objects, "")]),
    }


RULES, FORCE = "ConfigMap hab/rules, key p.yaml", "force: {ring-key: managed}"
NO_CA, FOLLOW = "--certificates=none", "--certificates=none --follow-builder=x"
CASES = [
    (checks.api_server, {"version": {"gitVersion": "v1.30.0-eks-1"}}, "ok: "),
    (checks.api_server, {"version": {"gitVersion": "v1.29.9"}}, "error: "),
    (checks.clock, {"clock_skew": None}, "note: "),
    (checks.clock, {"clock_skew": 1.0}, "ok: "),
    (checks.clock, {"clock_skew": -6.0}, "note: this machine's clock is 6 s behind the API server's"),
    (checks.clock, {"clock_skew": 400.0}, "error: "),
    (checks.webhooks, {"entries": [e for e in shipped_entries() if not e.mutating]}, "error: "),
    (checks.replicas, {"admission": webhook_deployment(replicas=1)}, "ok: "),
    (checks.replicas, {"admission": webhook_deployment(replicas=0)}, "error: "),
    (checks.replicas, {"controller": None}, "note: "),
    (checks.replicas, {"controller": {"spec": {"replicas": 1}, "status": {"readyReplicas": 1}}}, "note: "),
    (checks.failure_policy, {"admission": webhook_deployment(replicas=1)}, "note: failurePolicy Fail with one replica"),
    (
        checks.failure_policy,
        {"entries": [*shipped_entries(), replace(shipped_entries()[0], fails_closed=False)]},
        "note: failurePolicy Ig",
    ),
    (checks.failure_policy, {"entries": []}, "note: not checked"),
    (checks.admission_policies, {"controller": None}, "note: "),
    (checks.admission_policies, guarded(NO_CA), "ok: 3 admission policies are in force"),
    (checks.admission_policies, guarded(NO_CA, unbound="hab-pods"), "error: missing: hab-pods (not bound)"),
    (checks.admission_policies, guarded("--certificates=managed"), "error: missing: hab-webhooks"),
    (checks.admission_policies, guarded(FOLLOW), "error: missing: hab-workloads"),
    (checks.admission_policies, guarded(FOLLOW, "workloads"), "ok: 4 "),
    (checks.policy, policy(FORCE), f"ok: {RULES}: 1 rule, generation "),
    (checks.policy, policy("farce: {}"), f"error: {RULES} is invalid: p.yaml:4:"),
    (
        checks.policy,
        policy(FORCE + ", match: {namespaces: [kube-system]}"),
        f"note: {RULES}: 1 rule; warning in line 4",
    ),
]


@pytest.mark.parametrize(
    ("check", "snapshot_fields", "expected"), CASES, ids=[check.kind.code for check, _, _ in CASES]
)
def test_check_evaluates_the_snapshot(check: Check, snapshot_fields: dict[str, Any], expected: str) -> None:
    assert evaluate(check, **snapshot_fields).startswith(expected)


@pytest.mark.parametrize(("end", "image"), [(":mine", ", image mine"), ("@sha256:0123", "")])
@pytest.mark.parametrize(("agrees", "severity"), [(True, "ok"), (None, "ok"), (False, "note")])
def test_versions_differ_only_if_the_injections_do(end: str, image: str, agrees: bool | None, severity: str) -> None:
    admission = webhook_deployment(image=f"registry.example.com:5000/habitat-webhook{end}")
    result = evaluate(
        checks.versions,
        admission=admission,
        dry_run=SimpleNamespace(webhook_version="1 (abc)"),
        injects_like_webhook=agrees,
    )
    own = version_text(__version__, commit())
    assert result == f"{severity}: command line {own}, manifests 0.2.0.dev0{image}, running webhook 1 (abc)"


def test_certificate_of_another_program_must_exist_and_be_valid() -> None:
    world = FakeCluster()
    ReconcilerHarness(world).reconcile()
    foreign = replace(world.secrets[TLS], ours=False)
    for days, serving, expected in (
        (0, foreign, "ok: another program, such as cert-manager, manages"),
        (31, foreign, "error: Secret/tls in namespace hab: the certificate has expired"),
        (0, None, "error: Secret hab/tls is missing"),
    ):
        observed = ObservedCertificates(world.now + timedelta(days=days), None, serving, (), "hab/ca", "hab/tls")
        assert evaluate(checks.certificates, certificates=build_certificate_report(observed)).startswith(expected)


def test_check_reports_a_missing_policy_and_lists_only_our_webhooks(api: FakeApiServer) -> None:
    api["deployments"] = [webhook_deployment("--policy=/etc/p.yaml")]
    assert "rules, key p.yaml is missing: new pods of the webhook wait for it" in api.run("check").stdout
    first = next(query for path, query in api.requests if path.endswith("/mutatingwebhookconfigurations"))
    assert first["labelSelector"] == "app.kubernetes.io/name=habitat-webhook"


@pytest.mark.parametrize(
    ("names", "is_kubelet"),
    [
        ("ip-172-16-17-60.ap-southeast-1.compute.internal", True),
        ("fargate-ip-10-0-1-2.ec2.internal, localhost", True),
        ("another-webhook.tools.svc", False),
    ],
)
def test_call_recognizes_the_certificate_of_a_kubelet_on_fargate(names: str, is_kubelet: bool) -> None:
    message = f"failed calling webhook: x509: certificate is valid for {names}, not habitat-webhook.hab.svc"
    snapshot = SimpleNamespace(dry_run=DryRunResult(DryRunOutcome.CALL_FAILED, "shop", message=message))
    result = checks.call.evaluate(cast("ClusterSnapshot", snapshot))
    assert ("reached a kubelet" in result.message, "serve.port" in result.advice) == (is_kubelet, is_kubelet)


@pytest.mark.parametrize(
    ("changes", "nodes"),
    [
        ({}, "graviton (arm64)"),
        ({"nodes/graviton": 403}, "graviton"),
        ({"log": log("Traceback (most recent call last):")}, ""),
        ({"log": 403}, ""),
        ({"pods": 403}, ""),
    ],
)
def test_replicas_names_a_node_of_another_architecture(changes: dict[str, Any], nodes: str, api: FakeApiServer) -> None:
    status = {"containerStatuses": [{"name": "serve", "state": {"waiting": {"reason": "CrashLoopBackOff"}}}]}
    metadata = {"name": "hab-1", "namespace": "hab", "labels": {"app.kubernetes.io/name": "habitat-webhook"}}
    api["deployments"] = [webhook_deployment() | {"status": {"readyReplicas": 1}}]
    api["pods"] = [{"metadata": metadata, "spec": {"nodeName": "graviton"}, "status": status}]
    api["nodes/graviton"] = {"metadata": {"labels": {"kubernetes.io/arch": "arm64"}}}
    api["log"] = log("exec /usr/bin/python: exec format error")
    api.update(changes)
    output = " ".join(api.run("check").stdout.split())
    assert "webhook 1 of 2 ready" in output
    assert (f"the architecture of {nodes}" in output, "serve.nodeSelector" in output) == (bool(nodes), bool(nodes))


def test_install_permissions_are_those_that_the_manifest_needs() -> None:
    kinds = {True: set(), False: set()}
    for raw in install():
        resource = resource_for_kind(raw["apiVersion"], raw["kind"])
        kinds["namespace" in raw["metadata"]].add((resource.group, resource.plural))
    assert kinds == {True: set(preinstall.NAMESPACED), False: {("", "namespaces"), *preinstall.CLUSTER_WIDE}}
