"""`habitat-webhook convert`: options, and objects beside the Habitats. tests/convert has the goldens."""

from __future__ import annotations

import json
from typing import Any

import pytest
from click.testing import Result

from tests.cli.running import SERVICE, jsons, run, values

HABITAT: dict[str, Any] = {
    "apiVersion": "habitat.sh/v1beta1",
    "kind": "Habitat",
    "metadata": {"name": "cache"},
    "customVersion": "v1beta2",
    "spec": {"v1beta2": {"image": "acme/redis:4", "count": 1, "service": {"name": "redis", "topology": "standalone"}}},
}


def convert(text: str, *options: str) -> Result:
    return run("convert", "-f", "-", *options, stdin=text)


def test_convert_accepts_the_license_on_request() -> None:
    given = convert(json.dumps(HABITAT), "--license", "accept-no-persist", "-o", "yaml")
    assert "habitat.sh/license: accept-no-persist\n" in given.stdout
    assert "license is not accepted" not in given.stderr


def test_convert_passes_other_kinds_through() -> None:
    text = f"# first\n---\n{SERVICE}---\n{json.dumps(HABITAT)}\n---\n# last\n{SERVICE}"
    result = convert(text)
    assert result.stdout.startswith(f"# first\n---\n{SERVICE}---\napiVersion: apps/v1\nkind: Deployment\n")
    assert result.stdout.endswith(f"---\n# last\n{SERVICE}")
    assert [value["kind"] for value in values(result.stdout)] == ["Service", "Deployment", "Service"]


def test_other_items_of_a_list_keep_their_text() -> None:
    items = "".join(f"- {block}\n" for block in (json.dumps(HABITAT), "kind: Secret # ours\n  data: {a: YQ==}"))
    text = f"# from the cluster\nkind: List\napiVersion: v1\nitems:\n# the cache\n{items}"
    result = convert(text).stdout
    assert result.startswith("# from the cluster\nkind: List\napiVersion: v1\nitems:\n")
    assert result.endswith("- kind: Secret # ours\n  data: {a: YQ==}\n")
    assert [item["kind"] for item in values(result)[0]["items"]] == ["Deployment", "Secret"]


def test_items_of_nested_lists_are_converted_in_their_place() -> None:
    stateful = json.loads(json.dumps(HABITAT))
    stateful["spec"]["v1beta2"]["persistentStorage"] = {"size": "1Gi", "storageClassName": "a", "mountPath": "/data"}
    other = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}}
    untouched = {"apiVersion": "v1", "kind": "List", "items": [other], "x": 1}
    inner = {"apiVersion": "habitat.sh/v1beta1", "kind": "HabitatList", "items": [stateful]}
    [outer] = jsons(
        convert(json.dumps({"apiVersion": "v1", "kind": "List", "items": [other, inner, untouched]})).stdout
    )
    assert (outer["apiVersion"], outer["kind"]) == ("v1", "List")
    assert [outer["items"][0], outer["items"][2]] == [other, untouched]
    middle = outer["items"][1]
    assert (middle["apiVersion"], middle["kind"]) == ("v1", "List")
    assert [item["kind"] for item in middle["items"]] == ["Service", "StatefulSet"]


@pytest.mark.parametrize(("namespace", "said"), [("", False), ("shop", True), ("other", False)])
def test_only_a_secret_of_the_same_namespace_is_looked_at(namespace: str, *, said: bool) -> None:
    habitat = json.loads(json.dumps(HABITAT))
    habitat["metadata"]["namespace"] = "shop"
    habitat["spec"]["v1beta2"]["service"]["configSecretName"] = "settings"
    where = {"namespace": namespace} if namespace else {}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "settings"} | where, "data": {"a": "c2VjcmV0"}}
    report = convert(json.dumps(secret) + json.dumps(habitat), "-o", "report").stdout
    assert ("has no key user.toml (its keys: a)" in report) is said
    assert "c2VjcmV0" not in report


def test_namespace_option_says_where_objects_without_one_are() -> None:
    habitat = json.loads(json.dumps(HABITAT))
    habitat["spec"]["v1beta2"]["service"]["ringSecretName"] = "ring-20180101000000"
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "ring-20180101000000", "namespace": "shop"}}
    report = convert(json.dumps(secret) + json.dumps(habitat), "-n", "shop", "-o", "report").stdout
    assert "has no key ring-key" in report
    assert "will not be injected: NamespaceExcluded" in convert(json.dumps(HABITAT), "-n", "kube-system").stderr


def test_convert_omits_objects_that_the_operator_made() -> None:
    reference = {"apiVersion": "habitat.sh/v1beta1", "kind": "Habitat", "name": "cache", "uid": "1"}
    metadata = {"name": "peer-watch-file", "ownerReferences": [reference]}
    made = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"peer-watch-file": "10.0.0.1"}}
    alone = convert(json.dumps(HABITAT) + "\n" + json.dumps(made))
    assert [value["kind"] for value in jsons(alone.stdout)] == ["Deployment"]
    assert "ConfigMap/peer-watch-file: left out: the operator created it for Habitat/cache" in alone.stderr
    [together] = jsons(convert(json.dumps({"apiVersion": "v1", "kind": "List", "items": [made, HABITAT]})).stdout)
    assert [item["kind"] for item in together["items"]] == ["Deployment"]
