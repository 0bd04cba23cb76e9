"""`habitat-webhook inject`: which objects are changed, how, and what is said. tests/golden has more."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from tests.cli.running import DEPLOYMENT, SERVICE, by_engine, inject, jsons, run, template, uninject, values, workload

WORKLOADS = [
    ("Pod", "v1", ""),
    ("PodTemplate", "v1", "template"),
    ("ReplicationController", "v1"),
    *((kind, "apps/v1") for kind in ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet")),
    ("Job", "batch/v1"),
    ("CronJob", "batch/v1", "spec.jobTemplate.spec.template"),
    ("Rollout", "argoproj.io/v1alpha1"),
    ("StatefulSet", "apps.kruise.io/v1beta1"),
    ("DeploymentConfig", "apps.openshift.io/v1"),
    ("ScaledJob", "example.com/v1", "spec.jobTargetRef.template"),
    ("UnitedDeployment", "example.com/v1", "spec.template.statefulSetTemplate.spec.template"),
    ("LeaderWorkerSet", "example.com/v1", "spec.leaderWorkerTemplate.workerTemplate"),
    ("Fleet", "example.com/v1", "spec.template.spec.template"),
]


@pytest.mark.parametrize("kind", WORKLOADS, ids=" ".join)
def test_inject_changes_the_template_as_the_webhook_changes_pods(kind: tuple[str, ...]) -> None:
    result = inject(json.dumps(workload(template(), *kind)))
    assert (result.exit_code, json.loads(result.stdout)) == (0, workload(by_engine(template()), *kind))
    assert result.stderr.startswith(f"{kind[0]}/redis: injected into container redis: ")
    assert json.loads(uninject(result.stdout).stdout) == workload(template(), *kind)
    refused = inject(json.dumps(workload(template(topology="ring", group="a b"), *kind)))
    assert (refused.exit_code, refused.stdout) == (1, "")
    assert refused.stderr.endswith("\nNothing was written. Fix the errors above first.\n")


def test_inject_prefers_the_template_in_the_usual_place() -> None:
    rollout = workload(template(), "Rollout", "argoproj.io/v1alpha1")
    rollout["spec"]["analysis"] = {"template": template()}
    (after,) = jsons(inject(json.dumps(rollout)).stdout)
    assert after["spec"] == rollout["spec"] | {"template": by_engine(template())}


@pytest.mark.parametrize(
    ("spec", "reason"),
    [
        ({"leaderWorkerTemplate": {"leaderTemplate": template(), "workerTemplate": template()}}, "NotChecked"),
        ({"replicatedJobs": [{"template": {"spec": {"template": template()}}}]}, "NotChecked"),
        ({"template": {"type": "Opaque", "metadata": template()["metadata"]}}, "NotAWorkload"),  # SealedSecret
        ({"template": {"spec": {"project": "default", "source": {}}}}, "NotAWorkload"),  # ApplicationSet
        ({"template": {"spec": {"containers": {"redis": {}}}}}, "NotAWorkload"),
        ({"template": {"spec": {"containers": []}}}, "NotAWorkload"),
        ({"template": ["containers"]}, "NotAWorkload"),
        ({"workloadRef": {"kind": "Deployment", "name": "redis"}}, "NotAWorkload"),
    ],
)
def test_inject_skips_objects_without_exactly_one_pod_template(spec: dict[str, Any], reason: str) -> None:
    other = workload(spec, "Other", "example.com/v1", "spec")
    result = inject(json.dumps(other))
    assert f"Other/redis: skipped: {reason}: an Other has " in result.stderr
    assert json.loads(result.stdout) == other


@pytest.mark.parametrize("kind", [("StatefulSet", "apps/v1"), ("CloneSet", "apps.kruise.io/v1alpha1")])
def test_inject_counts_claim_templates_as_volumes(kind: tuple[str, str]) -> None:
    made = workload(template(data_volume="data"), *kind)
    assert inject(json.dumps(made)).exit_code == 1
    made["spec"]["volumeClaimTemplates"] = [{"metadata": {"name": "data"}}]
    (after,) = jsons(inject(json.dumps(made)).stdout)
    assert after["spec"]["template"] == by_engine(made["spec"]["template"], claims=frozenset({"data"}))


@pytest.mark.parametrize("kind", ["Service", "Configuration"])
def test_inject_only_checks_a_template_of_knative(kind: str) -> None:
    """Knative refuses variables from fields, and a second port. It names containers itself, and adds a proxy."""
    pod = template()
    del pod["spec"]["containers"][0]["name"]
    assert inject(json.dumps(workload(pod, kind, "example.com/v1"))).exit_code == 1
    service = workload(pod, kind, "serving.knative.dev/v1")
    result = inject(json.dumps(service))
    assert (result.exit_code, json.loads(result.stdout)) == (0, service)
    assert f"{kind}/redis: skipped: InjectedLater: " in result.stderr
    assert inject(json.dumps(workload(template(group="a b"), kind, "serving.knative.dev/v1"))).exit_code == 1
    pod["spec"]["containers"] = [{"name": "user-container", "image": "a"}, {"name": "queue-proxy", "image": "b"}]
    assert ["args" in each for each in by_engine(pod)["spec"]["containers"]] == [True, False]


def test_ring_of_another_namespace_is_taken_with_a_warning_where_it_is_not_said_what_is_shared() -> None:
    result = inject(json.dumps(workload(template(ring="shared.infra"))))
    assert result.exit_code == 0
    assert "the webhook refuses shared.infra unless its --shared-rings lists it" in result.stderr
    (after,) = jsons(result.stdout)
    assert after["spec"]["template"]["metadata"]["labels"]["habitat.sh/ring"] == "shared.infra"


@pytest.mark.parametrize(("listed", "status"), [("shared.infra,logs.platform", 0), ("logs.platform", 1), ("", 1)])
def test_with_the_list_of_shared_rings_inject_decides_as_the_webhook_does(listed: str, status: int) -> None:
    text = json.dumps(workload(template(ring="shared.infra")))
    result = inject(text, "--shared-rings", listed)
    assert result.exit_code == status
    assert ("that is not shared" in result.stderr) == bool(status)
    assert "warning" not in result.stderr


SHARED = """\
kind: List
apiVersion: v1
items:
  # the cache
  - apiVersion: apps/v1 # deployments
    kind: Deployment
    metadata:
      name: redis # its name
      labels: &labels
        app: redis # anchored
    spec:
      selector: {matchLabels: *labels}
      template:
        metadata:
          labels: *labels # the same
          annotations: {
            # which package
            habitat.sh/service: redis, # the cache
            habitat.sh/license: accept-no-persist, habitat.sh/container: redis }
        spec:
          containers:
            # the first
            - name: redis
              image: 'core/redis:7' # pinned
              env: &env # shared
                - {name: A, value: b} # first
              # below the variables
            - name: side
              image: x
              env: *env # as above
          affinity: {podAntiAffinity: *labels}
  # how to reach it
  - {apiVersion: v1, kind: Service, metadata: {name: redis}} # untouched
