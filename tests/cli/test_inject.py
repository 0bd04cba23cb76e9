"""Tests for which objects `inject` changes, and for its report. tests/golden has more cases."""

import json
from pathlib import Path
from typing import Any

import pytest

from testbed.processes.command_line import (
    DEPLOYMENT,
    SERVICE,
    error_message,
    inject,
    inject_with_engine,
    parse_json_stream,
    parse_yaml_stream,
    policy,
    run,
    template,
    uninject,
    workload,
)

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
FLUX_MARKER = "kustomize.toolkit.fluxcd.io/substitute"


def marked_for_flux(manifest: dict[str, Any]) -> dict[str, Any]:
    metadata = manifest["metadata"]
    annotations = metadata.get("annotations", {}) | {FLUX_MARKER: "disabled"}
    return manifest | {"metadata": metadata | {"annotations": annotations}}


@pytest.mark.parametrize("kind", WORKLOADS, ids=" ".join)
def test_inject_changes_the_template_as_the_webhook_changes_pods(kind: tuple[str, ...]) -> None:
    result = inject(json.dumps(workload(template(), *kind)))
    assert (result.exit_code, json.loads(result.stdout)) == (
        0,
        marked_for_flux(workload(inject_with_engine(template()), *kind)),
    )
    assert result.stderr.startswith(f"{kind[0]}/redis: injected into container redis: ")
    assert json.loads(uninject(result.stdout).stdout) == workload(template(), *kind)
    refused = inject(json.dumps(workload(template(topology="ring", group="a b"), *kind)))
    assert (refused.exit_code, refused.stdout) == (1, "")
    assert refused.stderr.endswith("\nNothing was written. Fix the errors above first.\n")


def test_inject_prefers_the_template_in_the_usual_place() -> None:
    rollout = workload(template(), "Rollout", "argoproj.io/v1alpha1")
    rollout["spec"]["analysis"] = {"template": template()}
    (after,) = parse_json_stream(inject(json.dumps(rollout)).stdout)
    assert after["spec"] == rollout["spec"] | {"template": inject_with_engine(template())}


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
    manifest = workload(template(data_volume="data"), *kind)
    assert inject(json.dumps(manifest)).exit_code == 1
    manifest["spec"]["volumeClaimTemplates"] = [{"metadata": {"name": "data"}}]
    (after,) = parse_json_stream(inject(json.dumps(manifest)).stdout)
    assert after["spec"]["template"] == inject_with_engine(manifest["spec"]["template"], claims=frozenset({"data"}))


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
    assert ["args" in container for container in inject_with_engine(pod)["spec"]["containers"]] == [True, False]


WITH_ANCHORS = """\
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


def test_inject_keeps_comments_in_lists_and_braces_and_beside_anchors() -> None:
    """Only aliases whose value now differs are expanded, and only the last line inside the braces is extended."""
    result = inject(WITH_ANCHORS, "-n", "shop")
    assert result.exit_code == 0
    expected = WITH_ANCHORS.replace("labels: *labels #", "labels: #").replace(
        "env: *env", "env: &env [{name: A, value: b}]"
    )
    lines = iter(result.stdout.splitlines())
    for line in expected.splitlines():
        assert any(
            output_line == line or output_line.startswith(line.removesuffix(" }") + ", ") for output_line in lines
        ), line
    [before], [after] = parse_yaml_stream(WITH_ANCHORS), parse_yaml_stream(result.stdout)
    assert after["items"][0]["spec"].pop("template") == inject_with_engine(before["items"][0]["spec"].pop("template"))
    before["items"][0] = marked_for_flux(before["items"][0])
    assert after == before
    same = "labels: # the same\n"
    assert uninject(result.stdout).stdout == expected.replace(same, same + "            app: redis\n")


NAMESPACE = """\
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: {habitat.sh/injection: enabled, tier: web}
  annotations: {default.habitat.sh/group: blue}
