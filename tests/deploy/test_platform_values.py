"""Values that platform teams set for all of their charts, under the names that cert-manager, linkerd and others use."""

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from testbed.installation.chart import (
    CHART,
    CONTROLLER,
    NAMESPACE,
    SERVE,
    cases,
    container,
    helm,
    images,
    pods,
    render_with,
    template,
)
from testbed.installation.manifests import Document, named, parse
from testbed.manual.page import passage
from webhook.admission.policy.reader import read_policy
from webhook.common.runtime.settings import flag
from webhook.controller.settings import ControllerSettings
from webhook.diagnosis.explain.installed import arguments

pytestmark = pytest.mark.usefixtures("programs")

ROLES = {"serve": SERVE, "controller": CONTROLLER}


@pytest.mark.parametrize(
    "values",
    [
        {"image_pullSecrets": ["123", {"name": "456"}]},
        {"global_imagePullSecrets": ["123", {"name": "456"}]},
        {"image_pullSecrets": ["456", "123"], "global_imagePullSecrets": [{"name": "123"}]},
    ],
)
def test_pull_secrets_of_both_spellings_and_places_are_used_once_each(values: dict[str, Any]) -> None:
    secrets = [pod["imagePullSecrets"] for pod in pods(render_with(**values)).values()]
    assert secrets == [[{"name": "123"}, {"name": "456"}]] * 2


@pytest.mark.parametrize("registry", ["mirror.example.com", "mirror.example.com:5000/docker/"])
@pytest.mark.parametrize(
    ("repository", "expected"),
    [
        ("habitat-webhook", "{}/habitat-webhook:1"),
        ("acme/habitat-webhook", "{}/acme/habitat-webhook:1"),
        ("registry.example.com/acme/habitat-webhook", "registry.example.com/acme/habitat-webhook:1"),
        ("localhost/habitat-webhook", "localhost/habitat-webhook:1"),
    ],
)
def test_global_registry_is_for_names_without_a_registry(registry: str, repository: str, expected: str) -> None:
    documents = render_with(global_imageRegistry=registry, image_repository=repository, image_tag="1")
    assert images(documents) == [expected.format(registry.rstrip("/"))] * 2


@pytest.mark.parametrize("role", ROLES)
def test_service_account_can_have_another_name_everywhere(role: str) -> None:
    """Also in permissions, and in the admission policies that limit the account."""
    with_all = {"follow_enabled": True, "rings_watchSecrets": True}
    renamed = render_with(**{f"{role}_serviceAccount_name": "123"}, **with_all)
    usual = render_with(**with_all)

    def accounts(documents: list[Document]) -> list[str]:
        subjects = [s["name"] for d in documents for s in d.get("subjects", ())]
        used = [pod["serviceAccountName"] for pod in pods(documents).values()]
        own = [d["metadata"]["name"] for d in documents if d["kind"] == "ServiceAccount"]
        limited = re.findall(rf"system:serviceaccount:{NAMESPACE}:([\w-]+)'", json.dumps(documents))
        within = re.findall(r"request\.namespace \+ ':([\w-]+)'", json.dumps(documents))
        return [*subjects, *used, *own, *limited, *within]

    assert accounts(renamed) == ["123" if name == ROLES[role] else name for name in accounts(usual)]
    assert "123" in accounts(renamed)


@pytest.mark.parametrize("role", ROLES)
def test_service_account_can_have_annotations_or_be_the_users_own(role: str) -> None:
    name, cloud = ROLES[role], {"eks.amazonaws.com/role-arn": "arn:aws:iam::1:role/hab"}
    account = named(render_with(**{f"{role}_serviceAccount_annotations": cloud}), "ServiceAccount", name)
    assert account["metadata"]["annotations"] == cloud
    without = render_with(**{f"{role}_serviceAccount_create": False})
    assert {d["metadata"]["name"] for d in without if d["kind"] == "ServiceAccount"} == {SERVE, CONTROLLER} - {name}
    assert pods(without)[name]["serviceAccountName"] == name


