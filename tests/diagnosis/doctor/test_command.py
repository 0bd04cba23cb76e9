"""Test `habitat-webhook doctor` and --fix: once on a real API server, and each finding on a stub."""

import contextlib
import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from click.testing import Result

from testbed.controlplane.client import Cluster, wait_for
from testbed.installation.webhook_config import registration, shipped
from testbed.processes.command_line import error_message, inject_into_default_ring, policy, run, template, workload
from testbed.processes.server import WebhookServer
from testbed.samples.ring_pods import injected_pod, stored
from testbed.servers.apiserver import FakeApiServer, webhook_deployment
from tests.cli.test_status_services import CRASH_LOOP, hardened_leader_group, ring_service
from tests.cli.test_status_services import pods as redis_pods
from tests.diagnosis.cluster.test_pod_logs import crashing
from tests.diagnosis.doctor.test_examine import pod_from_old_version
from tests.support.notes import other_notes
from webhook.common.names.keys import INJECTED
from webhook.diagnosis.check import dry_run
from webhook.diagnosis.restarts import RESTARTED_AT
from webhook.inject.patch import Pod

ENABLED = {"habitat.sh/injection": "enabled"}


def test_doctor_fix_replaces_pods_that_slipped_through(cluster: Cluster, tmp_path: Path) -> None:
    with cluster.namespace(labels=ENABLED) as namespace, contextlib.ExitStack() as cleanup:

        def doctor(*options: str) -> Result:
            return run("doctor", "--kubeconfig", cluster.kubeconfig, "-n", namespace, *options)

        def injected() -> list[bool]:
            pods = cluster.request("GET", f"/api/v1/namespaces/{namespace}/pods")[1]["items"]
            return [INJECTED in item["metadata"]["annotations"] for item in pods]

        for kind, name in (("Deployment", "web"), ("StatefulSet", "db")):
            manifest = workload(template(name, discovery="none"), kind)
            manifest["spec"] |= {"replicas": 2, "selector": {"matchLabels": {"app": name}}}
            cluster.apply(json.dumps(manifest | {"metadata": {"name": name, "namespace": namespace}}))
        flags = f"--kubeconfig={cluster.kubeconfig}", "--shutdown-delay=0"
        webhook = cleanup.enter_context(WebhookServer(tmp_path, *flags))
        webhook.wait_ready()
        wait_for("the pods", lambda: injected() == [False] * 4)
        cluster.apply(
            json.dumps(registration(webhook.url, webhook.files.ca.read_bytes(), name=namespace, namespaces=[namespace]))
        )
        cleanup.callback(cluster.kubectl, "delete", "mutatingwebhookconfiguration", namespace)
        wait_for("the webhook to be called", lambda: doctor().stdout.count("Restart the workload") == 2)
        result = doctor()
        assert f"StatefulSet/db in namespace {namespace}: db-0 and db-1: not injected" in result.stdout
        assert (result.exit_code, result.stdout.splitlines()[-1]) == (1, "4 pods, 2 workloads: 2 errors")
        assert RESTARTED_AT not in str(cluster.get("deployments,statefulsets", "-n", namespace))
        fixed = doctor("--fix")
        assert fixed.exit_code == 0, fixed.stdout
        assert f"\nrestarted Deployment/web in namespace {namespace}\n" in fixed.stdout
        wait_for("the new pods", lambda: injected() == [True] * 4)
        assert doctor().stdout.endswith("4 pods, 2 workloads: nothing is wrong in what could be checked\n")


@pytest.fixture
def api(api: FakeApiServer) -> FakeApiServer:
    """Add a webhook that injects the test pod in namespace shop. The key v1/pods holds the pods to examine."""
    api["namespaces/shop"]["metadata"]["labels"] = ENABLED
    api["namespaces"] = [api["namespaces/shop"]]
    api["shop/pods"] = inject_into_default_ring(dry_run.dry_run_pod())
    api.update(mutatingwebhookconfigurations=[shipped()], endpointslices=[{"endpoints": [{}]}])
    return api