---
"""


def pod(version: str = "v1", **metadata: Any) -> str:
    pod_template = template()
    return json.dumps(
        {"apiVersion": version, "kind": "Pod", **pod_template, "metadata": pod_template["metadata"] | metadata}
    )


def misspelled(version: str, kind: str) -> tuple[str, str, int, str]:
    warning = f"warning: UnknownType: Kubernetes has no {kind} in apiVersion {version}: write apps/v1 and Deployment\n"
    return json.dumps(workload(template(), kind, version)), "", 0, f"4 labels\n  {warning}"


SHARED_RING_MEMBER = json.dumps(workload(template(ring="shared.infra")))
DISABLED = NAMESPACE.replace("enabled", "disabled") + DEPLOYMENT
CRON = workload(template(), "CronJob", "batch/v1", "spec.jobTemplate.spec.template")
CRON["spec"]["jobTemplate"]["metadata"] = {"annotations": {"other": "x", "habitat.sh/ring": "a"}}
OWNED = pod(uid="1", ownerReferences=[{"kind": "ReplicaSet", "name": "web-1", "controller": True}])
MISSING_TEMPLATE_REPORT = """: error
  error: spec.template: the pod template is missing; add it, or remove the object (standard input, document 2)
2 objects: 0 injected, 1 skipped, 1 with errors"""
MISPLACED_REPORT = """4 labels
  warning: MisplacedAnnotation: habitat.sh/ring has no effect on the CronJob itself: move it to the pod template"""
REPORTS = {
    "shared rings unknown": (
        SHARED_RING_MEMBER,
        "",
        0,
        "the webhook refuses shared.infra unless the Helm value rings.shared lists it",
    ),
    "no shared rings": (SHARED_RING_MEMBER, "--shared-rings=", 1, "that is not shared"),
    "injected twice": (
        json.dumps(workload(inject_with_engine(template()))),
        "",
        0,
        "Deployment/redis: skipped: AlreadyCurrent",
    ),
    "cluster domain": (DEPLOYMENT, "--cluster-domain=cluster.example", 0, ".svc.cluster.example"),
    "default of the namespace": (NAMESPACE + DEPLOYMENT, "", 0, "--group=blue"),
    "label of the namespace": (DISABLED, "", 0, "Deployment/redis: skipped: NamespaceDisabled"),
    "labels by option": (DISABLED, "--namespace-labels=habitat.sh/injection=enabled", 0, "injected into"),
    "another namespace": (DISABLED.replace("namespace: shop", "namespace: other"), "", 0, "injected into"),
    "excluded namespace": (pod(), "-n kube-system", 0, "NamespaceExcluded"),
    "assumed namespace": (pod() * 2, "", 0, "note: No namespace is named, so 'default' is assumed. Use -n NAME for"),
    "no template": (
        f"{SERVICE}---\n{{apiVersion: apps/v1, kind: Deployment, spec: {{template: }}}}",
        "",
        1,
        MISSING_TEMPLATE_REPORT,
    ),
    "misplaced annotation": (json.dumps(CRON), "", 0, MISPLACED_REPORT),
    "no name": (pod(), "", 0, "Pod/(no name): injected"),
    "generated name": (pod(generateName="redis-"), "", 0, "Pod/redis-*: injected"),
    "stored pod": (pod(uid="1"), "", 0, "its containers cannot change: `kubectl replace --force`"),
    "owned pod": (OWNED, "", 0, "it was created by ReplicaSet/web-1, which replaces it: change the manifest of"),
    "wrong group": misspelled("v1", "Deployment"),
    "removed group": misspelled("extensions/v1beta1", "Deployment"),
    "wrong case": misspelled("apps/v1", "deployment"),
    "wrong pod": (
        pod("apps/v1"),
        "",
        0,
        "UnknownType: Kubernetes has no Pod in apiVersion apps/v1: write v1 and Pod\n",
    ),
}


@pytest.mark.parametrize(("text", "options", "status", "expected"), REPORTS.values(), ids=REPORTS)
def test_inject_reports_the_result_and_its_reason(text: str, options: str, status: int, expected: str) -> None:
    result = inject(text, *options.split())
    assert expected in result.stdout + result.stderr
    assert result.exit_code == status
    assert result.stderr.count("assumed") <= 1


@pytest.mark.parametrize(
    ("command", "namespaces", "labels"),
    [
        *(
            (command, ("a", "b"), ["a/Deployment/redis", "b/Deployment/redis"])
            for command in ("inject", "uninject", "convert")
        ),
        ("inject", ("a", ""), ["a/Deployment/redis", "default/Deployment/redis"]),
        ("inject -n a", ("a", ""), ["Deployment/redis", "Deployment/redis"]),
    ],
)
def test_report_names_namespaces_if_there_are_several(
    command: str, namespaces: tuple[str, ...], labels: list[str]
) -> None:
    text = NAMESPACE + "---\n".join(DEPLOYMENT.replace("shop", f"'{name}'") for name in namespaces)
    lines = run(*command.split(), "-", "-o", "report", stdin=text).stdout.splitlines()
    assert [line.partition(":")[0] for line in lines[:3]] == ["Namespace/shop", *labels]


@pytest.mark.parametrize("command", ["inject -", "explain - --offline"])
def test_default_of_a_namespace_that_is_a_number_needs_quotes(command: str) -> None:
    result = run(*command.split(), stdin=NAMESPACE.replace("group: blue", "http-port: 9000") + DEPLOYMENT)
    problem = "metadata.annotations[default.habitat.sh/http-port]: 9000 is a number; Kubernetes expects a string here"
    assert f"Error: Namespace/shop: {problem}: put it in quotes" in error_message(result)


def test_rules_of_a_policy_select_a_namespace_in_the_input(tmp_path: Path) -> None:
    rule = "name: web, match: {namespaceSelector: {matchLabels: {tier: web}}}, force: {group: green}"
    (tmp_path / "policy.yaml").write_text(policy(rule))
    text = NAMESPACE + DEPLOYMENT
    assert "--group=green" in inject(text, "--policy", str(tmp_path / "policy.yaml")).stdout
    explained = run("policy", "explain", "-", "--policy", tmp_path / "policy.yaml", stdin=text)
    assert "web  applies" in explained.stdout


def test_inject_and_explain_refuse_annotations_that_are_a_list() -> None:
    text = DEPLOYMENT.replace(" habitat.sh/", " - habitat.sh/")
    problem = "spec.template.metadata.annotations: [{'habitat.sh/service': 'redis'}"
    for command in (("inject", "-"), ("explain", "-", "--offline")):
        result = run(*command, stdin=text)
        assert result.exit_code, command
        assert problem in result.stderr
        assert "is a list; Kubernetes expects an object here" in result.stderr


def test_inject_changes_items_of_lists_in_their_place() -> None:
    deployment = workload(template())
    untyped = {key: value for key, value in deployment.items() if key not in ("kind", "apiVersion")}
    typed = {"apiVersion": "apps/v1", "kind": "DeploymentList", "items": [untyped]}
    manifest = {"apiVersion": "v1", "kind": "List", "items": [parse_yaml_stream(SERVICE)[0], deployment, typed, None]}
    result = inject(json.dumps(manifest))
    (after,) = parse_json_stream(result.stdout)
    for item in (deployment, untyped):
        item.update(marked_for_flux(item), spec={"template": inject_with_engine(template())})
    assert after == manifest
    assert "standard input, document 1: skipped: NotAnObject: it has no kind" in result.stderr
    assert "4 objects: 2 injected, 2 skipped" in result.stderr


def test_namespace_option_applies_only_to_objects_without_a_namespace() -> None:
    text = DEPLOYMENT + "---\n" + DEPLOYMENT.replace("  namespace: shop\n", "")
    result = inject(text, "--namespace", "other")
    assert "assumed" not in result.stderr
    first, second = (document["spec"]["template"] for document in parse_yaml_stream(result.stdout))
    assert first == inject_with_engine(parse_yaml_stream(text)[0]["spec"]["template"], "shop")
    assert second == inject_with_engine(parse_yaml_stream(text)[1]["spec"]["template"], "other")


@pytest.mark.parametrize(
    ("pod", "exit_code"),
    [(template(), 0), (template(bnid="db:db.default"), 1), (template(service="", sevrice="redis"), 1)],
    ids=["no warning", "injected", "skipped"],
)
def test_inject_strict_fails_on_warnings(pod: dict[str, Any], exit_code: int) -> None:
    pod["metadata"]["annotations"] = {key: value for key, value in pod["metadata"]["annotations"].items() if value}
    manifest = json.dumps(workload(pod))
    assert run("inject", "-", stdin=manifest).exit_code == 0
    strict = run("inject", "-", "--strict", stdin=manifest)
    assert (strict.exit_code, strict.stdout == "") == (exit_code, bool(exit_code))
    assert ("error: UnknownAnnotation: habitat.sh/" in strict.stderr) == bool(exit_code)


def test_workload_with_its_own_variables_gets_a_note_instead_of_the_marker_for_flux() -> None:
    result = inject(json.dumps(workload(template(config='host = "${HOST}"'))))
    assert (FLUX_MARKER in result.stdout, FLUX_MARKER in result.stderr) == (False, True)