"""


def test_comments_in_lists_braces_and_beside_anchors_stay() -> None:
    """Only the lines of aliases change whose value is another one now, and the last line between the braces grows."""
    result = inject(SHARED, "-n", "shop")
    assert result.exit_code == 0
    own = SHARED.replace("labels: *labels #", "labels: #").replace("env: *env", "env: &env [{name: A, value: b}]")
    lines = iter(result.stdout.splitlines())
    for line in own.splitlines():
        assert any(found == line or found.startswith(line.removesuffix(" }") + ", ") for found in lines), line
    [before], [after] = values(SHARED), values(result.stdout)
    assert after["items"][0]["spec"].pop("template") == by_engine(before["items"][0]["spec"].pop("template"))
    assert after == before
    same = "labels: # the same\n"
    assert uninject(result.stdout).stdout == own.replace(same, same + "            app: redis\n")


def test_older_injection_is_updated() -> None:
    license_line = "        habitat.sh/license: accept-no-persist\n"
    edited = inject(DEPLOYMENT).stdout.replace(license_line, license_line + "        habitat.sh/group: blue\n")
    assert (
        "Deployment/redis: updated in container redis: Supervisor args, 10 variables, 3 ports" in inject(edited).stderr
    )


NAMESPACE = """\
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: {habitat.sh/injection: enabled, tier: web}
  annotations: {default.habitat.sh/group: blue}
