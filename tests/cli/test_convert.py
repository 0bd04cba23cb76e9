"""Tests for the options of `convert`, and for objects other than Habitats. tests/cli/convert has the golden files."""

import json
from typing import Any

import pytest
from click.testing import Result

from testbed.processes.command_line import SERVICE, parse_json_stream, parse_yaml_stream, run


def habitat(**service: str) -> dict[str, Any]:
    spec = {"image": "acme/redis:4", "count": 1, "service": {"name": "redis", "topology": "standalone", **service}}
    return {"apiVersion": "habitat.sh/v1beta1", "kind": "Habitat", "metadata": {"name": "cache"}, "spec": spec}


def list_of(*items: Any) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "List", "items": list(items)}


HABITAT = habitat()


def convert(text: str, *options: str) -> Result:
    return run("convert", "-f", "-", *options, stdin=text)


def test_convert_accepts_the_license_on_request() -> None:
    result = convert(json.dumps(HABITAT), "--license", "accept-no-persist", "-o", "yaml")
    assert "habitat.sh/license: accept-no-persist\n" in result.stdout
    assert "license is not accepted" not in result.stderr


def test_convert_passes_other_kinds_through() -> None:
    text = f"# first\n---\n{SERVICE}---\n{json.dumps(HABITAT)}\n---\n# last\n{SERVICE}"
    result = convert(text)
    assert result.stdout.startswith(f"# first\n---\n{SERVICE}---\napiVersion: apps/v1\nkind: Deployment\n")
    assert result.stdout.endswith(f"---\n# last\n{SERVICE}")
    assert [value["kind"] for value in parse_yaml_stream(result.stdout)] == ["Service", "Deployment", "Service"]


def test_convert_keeps_the_text_of_other_items_in_a_list() -> None:
    items = "".join(f"- {block}\n" for block in (json.dumps(HABITAT), "kind: Secret # ours\n  data: {a: YQ==}"))
    text = f"# from the cluster\nkind: List\napiVersion: v1\nitems:\n# the cache\n{items}"
    result = convert(text).stdout
    assert result.startswith("# from the cluster\nkind: List\napiVersion: v1\nitems:\n")
    assert result.endswith("- kind: Secret # ours\n  data: {a: YQ==}\n")
    assert [item["kind"] for item in parse_yaml_stream(result)[0]["items"]] == ["Deployment", "Secret"]


def test_convert_replaces_items_of_nested_lists_in_their_place() -> None:
    other = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}}
    inner = {"apiVersion": "habitat.sh/v1beta1", "kind": "HabitatList", "items": [HABITAT]}
    result = convert(json.dumps(list_of(other, inner, list_of(other) | {"x": 1})))
    converted = parse_json_stream(convert(json.dumps(HABITAT)).stdout)
    assert parse_json_stream(result.stdout) == [list_of(other, list_of(*converted), list_of(other) | {"x": 1})]


@pytest.mark.parametrize(
    ("secret_namespace", "habitat_namespace", "option", "is_checked"),
    [("shop", "shop", "", True), ("", "shop", "", False), ("other", "shop", "", False), ("shop", "", "shop", True)],
)
def test_convert_checks_only_secrets_of_the_same_namespace(
    secret_namespace: str, habitat_namespace: str, option: str, is_checked: bool
) -> None:
    habitat_object = habitat(configSecretName="settings") | {
        "metadata": {"name": "cache", "namespace": habitat_namespace}
    }
    metadata = {"name": "settings", "namespace": secret_namespace}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {"a": "c2VjcmV0"}}
    report = convert(json.dumps(secret) + json.dumps(habitat_object), "-n", option, "-o", "report").stdout
    assert ("has no key user.toml (its keys: a)" in report) is is_checked
    assert "c2VjcmV0" not in report


def test_convert_injects_into_the_namespace_of_the_option() -> None:
    assert "will not be injected: NamespaceExcluded" in convert(json.dumps(HABITAT), "-n", "kube-system").stderr


def test_convert_omits_objects_that_the_operator_created() -> None:
    reference = {"apiVersion": "habitat.sh/v1beta1", "kind": "Habitat", "name": "cache", "uid": "1"}
    metadata = {"name": "peer-watch-file", "ownerReferences": [reference]}
    config_map = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": metadata,
        "data": {"peer-watch-file": "10.0.0.1"},
    }
    result = convert(json.dumps(HABITAT) + "\n" + json.dumps(config_map))
    assert [value["kind"] for value in parse_json_stream(result.stdout)] == ["Deployment"]
    assert "ConfigMap/peer-watch-file: left out: the operator created it for Habitat/cache" in result.stderr
    [converted_list] = parse_json_stream(convert(json.dumps(list_of(config_map, HABITAT))).stdout)
    assert [item["kind"] for item in converted_list["items"]] == ["Deployment"]