CASES = [{}, *(yaml.safe_load(case.values.read_text()) for case in cases())]
COMMON = {"example.com/team": "platform", "example.com/number": "1"}
EVERYWHERE = {"commonAnnotations": COMMON, "fullnameOverride": "hab", "namespace_create": True}
"""Values that change every object. Two tests share their renders."""


@pytest.mark.parametrize("values", CASES)
def test_common_annotations_are_on_every_object_and_on_pods(values: dict[str, Any]) -> None:
    documents = render_with(**values, **EVERYWHERE)
    templates = [d["spec"]["template"] for d in documents if d["kind"] == "Deployment"]
    for metadata in (d["metadata"] for d in documents + templates):
        assert COMMON.items() <= metadata["annotations"].items(), metadata


@pytest.mark.parametrize("role", ROLES)
def test_role_takes_variables_and_annotations_that_override_common_ones(role: str) -> None:
    own = {f"{role}_deploymentAnnotations": {"a": "own"}, f"{role}_env": {"HTTPS_PROXY": "http://proxy:3128"}}
    documents = render_with(**own, commonAnnotations={"a": "common"})
    assert [d["metadata"]["name"] for d in documents if d["metadata"]["annotations"]["a"] == "own"] == [ROLES[role]]
    assert container(documents, ROLES[role])["env"] == [{"name": "HTTPS_PROXY", "value": "http://proxy:3128"}]


@pytest.mark.parametrize("own", ["own", ""])
def test_labels_and_annotations_of_an_object_win_over_common_ones(own: str) -> None:
    specific = ["admission_labels", "admission_annotations", "serve_podLabels", "serve_podAnnotations"]
    specific += ["serve_serviceAccount_annotations", "serve_deploymentAnnotations"]
    specific += [f"monitoring_{part}labels" for part in ("", "alerts_", "dashboards_")]
    values: dict[str, Any] = {name: {"a": own} for name in specific}
    values |= {
        "monitoring_kind": "PodMonitor",
        "monitoring_alerts_enabled": True,
        "monitoring_dashboards_enabled": True,
    }
    alone = render_with(**values)
    with_common = render_with(**values, commonLabels={"a": "common"}, commonAnnotations={"a": "common"})
    assert json.dumps(with_common).count(f'"a": "{own}"') == json.dumps(alone).count(f'"a": "{own}"') == 11


DIGEST = "sha256:" + "0" * 64


@pytest.mark.parametrize(
    ("image", "expected"),
    [
        ({"tag": f"1.2.3@{DIGEST}"}, f"habitat-webhook:1.2.3@{DIGEST}"),
        ({"repository": "localhost:5000/hab:1.2.3"}, "localhost:5000/hab:1.2.3"),
        ({"repository": "localhost:5000/hab:1.2.3", "tag": "2"}, "localhost:5000/hab:2"),
        ({"repository": "localhost:5000/hab:1.2.3", "digest": DIGEST}, f"localhost:5000/hab:1.2.3@{DIGEST}"),
        ({"repository": "localhost:5000/hab", "tag": "2"}, "localhost:5000/hab:2"),
    ],
)
def test_image_can_be_written_as_tools_write_it(image: dict[str, str], expected: str) -> None:
    assert images(render_with(image=image)) == [expected] * 2


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize(
    ("budget", "expected"),
    [
        ({}, {"maxUnavailable": 1}),
        ({"minAvailable": 2}, {"minAvailable": 2}),
        ({"minAvailable": "50%"}, {"minAvailable": "50%"}),
        ({"maxUnavailable": 0}, {"maxUnavailable": 0}),
        ({"enabled": False}, None),
    ],
)
def test_disruption_budget_can_be_changed(role: str, budget: dict[str, Any], expected: dict[str, Any] | None) -> None:
    documents = render_with(**{f"{role}_podDisruptionBudget": budget})
    budgets = [
        {key: value for key, value in d["spec"].items() if key in ("minAvailable", "maxUnavailable")}
        for d in documents
        if (d["kind"], d["metadata"]["name"]) == ("PodDisruptionBudget", ROLES[role])
    ]
    assert budgets == ([] if expected is None else [expected])


