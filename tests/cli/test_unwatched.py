"""Every command that examines a cluster reports what lies outside watchNamespaces, and where it is locked out."""

from typing import Any

import pytest

from testbed.installation.manifests import install
from testbed.installation.webhook_config import registration
from testbed.samples.ring_pods import injected_pod, stored
from testbed.servers.apiserver import FakeApiServer
from tests.admission.workloads import ENABLED, workload
from webhook.diagnosis.check import checks
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.status.unwatched import unwatched_findings
from webhook.rings.core.pod_parser import ring_pod

CODE = "NamespaceNotWatched"
LEFT_OUT = "namespace other is not in watchNamespaces, although it has 1 injected pod and it is labeled for injection"


@pytest.fixture
def limited(api: FakeApiServer) -> FakeApiServer:
    """An installation for shop and infra, and an injected pod in the namespace other."""
    other = {"metadata": {"name": "other", "labels": ENABLED | {"kubernetes.io/metadata.name": "other"}}}
    configuration = registration("https://a", "ca", namespaces=["shop", "infra"])
    configuration["metadata"]["annotations"]["habitat.sh/watch-namespaces"] = "shop,infra"
    api["mutatingwebhookconfigurations"] = [configuration]
    api["namespaces"], api["namespaces/other"] = [other], other
    api["pods"], api["events"] = [stored(injected_pod("web-1", "other"), "10.0.0.1")], []
    return api


def messages(report: dict[str, Any]) -> list[str]:
    return [finding["message"] for finding in report["findings"] if finding["code"] == CODE]


def test_status_and_check_report_a_namespace_that_was_left_out(limited: FakeApiServer) -> None:
    assert messages(limited.json("status", "-n", "other")) == [LEFT_OUT]
    snapshot = ClusterSnapshot(limited.client())
    assert checks.namespaces.run(snapshot).message == LEFT_OUT
    assert snapshot.test_namespace == "infra"


def test_explain_names_the_list(limited: FakeApiServer) -> None:
    limited["deployments/web"] = workload()
    assert CODE in limited.run("explain", "deployment/web", "-n", "other").stdout


@pytest.mark.parametrize("listed", [403, [registration("https://a", "ca", namespaces=["shop"])]])
def test_status_reports_nothing_without_evidence_that_the_controller_is_limited(limited: FakeApiServer, listed) -> None:
    """An administrator's own selector limits only the webhook."""
    limited["mutatingwebhookconfigurations"] = listed
    assert messages(limited.json("status", "-n", "other")) == []


def test_binds_and_shared_rings_outside_the_list_are_reported() -> None:
    pod = injected_pod("web-1", bind="a:service/web, b:service/db.data, c:service/cache.infra", ring="all.common")
    findings = unwatched_findings({"shop", "infra"}, [ring_pod(stored(pod))], ["shop"], ["old.legacy:shop", "a.infra"])
    assert [finding.message.removeprefix("namespace ") for finding in findings] == [
        "common is not in watchNamespaces, although it has the shared ring all.common",
        "data is not in watchNamespaces, although pods in shop bind to its Service db",
        "legacy is not in watchNamespaces, although it has the shared ring old.legacy",
    ]


@pytest.mark.parametrize(("opt_out", "is_reported"), [({}, True), ({"habitat.sh/inject": "false"}, False)])
def test_team_learns_from_a_test_pod_why_its_workload_is_not_injected(limited, opt_out, is_reported):
    pod = workload()["spec"]["template"]
    pod["metadata"] |= {"name": "web", "namespace": "other", "uid": "1"}
    pod["metadata"]["annotations"] = pod["metadata"]["annotations"] | opt_out
    limited.update({"mutatingwebhookconfigurations": 403, "pods/web": pod, "pods": [pod]})
    for command in (["status"], ["explain", "pod/web"]):
        shown = limited.run(*command, "-n", "other").stdout
        assert ("NotInjectedHere" in shown, "watchNamespaces" in shown) == (is_reported, is_reported)
        assert "rollout restart" not in shown
        assert "what is injected" not in shown


@pytest.mark.parametrize(
    ("review", "has_table", "severity", "advice"),
    [
        ({"status": {"allowed": True}}, True, "ok", "The controller repairs this"),
        ({"status": {"allowed": True}}, False, "note", "The controller repairs this"),
        ({"status": {"allowed": False}}, True, "error", "First give the controller its permissions"),
        ({"status": {"allowed": False}}, False, "error", "First give the controller its permissions"),
        (403, True, "note", "The controller needs its permissions for that, which were not checked"),
    ],
)
def test_repair_is_promised_only_if_the_controller_has_its_permissions(limited, review, has_table, severity, advice):
    controller = next(d for d in install() if d["kind"] == "Deployment" and "controller" in d["metadata"]["name"])
    if not has_table:
        controller = controller | {"metadata": controller["metadata"] | {"annotations": {}}}
    limited.update({"v1/deployments": [controller], "subjectaccessreviews": review})
    limited["serviceaccounts/habitat-webhook-controller"] = {"metadata": {}}
    assert checks.roles.run(ClusterSnapshot(limited.client())).kind.severity.value == severity
    shown = " ".join(limited.run("status", "-n", "other").stdout.split())
    assert advice in shown
    assert ("The controller " in shown) == advice.startswith("The")
    assert ("you lack permission: the installation's permissions" in shown) == (review == 403)