def findings_of(api: FakeApiServer) -> list[str]:
    return [f"{f['code']} {f['object']}: {f['message']}" for f in api.json("doctor")["findings"]]


def pod(name: str, owner: str = "", **annotations: str) -> Pod:
    """Return a pod that was not injected. `owner` is the kind of its workload, which has the same name."""
    manifest = template(**annotations)
    reference = {"apiVersion": "apps/v1", "kind": owner, "name": name, "uid": name, "controller": True}
    manifest["metadata"] |= {"name": name, "namespace": "shop", "ownerReferences": [reference] if owner else []}
    return stored(manifest)


def stateful(name: str, pod_template: Pod | None = None, **spec: Any) -> dict[str, Any]:
    return {"metadata": {"name": name, "namespace": "shop"}, "spec": {"template": pod_template or template(), **spec}}


@pytest.mark.parametrize("is_referenced", [False, True], ids=["template", "workloadRef"])
def test_doctor_and_explain_read_an_argo_rollout(api: FakeApiServer, is_referenced: bool) -> None:
    rollout, child, api["deployments/source"] = (stateful(n, template(topology="leeder")) for n in ("web", "a", "b"))
    child["metadata"]["ownerReferences"] = [
        {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "controller": True}
    ]
    if is_referenced:
        rollout["spec"] = {"workloadRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "source"}}
    api.update({"replicasets": [child], "rollouts": [rollout], "rollouts/web": rollout})
    assert findings_of(api) == ["Refused Rollout/web: the webhook refuses its new pods"]
    assert "leeder" in api.run("explain", "rollout/web").stdout


def test_doctor_needs_no_permission_for_rollouts_without_argo(api: FakeApiServer) -> None:
    api["rollouts"] = 403
    assert "rollouts" not in api.run("doctor").output


def test_doctor_fix_names_what_it_cannot_restart_and_goes_on(api: FakeApiServer) -> None:
    api["v1/pods"] = [pod("bare"), *(pod(name, "StatefulSet") for name in ("paused", "manual", "theirs", "web"))]
    manual = stateful("manual", updateStrategy={"type": "OnDelete"})
    api["statefulsets"] = [stateful("paused", paused=True), manual, stateful("theirs"), stateful("web")]
    api.update(theirs=403, web={})
    report = api.json("doctor", "--fix")
    assert (report["ok"], [item["name"] for item in report["restarted"]]) == (False, ["web"])
    assert {item["name"]: item["why"] for item in report["notRestarted"]} == {
        "bare": "it has no controller: delete it, and create it again",
        "paused": "it is paused: it gets new pods when you resume it",
        "manual": "its update strategy is OnDelete: it gets new pods when you delete the old ones",
        "theirs": "PATCH /apis/apps/v1/namespaces/shop/statefulsets/theirs: 403 Forbidden: sorry",
    }
    advice = {f["object"]: f["advice"] for f in report["findings"]}
    assert advice["Pod/bare"].startswith("Delete the pod, and create it again")
    assert advice["StatefulSet/paused"] == "It is paused: it gets new pods when you resume it."


@pytest.mark.parametrize(("package", "is_restarted"), [("core/postgresql", False), ("acme/postgresql", True)])
def test_doctor_fix_does_not_change_the_leader_of_a_plan_that_fails(
    package: str, is_restarted: bool, api: FakeApiServer
) -> None:
    annotations = {"service": "postgresql", "package": package, "topology": "leader"}
    defaults = {"default.habitat.sh/log-format": "json"}
    api["namespaces"].append({"metadata": {"name": "live", "labels": ENABLED, "annotations": defaults}})
    stale = inject_into_default_ring(pod("db", "StatefulSet", **annotations) | {"apiVersion": "v1", "kind": "Pod"})
    owner = stateful("db", template(**annotations))
    stale["metadata"]["namespace"] = owner["metadata"]["namespace"] = "live"
    api.update({"v1/pods": [stale], "statefulsets": [owner], "db": {}})
    output = api.run("doctor", "--fix").stdout
    assert (bool(api.patches), "back up the data before you restart it" in output) == (is_restarted, not is_restarted)


def test_doctor_fix_needs_a_confirmation_and_a_working_webhook(
    api: FakeApiServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    api.update({"v1/pods": [pod("web", "StatefulSet")], "statefulsets": [stateful("web")], "web": {}})
    monkeypatch.setattr("webhook.cli.commands.doctor.sys", SimpleNamespace(stdin=SimpleNamespace(isatty=lambda: True)))
    refused = api.run("doctor", "--fix", stdin="n\n")
    assert (refused.exit_code, api.patches) == (1, [])
    assert "Restart 1 workload? [y/N]" in refused.stderr
    assert "not restarted: StatefulSet/web in namespace shop: you did not confirm" in refused.stdout
    assert api.run("doctor", "--fix", "--yes").exit_code == 0
    api["shop/pods"] = dry_run.dry_run_pod()
    assert "its new pods would not be injected either" in api.run("doctor", "--fix", "--yes").stdout
    assert [RESTARTED_AT in str(patch) for _, patch in api.patches] == [True]


def test_doctor_compares_injections_only_if_it_knows_the_webhook(api: FakeApiServer) -> None:
    api["v1/pods"] = [stored(injected_pod("web", discovery="none"))]
    assert findings_of(api) == []
    defaults = {"default.habitat.sh/group": "live"}
    api["v1/pods"] = [stored(injected_pod("web", "live", discovery="none"))]
    api["namespaces"].append({"metadata": {"name": "live", "labels": ENABLED, "annotations": defaults}})
    assert findings_of(api) == ["Stale Pod/web: web: a new pod would be injected with different settings"]
    api["shop/pods"] = dry_run.dry_run_pod()
    assert "not checked: outdated settings of 1 pod: no test pod was injected" in api.run("doctor").stdout
    api["deployments"] = 403  # as for a developer, for whom --fix would restart every workload for nothing
    assert "outdated settings" not in api.run("doctor").stdout
    assert findings_of(api) == []


def test_doctor_counts_only_top_level_workloads(api: FakeApiServer) -> None:
    def owned_by(kind: str, name: str) -> dict[str, Any]:
        manifest = stateful(name)
        owner = {"apiVersion": "batch/v1" if kind == "CronJob" else "apps/v1", "kind": kind, "name": "web", "uid": "1"}
        manifest["metadata"]["ownerReferences"] = [owner | {"controller": True}]
        return manifest

    api["apis/apps/v1/deployments"] = [stateful("web")]
    api["replicasets"] = [owned_by("Deployment", "web-1"), owned_by("Deployment", "web-2"), stateful("standalone")]
    api["jobs"] = [owned_by("CronJob", "backup-1")]
    assert api.json("doctor")["workloads"] == 2


def test_doctor_exits_with_0_after_a_note(api: FakeApiServer) -> None:
    api["v1/pods"] = [stored(pod_from_old_version())]
    result = api.run("doctor")
    assert "web-0: injected by version 1.1.0; the webhook is version " in result.stdout
    assert (result.exit_code, result.stdout.splitlines()[-1]) == (0, "1 pod, 0 workloads: 1 note")


def test_doctor_reports_a_refusal_once_for_a_workload_and_its_pods(api: FakeApiServer) -> None:
    invalid = template(group="a b")
    api["statefulsets"] = [
        stateful("web", invalid),
        stateful("empty", invalid),
        stateful("resting", invalid, replicas=0),
    ]
    api["v1/pods"] = [pod("web", "StatefulSet", group="a b"), pod("other", inject="false")]
    assert [item.split(":")[0] for item in findings_of(api)] == [
        "RefusedToday StatefulSet/web",
        "Refused StatefulSet/empty",
    ]


def test_doctor_finds_annotations_without_effect(api: FakeApiServer) -> None:
    api["statefulsets"] = [stateful("web", template(chanel="stable"))]
    api["statefulsets"][0]["metadata"]["annotations"] = {"habitat.sh/group": "live"}
    api["v1/pods"] = [pod("bare", inject="false", unheard_of="x")]
    api["namespaces/shop"]["metadata"]["annotations"] = {f"default.habitat.sh/{n}": "a" for n in ("grop", "container")}
    instead = "set habitat.sh/container on the pod template instead"
    assert [item.removeprefix("UnknownAnnotation ") for item in findings_of(api)] == [
        f"Namespace/shop: default.habitat.sh/container has no effect: {instead}",
        "Namespace/shop: default.habitat.sh/grop is unknown",
        "Pod/bare: habitat.sh/unheard-of is unknown and has no effect",
        "StatefulSet/web: habitat.sh/chanel is unknown and has no effect; did you mean habitat.sh/channel?",
        "MisplacedAnnotation StatefulSet/web: habitat.sh/group has no effect in metadata.annotations",
    ]


def test_doctor_finds_settings_that_are_labels(api: FakeApiServer) -> None:
    only_labels = template()
    only_labels["metadata"] = {"labels": {"habitat.sh/service": "web"}}
    api["statefulsets"] = [stateful("web", template()), stateful("plain", only_labels)]
    api["statefulsets"][0]["spec"]["template"]["metadata"]["labels"] = {"habitat.sh/data-volume": "data"}
    api["v1/pods"] = [pod("bare", inject="false")]
    api["v1/pods"][0]["metadata"]["labels"] = {"habitat.sh/channel": "stable"}
    shop = api["namespaces/shop"]["metadata"]
    shop["labels"] = {**shop["labels"], "default.habitat.sh/license": "accept"}
    assert findings_of(api) == [
        "UnknownAnnotation Namespace/shop: the label default.habitat.sh/license has no effect: make it an annotation",
        "SettingInLabel Pod/bare: the label habitat.sh/channel has no effect",
        "SettingInLabel StatefulSet/plain: the label habitat.sh/service has no effect",
        "SettingInLabel StatefulSet/web: the label habitat.sh/data-volume has no effect",
    ]


def test_doctor_shows_the_errors_of_status(api: FakeApiServer) -> None:
    api["v1/pods"] = [stored(injected_pod("a", ring_key="none"), "10.0.0.1"), crashing("b", 2)]
    findings = [
        (f["code"], f["object"], f["pods"])
        for f in api.json("doctor")["findings"]
        if f["code"] not in other_notes("NoRingKey")
    ]
    assert findings == [
        ("ServiceMissing", "Ring/default", []),
        ("NotServing", None, ["shop/b"]),
        ("BadArguments", None, ["shop/b"]),
    ]
    assert "there is no namespace shpo" in error_message(api.run("doctor", "-n", "shpo"))


def test_doctor_shows_crash_loops_of_ready_pods_and_data_at_risk(api: FakeApiServer) -> None:
    group = redis_pods(3, topology="leader")
    api.update({"v1/pods": group, "services": [ring_service(CRASH_LOOP)], "poddisruptionbudgets": 403})
    api["secrets/habitat-ring-default-key"] = {"metadata": {}}
    report = api.json("doctor")
    assert ([f["code"] for f in report["findings"]], report["ok"]) == (["ServiceCrashLoop", "DataAtRisk"], False)
    assert "poddisruptionbudgets: you lack permission" in report["notLookedAt"]


def test_doctor_finds_a_webhook_without_a_service_or_a_ready_endpoint(api: FakeApiServer) -> None:
    entries = [f"WebhookDown habitat-webhook/{entry['name']}" for entry in shipped()["webhooks"]]
    api["endpointslices"] = [{"endpoints": [{"conditions": {"ready": False}}]}]
    assert findings_of(api) == [f"{entry}: no Service habitat-webhook/habitat-webhook" for entry in entries]
    api["api/v1/namespaces/habitat-webhook/services/habitat-webhook"] = {}
    assert findings_of(api) == [f"{e}: Service habitat-webhook/habitat-webhook has no ready endpoint" for e in entries]
    api["endpointslices"].append({"endpoints": [{"conditions": {"ready": True}}]})
    assert findings_of(api) == []
    selector = dict(api.requests)["/apis/discovery.k8s.io/v1/namespaces/habitat-webhook/endpointslices"][
        "labelSelector"
    ]
    assert selector == "kubernetes.io/service-name=habitat-webhook"


@pytest.mark.parametrize("action", ["warn", "audit", "file"])
def test_doctor_lists_what_a_policy_would_refuse(api: FakeApiServer, tmp_path: Path, action: str) -> None:
    rule = "name: stable, deny: {channel: [unstable]}"
    installed = policy(f"{rule}, action: {action}" if action != "file" else "name: other, deny: {org: [x]}")
    api["deployments"] = [webhook_deployment("--policy=/etc/p.yaml")]
    api["hab/configmaps/rules"] = {"data": {"p.yaml": installed}}
    unstable = template(channel="unstable")
    api["statefulsets"] = [stateful("good"), stateful("bad", unstable), stateful("idle", unstable, replicas=0)]
    api["jobs"] = [stateful("done", unstable) | {"status": {"conditions": [{"type": "Complete", "status": "True"}]}}]
    api["v1/pods"] = [stored(injected_pod("bare", channel="unstable", discovery="none"))]
    (tmp_path / "new.yaml").write_text(policy(rule))
    result = api.run("doctor", *(["--policy", str(tmp_path / "new.yaml")] if action == "file" else []))
    problem = 'habitat.sh/channel: policy rule stable: "unstable" is not allowed; use any value except unstable'
    assert [line for line in result.stdout.splitlines() if "PolicyWouldRefuse" in line] == [
        f"note  PolicyWouldRefuse: {subject} in namespace shop: {problem}"
        for subject in ("Pod/bare", "StatefulSet/bad", "StatefulSet/idle")
    ]
    assert result.exit_code == 0, result.stdout


def test_doctor_lists_workloads_that_violate_a_rule_directly_or_indirectly(api: FakeApiServer) -> None:
    api["deployments"] = [webhook_deployment("--policy=/etc/p.yaml")]
    api["hab/configmaps/rules"] = {"data": {"p.yaml": policy("name: a, allow: {shutdown-timeout: {max: 120}}")}}
    slow, explicit = template(), template(shutdown_timeout="600")
    slow["spec"]["terminationGracePeriodSeconds"] = 600
    api["statefulsets"] = [stateful("good"), stateful("slow", slow), stateful("explicit", explicit)]
    found = {finding.partition(":")[0] for finding in findings_of(api)}
    assert found == {"Refused StatefulSet/slow", "Refused StatefulSet/explicit"}


def test_doctor_notes_a_ring_that_every_namespace_can_join(api: FakeApiServer) -> None:
    api["deployments"] = [webhook_deployment("--shared-rings=open.shop,limited.shop:a,limited.shop")]
    assert findings_of(api) == ["RingOpenToAll Ring/open: every namespace can join it"]


def test_doctor_names_the_rollout_for_leaders_that_would_resume_their_role(api: FakeApiServer) -> None:
    group = hardened_leader_group({}, is_from_0_3_0=True)
    api.update({"v1/pods": group, "services": [ring_service(CRASH_LOOP)], "poddisruptionbudgets": 403})
    (finding,) = (f for f in api.json("doctor")["findings"] if f["code"] == "LeaderMayResume")
    assert "kubectl rollout restart " in finding["advice"]
