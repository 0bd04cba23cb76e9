"""A policy on a real API server: the resulting pods, the messages for users, and the audit log."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from testbed.controlplane.client import Cluster, wait_for
from testbed.controlplane.cluster import ControlPlane
from testbed.installation import audit
from testbed.installation.manifests import named, rendered
from testbed.installation.webhook_config import VALIDATING, registration, with_unannotated_pods
from testbed.processes.server import WebhookServer
from tests.admission.policy.helpers import text_of

RULES = """
    - name: everywhere
      defaults: {license: accept-no-persist, channel: stable}
    - name: denied
      match: {podSelector: {matchLabels: {case: denied}}}
      deny: {channel: [unstable]}
      message: Ask Ann.
    - name: audited
      match: {podSelector: {matchLabels: {case: audited}}}
      action: audit
      require: [org]
    - name: legacy
      match: {images: ["registry.example.com/legacy:*"]}
      inject: true
      defaults: {service: legacy}
    - name: production
      match: {namespaceSelector: {matchLabels: {tier: production}}}
      force: {topology: leader}
      defaults: {org: policy, binding-mode: strict}
    - name: builders
      match: {podSelector: {matchLabels: {case: builders}}}
      allow: {builder-url: ["https://bldr.example.com"]}
"""
ADMINISTRATOR = "admin"
_PARTS = ("metadata", "spec")


@dataclass
class Environment:
    """A cluster with the webhook, its policy, and a namespace."""

    cluster: Cluster
    server: WebhookServer
    namespace: str
    log: Path

    def create(self, pod: dict[str, Any]) -> tuple[int, Any]:
        return self.cluster.request("POST", f"/api/v1/namespaces/{self.namespace}/pods?dryRun=All", pod)

    def injected(self, case: str, **annotations: str) -> dict[str, Any]:
        """Return the container of a pod as the API server would store it."""
        status, stored = self.create(a_pod(case, **annotations))
        assert status == 201, stored
        assert "habitat.sh/injected" in stored["metadata"].get("annotations", {}), stored["metadata"]
        container: dict[str, Any] = stored["spec"]["containers"][0]
        return container

    def recorded(self) -> list[dict[str, str]]:
        """Return the webhook's audit annotations of all pod creations so far."""
        entries = []
        for line in self.log.read_text().splitlines():
            annotations = json.loads(line).get("annotations", {})
            own = {k.rpartition("/")[2]: v for k, v in annotations.items() if k.startswith("inject.habitat.sh/")}
            entries += [own] if own else []
        return entries


def a_pod(case: str, image: str = "core/redis", **annotations: str) -> dict[str, Any]:
    prefixed = {f"habitat.sh/{name}": value for name, value in annotations.items()}
    metadata = {"generateName": "p-", "labels": {"case": case}, "annotations": prefixed}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": metadata,
        "spec": {"containers": [{"name": "app", "image": image}]},
    }


@pytest.fixture(scope="module")
def environment(programs: dict[str, Path], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Environment]:
    directory = tmp_path_factory.mktemp("policy")
    file = directory / "rules.yaml"
    file.write_text(text_of(RULES))
    with (
        ControlPlane(nodes=1, apiserver_flags=audit.flags(directory, ADMINISTRATOR)) as cluster,
        WebhookServer(directory, "--policy", str(file), f"--kubeconfig={cluster.kubeconfig}") as server,
        cluster.namespace(labels={"habitat.sh/injection": "enabled"}) as namespace,
    ):
        configuration = registration(server.url, server.files.ca.read_bytes())
        cluster.apply(json.dumps(with_unannotated_pods(configuration)))
        running = Environment(cluster, server, namespace, audit.log(directory))
        wait_for(
            "the webhook to be called",
            lambda: "habitat.sh/injected" in str(running.create(a_pod("x", service="redis"))),
        )
        yield running


def test_refusal_names_the_rule_the_value_and_what_to_do(environment: Environment) -> None:
    status, response = environment.create(a_pod("denied", service="redis", channel="unstable"))
    assert status == 422
    for text in (response["message"], response["details"]["causes"][0]["message"]):
        assert 'policy rule denied: "unstable" is not allowed; use any value except unstable; Ask Ann.' in text
    assert response["details"]["causes"][0]["field"] == "metadata.annotations[habitat.sh/channel]"
    assert environment.recorded()[-1]["reason"] == "PolicyDenied"


