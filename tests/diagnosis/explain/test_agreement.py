"""Test that `explain` predicts the API server, for generated workloads, namespaces, policies and configurations."""

import contextlib
import itertools
import json
import random
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from testbed.controlplane.client import Cluster, wait_for
from testbed.installation.webhook_config import registration
from testbed.processes.command_line import run
from testbed.processes.server import WebhookServer
from webhook.diagnosis.explain.parts import PARTS, injected_parts
from webhook.inject import record

CASE_COUNT = 240
LABEL = "habitat.sh/injection"
LABELS: dict[str, dict[str, str]] = {
    "enabled": {LABEL: "enabled"},
    "none": {},
    "other": {LABEL: "on", "team": "web"},
    "disabled": {LABEL: "disabled"},
}
DEFAULTS = {"other": ("group=of-the-namespace", "topology=leader"), "enabled": ("channel=stable",)}
"""`default.habitat.sh/…` annotations of the namespaces."""

MIXED = """\
apiVersion: policy.habitat.sh/v1
kind: Policy
sharedRings: [shared.infra]
sidecars: [other]
rules:
  - name: web-namespaces
    match: {namespaceSelector: {matchLabels: {team: web}}}
    force: {ring: web}
    defaults: {group: of-the-policy, log-format: json}
  - name: databases
    match: {podSelector: {matchLabels: {app: db}}}
    deny: {topology: [leader]}
  - name: live-needs-a-license
    match: {namespaceSelector: {matchExpressions: [{key: habitat.sh/injection, operator: Exists}]}}
    require: [license]
    action: warn
  - name: not-these
    match: {podSelector: {matchExpressions: [{key: tier, operator: In, values: [batch]}]}}
    inject: never
  - name: everything-else-there
    match:
      namespaceSelector: {matchLabels: {habitat.sh/injection: enabled}}
      podSelector: {matchLabels: {app: web}}
      images: ["core/*"]
    inject: true
    defaults: {service: by-policy}
"""
STRICT = """\
apiVersion: policy.habitat.sh/v1
kind: Policy
rules:
  - name: batch-stays-as-it-is
    match: {podSelector: {matchExpressions: [{key: tier, operator: Exists}]}}
    inject: never
  - name: known-groups
    allow: {group: [default, live, own, of-the-namespace]}
  - name: no-custom-start
    match: {podSelector: {matchExpressions: [{key: app, operator: NotIn, values: [db]}]}}
    deny: {entrypoint: [custom]}
  - name: core-images
    match: {images: ["core/*"]}
    force: {log-format: json}
    defaults: {license: accept-no-persist, channel: of-the-policy}
  - name: looked-at
    match: {namespaceSelector: {matchExpressions: [{key: team, operator: DoesNotExist}]}}
    require: [org]
    action: audit
"""
POLICIES = {"mixed": MIXED, "strict": STRICT}
UNGUARDED = {"name": "unguarded", "expression": "object.metadata.annotations['team'] != 'none'"}
CONFIGURATIONS: dict[str, dict[str, Any]] = {
    "shipped": {},
    "object-selector": {
        "objectSelector": {"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["db"]}]}
    },
    "unguarded-fail": {"matchConditions": [UNGUARDED], "failurePolicy": "Fail"},
    "unguarded-ignore": {"matchConditions": [UNGUARDED], "failurePolicy": "Ignore"},
    "everything": {"matchConditions": []},
    "exists": {
        "matchConditions": [
            {
                "name": "any-of-ours",
                "expression": "has(object.metadata.annotations) && "
                "object.metadata.annotations.exists(k, k.startsWith('habitat.sh/'))",
            },
            {"name": "no-job", "expression": "request.operation == 'CREATE' && object.spec.restartPolicy != 'Never'"},
        ]
    },
}
UNSET = None
ANNOTATIONS: tuple[tuple[str, tuple[str | None, ...]], ...] = (
    ("inject", (UNSET, UNSET, UNSET, UNSET, "true", "true", "true", "false", "yes")),
    ("service", (UNSET, "redis", "redis", "redis", "redis", "redis", "redis", "not a name")),
    ("package", (UNSET, UNSET, UNSET, UNSET, "core/redis", "core/redis", "core")),
    ("group", (UNSET, UNSET, UNSET, UNSET, "live", "live", "a b")),
    ("topology", (UNSET, UNSET, UNSET, UNSET, "leader", "leader", "ring")),
    ("container", (UNSET, UNSET, UNSET, UNSET, "app", "app", "nobody")),
    ("entrypoint", (UNSET, UNSET, "custom")),
    ("unheard-of", (UNSET, UNSET, UNSET, "x")),
)
CONTAINERS: tuple[dict[str, Any], ...] = (
    {},
    {},
    {},
    {},
    {"args": ["--group=own", "run", "core/redis"]},
    {"args": ["--group=own", "--topology=leader"]},
    {"args": ["--channel", "own"]},
    {"env": [{"name": "HAB_LISTEN_HTTP", "value": "0.0.0.0:9999"}, {"name": "HAB_LICENSE", "value": "accept"}]},
    {"command": ["hab", "sup", "run"]},
    {"command": ["/bin/sh", "-c", "sleep 1"]},
    {"securityContext": {"readOnlyRootFilesystem": True, "runAsUser": 1000}},
    {"readinessProbe": {"tcpSocket": {"port": 6379}}},
)


@dataclass(frozen=True, slots=True)
class Case:
    """A workload, and where it is created. `namespace` is a key of LABELS and a key of CONFIGURATIONS."""

    name: str
    namespace: tuple[str, str]
    deployment: bool
    template: dict[str, Any]

    def manifest(self, namespace: str) -> dict[str, Any]:
        metadata = {"name": self.name, "namespace": namespace}
        if not self.deployment:
            metadata = {**self.template["metadata"], **metadata}
            return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": self.template["spec"]}
        spec = {"selector": {"matchLabels": self.template["metadata"]["labels"]}, "template": self.template}
        return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec}

    def pod(self, namespace: str) -> dict[str, Any]:
        return {
            "metadata": {**self.template["metadata"], "name": self.name, "namespace": namespace},
            "spec": self.template["spec"],
        }