KEPT = {"habitat-webhook-ca", "habitat-webhook-tls", "habitat-webhook-ring-keys", "habitat-webhook-controller"}
KEPT |= {"habitat-ring-key-copies", "habitat-ring-default"}
"""Secrets, a Service, and a Lease that the controller creates."""

_IN_ARGUMENTS = re.compile(r"--(?:service|keyless-rings|policy-config-map)=(.*)")


def references(node: Any) -> Iterator[str]:
    """Yield the names of the other objects that an object refers to."""
    if isinstance(node, list):
        for item in node:
            match = _IN_ARGUMENTS.fullmatch(item) if isinstance(item, str) else None
            yield from [match[1]] if match else references(item)
    elif isinstance(node, dict):
        for key, value in node.items():
            if key in ("policyName", "serviceAccountName"):
                yield value
            elif key == "resourceNames":
                yield from value
            elif key in ("roleRef", "issuerRef", "service", "configMap"):
                yield value["name"]
            elif key == "subjects":
                yield from (subject["name"] for subject in value)
            else:
                yield from references(value)


@pytest.mark.parametrize("values", CASES)
def test_references_follow_fullname_override(values: dict[str, Any]) -> None:
    documents = render_with(**values, **EVERYWHERE)
    names = {d["metadata"]["name"] for d in documents if d["kind"] != "Namespace"}
    assert [name for name in names if not re.fullmatch("hab(-.+)?", name)] == []
    keys = {f"habitat-ring-{ring}-key" for ring in values.get("rings", {}).get("adoptKeys", ["default"])}
    own = {values.get("policy", {}).get("configMap"), values.get("serve", {}).get("clientCA")}
    own |= {values.get("certificates", {}).get("certManager", {}).get("issuerRef", {}).get("name")}
    own |= {values.get("follow", {}).get("caConfigMap")}
    assert set(references(documents)) - names <= KEPT | keys | own


def test_extra_objects_can_be_maps_or_text_with_templates() -> None:
    metadata = {"name": '{{ include "habitat-webhook.fullname" . }}-extra'}
    extra = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"in": "{{ .Release.Namespace }}"}}
    documents = render_with(extraObjects=[extra, yaml.safe_dump({**extra, "kind": "Secret"})])
    for kind in ("ConfigMap", "Secret"):
        assert named(documents, kind, "habitat-webhook-extra")["data"] == {"in": NAMESPACE}


@pytest.mark.parametrize("own", [{}, {"enabled": True}, {"enabled": False}])
def test_parent_chart_can_turn_it_on_and_off(tmp_path: Path, own: dict[str, bool]) -> None:
    """As a dependency, as platform teams install it."""
    dependency = {"name": "habitat-webhook", "version": "*-0", "condition": "habitat-webhook.enabled"}
    chart = {"apiVersion": "v2", "name": "platform", "version": "1.0.0", "dependencies": [dependency]}
    values = {"global": {"imageRegistry": "mirror.example.com", "region": "north"}, "habitat-webhook": own}
    (tmp_path / "Chart.yaml").write_text(yaml.safe_dump(chart))
    (tmp_path / "values.yaml").write_text(yaml.safe_dump(values))
    shutil.copytree(CHART, tmp_path / "charts" / "habitat-webhook")
    documents = parse(helm("template", "platform", str(tmp_path), "-n", NAMESPACE))
    names = {image.partition(":")[0] for image in images(documents)}
    assert names == ({"mirror.example.com/habitat-webhook"} if own.get("enabled", True) else set())


BUILDER = {"follow_enabled": True, "images_build": True, "images_origins": ["acme"]}


@pytest.mark.parametrize(("own", "expected"), [({}, "true"), ({"admissions.enforcer/disabled": "false"}, "false")])
def test_aks_is_told_to_leave_the_webhook_configurations_alone(own: dict[str, str], expected: str) -> None:
    configurations = [d for d in render_with(admission_annotations=own) if d["kind"].endswith("WebhookConfiguration")]
    assert [d["metadata"]["annotations"] for d in configurations] == [{"admissions.enforcer/disabled": expected}] * 2


