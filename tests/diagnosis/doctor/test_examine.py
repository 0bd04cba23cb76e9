"""Test how injected pods are judged, depending on the running webhook and the one that injected them."""

import json
from dataclasses import replace
from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import Mock

import pytest

from testbed.samples.pods import patched
from testbed.samples.ring_pods import injected_pod
from tests.stored import SAMPLES, load
from webhook.admission.policy.policy import Policy
from webhook.common.names.keys import CONFIG_GENERATION, INJECTED, PEERS
from webhook.common.runtime import build
from webhook.diagnosis.check.dry_run import DryRunResult
from webhook.diagnosis.doctor.examine import Examiner
from webhook.diagnosis.explain.explanation import compare_with_new_injection
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION
from webhook.diagnosis.explain.installed import shipped_entries
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.membership import LEADER_LABEL
from webhook.inject.namespaces import Namespace
from webhook.inject.workloads import KubeObject
from webhook.rings.core.pods import DELETION_COST

OURS = "0123456789ab"
SHOP = Namespace("shop", {"habitat.sh/injection": "enabled"}, {})


@pytest.fixture(autouse=True)
def _known_commit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(build, "commit", lambda: OURS)


def pod_from_old_version(*, commit: str = "", **annotations: str) -> dict[str, Any]:
    """Return a pod of the first format, which has neither today's startup probe nor a preStop hook."""
    pod: dict[str, Any] = load("injected/d3daaa0.json")
    record = json.loads(pod["metadata"]["annotations"][INJECTED]) | {"commit": commit, "version": "1.1.0"}
    pod["metadata"]["annotations"] |= {INJECTED: json.dumps(record), **annotations}
    return pod


CHANGED = {"habitat.sh/group": "green"}
CASES = {
    "injected identically": (
        patched(pod_from_old_version(), InjectionContext("shop", settings=EngineSettings(version="1.1.0"))),
        True,
        "1.2.0",
        [],
    ),
    "injected differently": (pod_from_old_version(), True, "1.2.0", ["OtherVersion"]),
    "injected differently, by the webhook that runs": (pod_from_old_version(), True, "1.1.0", []),
    "other settings": (pod_from_old_version(**CHANGED), True, "1.2.0", ["Stale"]),
    "the webhook differs from this program": (pod_from_old_version(**CHANGED), False, "1.2.0", []),
    "no test pod": (pod_from_old_version(**CHANGED), None, "1.2.0", []),
    "no test pod, injected by this build": (pod_from_old_version(commit=OURS, **CHANGED), None, "1.2.0", ["Stale"]),
}


@pytest.mark.parametrize(("pod", "agrees", "running", "codes"), CASES.values(), ids=CASES)
def test_examiner_compares_a_pod_only_with_what_it_knows(
    pod: Any, agrees: bool | None, running: str, codes: list[str]
) -> None:
    dry_run = cast("DryRunResult", SimpleNamespace(webhook_version=running, restart_obstacle=""))
    examiner = Examiner([], DEFAULT_INSTALLATION, {"shop": SHOP}, dry_run, injects_like_webhook=agrees)
    examiner.examine_pod(pod)
    assert [finding.kind.code for finding in examiner.findings] == codes
    assert examiner.uncompared_pods == (agrees is None and not codes)


def test_checkout_with_other_changes_is_no_known_build(monkeypatch: pytest.MonkeyPatch) -> None:
    assert build.is_same_build(OURS)
    monkeypatch.setattr(build, "commit", lambda: f"{OURS}-dirty")
    assert not build.is_same_build(f"{OURS}-dirty")


def test_controller_writes_do_not_make_an_injection_stale() -> None:
    pod = injected_pod("web-1", topology="leader")
    pod["metadata"]["labels"][LEADER_LABEL] = "true"
    pod["metadata"]["annotations"] |= {PEERS: "10.0.0.7", CONFIG_GENERATION: "5d8f", DELETION_COST: "10"}
    assert compare_with_new_injection(pod, DEFAULT_INSTALLATION.injection_context("shop", SHOP, pod)).differences == ()