def generate_cases() -> list[Case]:
    rng = random.Random(6)
    # Enabled namespaces are overrepresented, because more factors can decide there.
    places = list(itertools.product((*LABELS, "enabled", "enabled"), CONFIGURATIONS))
    return [_case(rng, number, places[number % len(places)]) for number in range(CASE_COUNT)]


def _case(rng: random.Random, number: int, place: tuple[str, str]) -> Case:
    choices = {f"habitat.sh/{name}": rng.choice(texts) for name, texts in ANNOTATIONS}
    choices["team"] = rng.choice((None, "none", "web"))
    annotations = {name: text for name, text in choices.items() if text is not None}
    containers = [{"name": "app", "image": "core/redis", **rng.choice(CONTAINERS)}]
    if rng.random() < 0.15:
        containers.append({"name": rng.choice(("other", "istio-proxy")), "image": "x"})
    deployment = rng.random() < 0.5
    spec: dict[str, Any] = {"containers": containers}
    if not deployment:
        spec["restartPolicy"] = rng.choice(("Always", "Never"))
    # The API server itself refuses a Windows pod with a user of Linux.
    if rng.random() < 0.1 and "securityContext" not in containers[0]:
        spec["os"] = {"name": "windows"}
    metadata: dict[str, Any] = {"labels": {"app": rng.choice(("web", "db"))}}
    if rng.random() < 0.1:
        metadata["labels"]["tier"] = "batch"
    if annotations or rng.random() < 0.5:
        metadata["annotations"] = annotations
    return Case(f"case-{number}", place, deployment, {"metadata": metadata, "spec": spec})


CASES = generate_cases()