---
"""


def test_defaults_and_labels_of_a_namespace_in_the_input_count() -> None:
    [_, deployment] = values(inject(NAMESPACE + DEPLOYMENT).stdout)
    assert "--group=blue" in deployment["spec"]["template"]["spec"]["containers"][0]["args"]
    elsewhere = inject(NAMESPACE + DEPLOYMENT.replace("namespace: shop", "namespace: other"))
    assert "--group=blue" not in elsewhere.stdout
    disabled = NAMESPACE.replace("injection: enabled", "injection: disabled")
    assert "Deployment/redis: skipped: NamespaceDisabled" in inject(disabled + DEPLOYMENT).stderr
    assert "injected into" in inject(disabled + DEPLOYMENT, "--namespace-labels=habitat.sh/injection=enabled").stderr


@pytest.mark.parametrize("command", ["inject -", "explain - --offline"])
def test_default_of_a_namespace_that_is_a_number_needs_quotes(command: str) -> None:
    namespace = (
        "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, annotations: {default.habitat.sh/http-port: 9000}}\n"
    )
    result = run(*command.split(), stdin=f"{namespace}---\n{DEPLOYMENT}")
    assert result.exit_code == 2
    problem = "metadata.annotations[default.habitat.sh/http-port]: 9000 is a number; Kubernetes expects a string here"
    assert f"Error: Namespace/shop: {problem}: put it in quotes" in result.stderr


def test_rules_of_a_policy_select_a_namespace_in_the_input(tmp_path: Path) -> None:
    rule = "{name: web, match: {namespaceSelector: {matchLabels: {tier: web}}}, force: {group: green}}"
    (tmp_path / "policy.yaml").write_text(f"apiVersion: policy.habitat.sh/v1\nkind: Policy\nrules: [{rule}]\n")
    text = NAMESPACE + DEPLOYMENT
    assert "--group=green" in inject(text, "--policy", str(tmp_path / "policy.yaml")).stdout
    explained = run("policy", "explain", "-", "--policy", tmp_path / "policy.yaml", stdin=text)
    assert "web  applies" in explained.stdout


def test_workload_without_a_pod_template_is_an_error_with_its_place() -> None:
    result = inject(
        f"{SERVICE}---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: x}}\nspec: {{template: }}\n"
    )
    assert result.exit_code == 1
    assert "Deployment/x: error" in result.stderr
    assert "2 objects: 0 injected, 1 skipped, 1 with errors" in result.stderr
    assert "spec.template: the pod template is missing; add it, or remove the object (standard input, document 2)" in (
        result.stderr
    )


def test_annotations_that_are_a_list_are_an_error_and_not_a_pod_without_any() -> None:
    text = DEPLOYMENT.replace(" habitat.sh/", " - habitat.sh/")
    problem = "spec.template.metadata.annotations: [{'habitat.sh/service': 'redis'}"
    for command in (("inject", "-"), ("explain", "-", "--offline")):
        result = run(*command, stdin=text)
        assert result.exit_code, command
        assert problem in result.stderr
        assert "is a list; Kubernetes expects an object here" in result.stderr


def test_annotation_above_the_pod_template_is_warned_of() -> None:
    cron = workload(template(), "CronJob", "batch/v1", "spec.jobTemplate.spec.template")
    cron["metadata"]["annotations"] = {"habitat.sh/group": "prod", "other": "x"}
    cron["spec"]["jobTemplate"]["metadata"] = {"annotations": {"habitat.sh/ring": "a"}}
    report = inject(json.dumps(cron), "-o", "report").stdout
    to = "move it to spec.jobTemplate.spec.template.metadata.annotations"
    assert f"warning: habitat.sh/group does nothing in metadata.annotations of the CronJob: {to}" in report
    assert f"habitat.sh/ring does nothing in spec.jobTemplate.metadata.annotations of the CronJob: {to}" in report
    assert "other" not in report


def test_items_of_lists_are_injected_where_they_stand() -> None:
    bare = workload(template())
    untyped = {k: v for k, v in bare.items() if k not in ("kind", "apiVersion")}
    typed = {"apiVersion": "apps/v1", "kind": "DeploymentList", "items": [untyped]}
    whole = {"apiVersion": "v1", "kind": "List", "items": [values(SERVICE)[0], bare, typed, None]}
    result = inject(json.dumps(whole))
    (after,) = jsons(result.stdout)
    injected = by_engine(template())
    assert after["items"][0] == whole["items"][0]
    assert after["items"][1]["spec"]["template"] == injected
    assert after["items"][2]["items"][0]["spec"]["template"] == injected
    assert after["items"][3] is None
    assert "standard input, document 1: skipped: NotAnObject: it has no kind" in result.stderr
    assert "4 objects: 2 injected, 2 skipped" in result.stderr


def test_namespace_option_is_for_objects_that_name_none() -> None:
    text = DEPLOYMENT + "---\n" + DEPLOYMENT.replace("  namespace: shop\n", "")
    result = inject(text, "--namespace", "other")
    assert "assumed" not in result.stderr
    first, second = (document["spec"]["template"] for document in values(result.stdout))
    assert first == by_engine(values(text)[0]["spec"]["template"], "shop")
    assert second == by_engine(values(text)[1]["spec"]["template"], "other")
    assert "NamespaceExcluded" in inject(text, "-n", "kube-system").stderr


def test_assumed_namespace_is_said_once() -> None:
    text = DEPLOYMENT.replace("  namespace: shop\n", "")
    result = inject(f"{text}---\n{text}")
    note = "note: No namespace is named, so 'default' is assumed. Use -n NAME for another one.\n"
    assert result.stderr.endswith(note)
    assert result.stderr.count("assumed") == 1
    assert values(result.stdout)[0]["spec"]["template"] == by_engine(values(text)[0]["spec"]["template"], "default")


def test_cluster_domain_reaches_the_pod() -> None:
    assert ".svc.cluster.example" in inject(DEPLOYMENT, "--cluster-domain", "cluster.example").stdout


def test_injecting_twice_is_injecting_once() -> None:
    once = inject(f"{SERVICE}---\n{DEPLOYMENT}")
    twice = inject(once.stdout)
    assert twice.stdout == once.stdout
    assert "Deployment/redis: skipped: AlreadyCurrent" in twice.stderr