def test_every_role_reaches_the_dns_pods_of_openshift() -> None:
    policies = [d["spec"] for d in render_with(**BUILDER) if d["kind"] == "NetworkPolicy"]
    ports = [[port for rule in policy["egress"] for port in rule["ports"]] for policy in policies]
    assert [{"port": 5353, "protocol": "UDP"} in allowed for allowed in ports] == [True] * 3


@pytest.mark.parametrize(
    ("values", "priority", "storage"),
    [
        ({}, None, "10Gi"),
        ({"priorityClassName": "high", "images_cacheSize": "3Gi"}, "high", "3Gi"),
        ({"images_resources": {"requests": {"ephemeral-storage": "1Gi"}}}, None, "1Gi"),
        ({"images_resources": {"limits": {"ephemeral-storage": "1Gi"}}}, None, None),
    ],
)
def test_image_builder_reserves_its_disk_and_can_be_evicted(
    values: dict[str, Any], priority: str | None, storage: str | None
) -> None:
    pod = pods(render_with(**BUILDER, **values))["habitat-webhook-image-builder"]
    requests = pod["containers"][0]["resources"]["requests"]
    assert (pod.get("priorityClassName"), requests.get("ephemeral-storage"), requests["cpu"]) == (
        priority,
        storage,
        "50m",
    )


@pytest.mark.parametrize(
    ("resources", "requests"),
    [
        ({"limits": {"memory": "80Mi", "cpu": "20m"}}, ("20m", "80Mi")),
        ({"limits": {"memory": 100_000_000, "cpu": 0.04}}, (0.04, 100_000_000)),
        ({"limits": {"memory": "0.13G", "cpu": 1}}, ("50m", "0.13G")),
        ({"limits": {"memory": "0.13Gi", "cpu": "0.5"}}, ("50m", "128Mi")),
        ({"limits": {"memory": "80Mi"}, "requests": {"memory": "96Mi"}}, ("50m", "80Mi")),
        ({"requests": {"memory": "1Gi"}}, ("50m", "1Gi")),
    ],
)
def test_only_a_default_request_is_lowered_to_the_limit(resources: dict[str, Any], requests: tuple[Any, Any]) -> None:
    documents = render_with(**BUILDER, **{f"{role}_resources": resources for role in (*ROLES, "images")})
    rendered = [container(documents, name)["resources"]["requests"] for name in pods(documents)]
    assert [(role["cpu"], role["memory"]) for role in rendered] == [requests] * 3


def test_labels_and_annotations_of_created_objects_reach_the_controller() -> None:
    labels, annotations = {"team": "platform"}, {"example.com/owner": 'ann, "bob"'}
    documents = render_with(controller_objectLabels=labels, controller_objectAnnotations=annotations)
    flags = arguments(named(documents, "Deployment", "habitat-webhook-controller"))
    settings = {name: flags[flag(name)] for name in ("object_labels", "object_annotations")}
    assert ControllerSettings(**settings).object_metadata() == {"labels": labels, "annotations": annotations}


def test_documented_values_for_production_turn_on_the_alerts_and_a_valid_policy(tmp_path: Path) -> None:
    (text,) = re.findall(r"```yaml\n(.*?)```", passage("install.md", "prepare-for-production"), re.DOTALL)
    (tmp_path / "values.yaml").write_text(text)
    objects = parse(template(f"--values={tmp_path / 'values.yaml'}"))
    assert {"PodMonitor", "PrometheusRule"} <= {document["kind"] for document in objects}
    # Version 88.5.3 of kube-prometheus-stack renders this podMonitorSelector and ruleSelector, for all namespaces.
    for kind in ("PodMonitor", "PrometheusRule"):
        assert named(objects, kind, "habitat-webhook")["metadata"]["labels"]["release"] == "kube-prometheus-stack"
    policy = named(objects, "ConfigMap", "habitat-webhook-policy")["data"]["policy.yaml"]
    document, problems = read_policy(policy.encode(), "policy.yaml")
    assert (len(document.rules), problems) == (1, ())


def test_extra_object_with_a_field_named_items_is_no_list() -> None:
    extra = {"apiVersion": "example.com/v1", "kind": "Basket", "metadata": {"name": "one"}, "items": ["a"]}
    assert extra in render_with(extraObjects=[extra], watchNamespaces=["shop"])