@pytest.mark.parametrize("is_upgraded", [True, False])
@pytest.mark.parametrize(("path", "is_held"), [("/var/lib/web/db", True), ("/hab/svc/web/data", False)])
def test_hardened_pod_of_0_6_is_named_and_not_restarted_if_it_may_bypass_its_claim(path, is_held, is_upgraded):
    pod = json.loads((SAMPLES / "injected/b77fff5e.json").read_text().replace("/var/lib/web/db", path))
    dry_run = SimpleNamespace(webhook_version="0.7.0", restart_obstacle="")
    examiner = Examiner([], DEFAULT_INSTALLATION, {"shop": SHOP}, dry_run, injects_like_webhook=is_upgraded)
    examiner.examine_pod(pod)
    examiner.examine_pod(patched(pod, InjectionContext("shop")))
    [finding] = examiner.findings
    assert (finding.kind.code, finding.pods) == ("RestartErasesFiles", ("shop/web-0",))
    assert ("#save-the-data" in finding.advice) is is_held
    assert ["#save-the-data" in target.obstacle for target in examiner.restart_targets.values()] == [
        is_held
    ] * is_upgraded


@pytest.mark.parametrize("api_version", ["apps/v1", "apps.kruise.io/v1beta1"])
def test_policy_is_tried_on_live_pods_whatever_their_owner(api_version):
    rule = {"name": "quick", "action": "warn", "allow": {"shutdown-timeout": {"max": 40}}}
    text = json.dumps({"apiVersion": "policy.habitat.sh/v1", "kind": "Policy", "rules": [rule]})
    installation = replace(DEFAULT_INSTALLATION, policy=Policy.from_bytes(text.encode(), "policy"))
    pod = injected_pod("web-0")
    pod["spec"]["terminationGracePeriodSeconds"] = 60
    pod["metadata"]["labels"]["controller-revision-hash"] = "old"
    owner = {"apiVersion": api_version, "kind": "StatefulSet", "name": "web", "controller": True}
    pod["metadata"]["ownerReferences"] = [owner]
    dry_run = SimpleNamespace(webhook_version="0.12.0", restart_obstacle="")
    examiner = Examiner(shipped_entries(), installation, {"shop": SHOP}, dry_run, injects_like_webhook=False)
    examiner.examine_pod(pod)
    assert [(finding.kind.code, finding.subject) for finding in examiner.findings] == [
        ("PolicyWouldRefuse", "StatefulSet/web")
    ]

    # The finding ends when no pod of that revision can be created again.
    for revision, partition, count in [("old", 0, 1), ("new", 1, 1), ("new", 0, 0)]:
        workload = owner | {
            "metadata": {"name": "web", "namespace": "shop"},
            "spec": {"updateStrategy": {"rollingUpdate": {"partition": partition}}},
            "status": {"updateRevision": revision},
        }
        examiner.examine_workload(Mock(kind="StatefulSet"), KubeObject(workload, (), "apps/v1", "StatefulSet"))
        assert len(examiner.findings) == count


@pytest.mark.parametrize(
    ("default", "is_held"),
    [({"org": "acme"}, True), ({"ring": "other"}, True), ({"ring-key": "none"}, True), ({"probes": "startup"}, False)],
)
def test_workload_with_data_is_not_restarted_if_a_default_would_move_its_pods(default, is_held):
    shop = Namespace("shop", SHOP.labels, default)
    dry_run = SimpleNamespace(webhook_version="0.8.0", restart_obstacle="")
    examiner = Examiner([], DEFAULT_INSTALLATION, {"shop": shop}, dry_run, injects_like_webhook=True)
    examiner.examine_pod(injected_pod("web-1", topology="leader", data_claim="data"))
    [finding], [target] = examiner.findings, examiner.restart_targets.values()
    assert ("another group" in finding.advice, "another group" in target.obstacle) == (is_held, is_held)