@pytest.fixture(scope="module", params=POLICIES)
def directory(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Path:
    """Return a directory with policy.yaml, which both the webhook and `explain` use."""
    created = tmp_path_factory.mktemp(f"agreement-{request.param}")
    (created / "policy.yaml").write_text(POLICIES[request.param])
    return created


@pytest.fixture(scope="module")
def namespaces(cluster: Cluster, directory: Path) -> Iterator[dict[tuple[str, str], str]]:
    """Create a namespace for each pair of labels and configuration. Only that configuration applies to it."""
    with contextlib.ExitStack() as stack:
        places = itertools.product(LABELS, CONFIGURATIONS)
        created = {p: stack.enter_context(cluster.namespace(labels=LABELS[p[0]])) for p in places}
        for (labels, _), name in created.items():
            defaults = [f"default.habitat.sh/{text}" for text in DEFAULTS.get(labels, ())]
            if defaults:
                cluster.kubectl("annotate", "namespace", name, *defaults)
        flags = f"--policy={directory / 'policy.yaml'}", "--shared-rings=", "--shutdown-delay=0"
        webhook = stack.enter_context(WebhookServer(directory, *flags, f"--kubeconfig={cluster.kubeconfig}"))
        webhook.wait_ready()
        for name, changed in CONFIGURATIONS.items():
            own = [namespace for (_, where), namespace in created.items() if where == name]
            body = registration(
                webhook.url, webhook.files.ca.read_bytes(), name=f"agreement-{name}-{own[0]}", namespaces=own
            )
            body["webhooks"] = [entry | changed for entry in body["webhooks"]]
            stack.callback(cluster.kubectl, "delete", "mutatingwebhookconfiguration", body["metadata"]["name"])
            cluster.apply(json.dumps(body))
            probe = {"metadata": {"name": "probe", "annotations": {"habitat.sh/service": "x", "team": "web"}}}
            probe |= {"spec": {"containers": [{"name": "app", "image": "x"}]}}
            path = f"/api/v1/namespaces/{created['enabled', name]}/pods?dryRun=All"
            wait_for(f"{name} in force", lambda p=path, b=probe: "injected" in str(cluster.request("POST", p, b)[1]))
        yield created


@pytest.fixture(scope="module")
def explained(cluster: Cluster, directory: Path, namespaces: dict[tuple[str, str], str]) -> dict[str, dict[str, Any]]:
    """Run `explain` once for all cases, and return its results by case name."""
    file = directory / "cases.json"
    file.write_text("\n".join(json.dumps(case.manifest(namespaces[case.namespace])) for case in CASES))
    chosen = ("--policy", directory / "policy.yaml", "--shared-rings", "")
    result = run("explain", "-f", file, "--kubeconfig", cluster.kubeconfig, *chosen, "-o", "json")
    assert result.exit_code == 1, result.stderr
    actual = json.loads(result.stdout)["objects"]
    return {item["object"].partition("/")[2]: item for item in actual}


def test_every_result_is_among_the_cases(explained: dict[str, dict[str, Any]]) -> None:
    counts = Counter(item["result"] for item in explained.values())
    assert min(counts[result] for result in ("injected", "left alone", "refused")) >= 15, counts
    assert counts["unknown"] == 0
    deciding = {e["decidedBy"] for item in explained.values() for e in item["entries"]}
    assert deciding == {None, "namespaceSelector", "objectSelector", "matchConditions"}
    reasons = {item["reason"] for item in explained.values()}
    assert reasons >= {"Injected", "Invalid", "NotAnnotated", "OptedOut", "WindowsPod", "NamespaceDisabled"}
    assert reasons >= {"NamespaceNotEnabled", "NotAsked", "ConditionFailed", "HandWrittenSupervisor"}
    assert reasons >= {"PolicyNever", "PolicyDenied"}
    sources = {value["source"] for item in explained.values() for value in item["values"]}
    assert {"pod", "args", "env", "built-in"} < sources
    assert {source.partition(" ")[0] for source in sources} >= {"namespace", "policy"}, sources


@pytest.mark.parametrize("case", CASES, ids=lambda c: c.name)
def test_explain_agrees_with_the_api_server(
    case: Case, cluster: Cluster, namespaces: dict[tuple[str, str], str], explained: dict[str, dict[str, Any]]
) -> None:
    namespace, expected = namespaces[case.namespace], explained[case.name]
    path = f"/api/v1/namespaces/{namespace}/pods?dryRun=All"
    status, response = cluster.request("POST", path, case.pod(namespace))
    created = record.read(response["metadata"].get("annotations", {})) if status == 201 else None
    result = "refused" if status != 201 else "injected" if created else "left alone"
    assert (expected["result"], expected["namespace"]) == (result, namespace), (expected, response)
    if created:
        assert created.container == expected["container"]
        actual = injected_parts(response, created.container)
        assert {part: sorted(actual[part]) for part in PARTS} == {p: sorted(expected["injected"][p]) for p in PARTS}
    if expected["reason"] in ("Invalid", "PolicyDenied"):
        assert len(response["details"]["causes"]) == len(expected["problems"])
        assert all(cause["message"] in " ".join(expected["problems"]) for cause in response["details"]["causes"])
    if expected["reason"] == "ConditionFailed":
        assert UNGUARDED["expression"] in response["message"]
