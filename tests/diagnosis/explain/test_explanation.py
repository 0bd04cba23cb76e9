"""What is known here, what the webhook knows, and what is made of both."""

from __future__ import annotations

from typing import Any, cast

import pytest

from tests.cli.running import template
from tests.support.ring_pods import injected_pod
from webhook.annotations.options import CONFIG_GENERATION, PEERS
from webhook.annotations.situation import EngineSettings
from webhook.controller.rings.pods import DELETION_COST
from webhook.diagnosis.explain.explanation import Explanation, Result, Subject, current, explain
from webhook.diagnosis.explain.installed import keyless_rings, policy_source, reads_namespaces, settings_of, shipped
from webhook.diagnosis.explain.resources import DEPLOYMENT, POD
from webhook.diagnosis.explain.surroundings import Surroundings
from webhook.inject.membership import LEADER_LABEL
from webhook.kube.client import Client
from webhook.kube.errors import ApiError
from webhook.objects.namespaces import Namespace
from webhook.policy.policy import Policy

ENABLED = {"habitat.sh/injection": "enabled", "kubernetes.io/metadata.name": "shop"}
POLICY = b"""\
apiVersion: policy.habitat.sh/v1
kind: Policy
rules:
  - name: live
    match: {namespaceSelector: {matchLabels: {tier: live}}}
    force: {channel: stable}
  - name: no-groups
    match: {podSelector: {matchLabels: {app: redis}}}
    deny: {group: [forbidden]}
"""


def namespace(labels: dict[str, str] | None = None, **defaults: str) -> Namespace:
    return Namespace("shop", ENABLED | (labels or {}), defaults)


def explained(around: Surroundings, about: Namespace | None, **annotations: str) -> Explanation:
    made = template("redis", **annotations)
    subject = Subject("Deployment/redis", DEPLOYMENT, {"spec": {"template": made}}, made, "shop")
    return explain(subject, [e for e in shipped() if e.mutating], around, about)


def sources(made: Explanation) -> dict[str, tuple[str, str]]:
    return {value.option: (value.value, value.source) for value in made.values}


def test_defaults_of_the_namespace_and_forced_values_of_the_policy() -> None:
    around = Surroundings(EngineSettings(), Policy.of(POLICY))
    made = explained(around, namespace({"tier": "live"}, group="ours"), channel="unstable")
    assert made.result is Result.INJECTED
    assert sources(made)["group"] == ("ours", "namespace shop")
    assert sources(made)["channel"] == ("stable", "policy rule live")
    assert made.rules == (("live", ""), ("no-groups", ""))
    denied = explained(around, namespace(), group="forbidden")
    assert (denied.result, denied.code) == (Result.REFUSED, "PolicyDenied")


def test_webhook_that_reads_no_namespaces_knows_neither_labels_nor_defaults() -> None:
    around = Surroundings(EngineSettings(), Policy.of(POLICY), blind=True)
    made = explained(around, namespace({"tier": "live"}, group="ours"))
    assert made.result is Result.INJECTED
    assert sources(made)["group"] == ("default", "built-in")
    assert "channel" not in sources(made)
    assert "not known" in dict(made.rules)["live"]


class ConfigMaps:
    """An API server that has one ConfigMap, if any."""

    def __init__(self, data: dict[str, str] | None) -> None:
        self.data = data

    def get(self, path: str) -> dict[str, Any]:
        assert path == "/api/v1/namespaces/infra/configmaps/keyless"
        if self.data is None:
            raise ApiError(404, "NotFound", "not found")
        return {"data": self.data}


@pytest.mark.parametrize(
    ("flags", "data", "ring_key"),
    [
        (["--keyless-rings=keyless"], {"rings": "default.shop\n"}, "none"),
        (["--keyless-rings=keyless"], {"rings": "default.web\n"}, "managed"),
        (["--keyless-rings=keyless"], None, "managed"),
        ([], None, "managed"),
    ],
)
def test_pod_of_a_ring_without_a_key_is_explained_as_the_webhook_injects_it(
    flags: list[str], data: dict[str, str] | None, ring_key: str
) -> None:
    found = keyless_rings(cast("Client", ConfigMaps(data)), "infra", deployment(*flags))
    made = explained(Surroundings(EngineSettings(), keyless_rings=found), namespace())
    assert made.outcome.spec is not None
    assert made.outcome.spec.options.ring_key == ring_key


def test_why_it_is_not_asked_is_told_by_what_is_known_here_also_of_a_blind_one() -> None:
    off = Namespace("shop", {"kubernetes.io/metadata.name": "shop", "habitat.sh/injection": "disabled"}, {})
    assert explained(Surroundings(EngineSettings(), blind=True), off).code == "NamespaceDisabled"


def test_without_any_entry_for_pods() -> None:
    subject = Subject("Pod/x", POD, template(), template(), "shop")
    made = explain(subject, [], Surroundings(EngineSettings()), namespace())
    assert (made.result, made.code) == (Result.LEFT_ALONE, "NotAsked")


def deployment(*args: str, env: list[dict[str, str]] | None = None, **volume: Any) -> dict[str, Any]:
    container = {"args": list(args), "env": env or [], "volumeMounts": [{"name": "p", "mountPath": "/etc/policy"}]}
    spec = {"containers": [container], "volumes": [{"name": "p", **volume}]}
    return {"spec": {"template": {"spec": spec}}}


def test_settings_are_those_that_serve_is_started_with() -> None:
    found = settings_of(
        deployment(
            "--own-namespace=infra",
            "--shared-rings=a.b,c.d",
            env=[{"name": "HABITAT_WEBHOOK_CLUSTER_DOMAIN", "value": "example.org"}],
        )
    )
    assert found.own_namespace == "infra"
    assert found.shared_rings == {"a.b", "c.d"}
    assert found.cluster_domain == "example.org"
    assert not found.ipv6
    assert settings_of(deployment("--listen=[::]:10250")).ipv6
    assert reads_namespaces(deployment())
    assert not reads_namespaces(deployment("--namespaces=none"))


@pytest.mark.parametrize(
    ("made", "source"),
    [
        (deployment(configMap={"name": "x"}), None),
        (deployment("--policy=/etc/policy/policy.yaml", configMap={"name": "x"}), ("x", "policy.yaml")),
        (
            deployment(
                "--policy=/etc/policy/a.yaml", configMap={"name": "x", "items": [{"key": "k", "path": "a.yaml"}]}
            ),
            ("x", "k"),
        ),
        (deployment("--policy=/etc/policy/policy.yaml", secret={"secretName": "x"}), None),
        (deployment("--policy=/elsewhere/policy.yaml", configMap={"name": "x"}), None),
    ],
)
def test_where_the_policy_is(made: dict[str, Any], source: tuple[str, str] | None) -> None:
    assert policy_source(made) == source


def test_controller_writes_do_not_make_an_injection_stale() -> None:
    around = Surroundings(EngineSettings())
    pod = injected_pod("web-1", topology="leader")
    pod["metadata"]["labels"][LEADER_LABEL] = "true"
    pod["metadata"]["annotations"] |= {PEERS: "10.0.0.7", CONFIG_GENERATION: "5d8f", DELETION_COST: "10"}
    assert current(pod, around.known("shop", namespace(), pod)).differs == ()
    pod["metadata"]["annotations"]["habitat.sh/group"] = "another"
    assert current(pod, around.known("shop", namespace(), pod)).differs
