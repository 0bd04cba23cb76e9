"""Every command that examines a cluster reports what lies outside watchNamespaces."""

from __future__ import annotations

from typing import Any

import pytest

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