def test_audit_log_has_the_generation_the_rules_and_what_they_record(environment: Environment) -> None:
    environment.injected("audited", service="redis")
    recorded = environment.recorded()[-1]
    assert recorded["policy-rules"] == "everywhere,audited"
    assert recorded["policy-audit"].startswith("habitat.sh/org: policy rule audited: it is missing;")
    assert recorded["policy"] == environment.server.wait_for_line("policy loaded")["generation"]


def test_variables_that_env_from_must_not_set_are_stored_without_a_value(environment: Environment) -> None:
    pod = a_pod("builders", service="redis")
    pod["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": "common"}}]
    status, stored = environment.create(pod)
    assert status == 201, stored
    env = stored["spec"]["containers"][0]["env"]
    assert [entry for entry in env if entry.keys() == {"name"}] == [{"name": "HAB_BLDR_URL"}, {"name": "HAB_DEPOT_URL"}]


def test_unannotated_pod_is_opted_in_by_its_image_and_others_are_not(environment: Environment) -> None:
    status, stored = environment.create(a_pod("x", image="registry.example.com/legacy:1"))
    assert status == 201
    assert stored["metadata"]["labels"]["habitat.sh/service"] == "legacy"
    status, stored = environment.create(a_pod("x"))
    assert status == 201
    assert "habitat.sh/injected" not in stored["metadata"].get("annotations", {})
    status, stored = environment.create(a_pod("x", image="registry.example.com/legacy:1", inject="false"))
    assert status == 201
    assert "habitat.sh/service" not in stored["metadata"]["labels"]


def test_unannotated_workload_that_a_rule_opts_in_is_validated_when_it_is_applied(environment: Environment) -> None:
    """This uses the second webhook entry, which the chart renders with policy.optIn."""
    configuration = registration(environment.server.url, environment.server.files.ca.read_bytes(), kind=VALIDATING)
    client = configuration["webhooks"][0]["clientConfig"]
    opted_in = named(rendered("policy"), VALIDATING, "habitat-webhook")["webhooks"]
    configuration["webhooks"] = [entry | {"clientConfig": client} for entry in opted_in]
    environment.cluster.apply(json.dumps(configuration))

    def applied(image: str, **annotations: str) -> str:
        pod = {key: part for key, part in a_pod("unannotated", image=image, **annotations).items() if key in _PARTS}
        pod["spec"]["containers"][0]["command"] = ["/bin/own"]
        pod["metadata"].pop("generateName")
        spec = {"selector": {"matchLabels": {"case": "unannotated"}}, "template": pod}
        deployment = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "legacy"}, "spec": spec}
        command = ("apply", "--dry-run=server", "-f", "-", "-n", environment.namespace)
        return environment.cluster.run_kubectl(*command, input=json.dumps(deployment)).stderr

    def reasons() -> list[str]:
        return [line["reason"] for line in environment.server.lines() if line["message"] == "workload review"]

    try:
        image = "registry.example.com/legacy:1"
        wait_for("the webhook to be called", lambda: applied(image) or reasons(), seconds=20)
        before = len(reasons())
        assert applied(image) == ""
        assert "the container's own command replaces the image's entrypoint" in applied(image, service="web")
        assert applied("registry.example.com/other:1") == ""
        assert reasons()[before:] == ["Unsuitable", "Invalid", "NotAnnotated"], "each is reviewed once"
    finally:
        environment.cluster.kubectl("delete", "validatingwebhookconfiguration", configuration["metadata"]["name"])


def test_rule_matches_the_namespaces_labels_and_its_defaults_are_weaker_than_the_namespaces(
    environment: Environment,
) -> None:
    metadata = {
        "name": "production",
        "labels": {"habitat.sh/injection": "enabled", "tier": "production"},
        "annotations": {"default.habitat.sh/org": "namespace", "default.habitat.sh/topology": "standalone"},
    }
    assert environment.cluster.request("POST", "/api/v1/namespaces", {"metadata": metadata})[0] == 201
    pod = a_pod("x", service="redis")
    status, stored = environment.cluster.request("POST", "/api/v1/namespaces/production/pods?dryRun=All", pod)
    assert status == 201
    args = stored["spec"]["containers"][0]["args"]
    assert {"--org=namespace", "--topology=leader", "--binding-mode=strict"} <= set(args)
    assert "--topology=leader" not in environment.injected("x", service="redis")["args"]
