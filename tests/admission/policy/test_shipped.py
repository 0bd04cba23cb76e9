"""The example policies and their test cases, the JSON Schema, and the ConfigMap that is installed."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from testbed.installation.manifests import DEPLOY, install, named, rendered
from testbed.processes.command_line import run
from tests.admission.policy.test_reader import BY_SCHEMA
from webhook.admission.policy.cases import SUITE
from webhook.admission.policy.grammar import DOCUMENT
from webhook.admission.policy.policy import Policy
from webhook.admission.policy.shapes import FileProblemCollector, Key, ListOf, Object
from webhook.cli.commands.policy.reference import schema
from webhook.common.manifests.nodes import read_stream

POLICIES = DEPLOY / "examples" / "policies"
EXAMPLES = sorted(POLICIES.glob("*.yaml"))


@pytest.mark.parametrize("file", EXAMPLES, ids=lambda file: file.stem)
def test_example_is_valid_and_its_cases_pass(file: Path) -> None:
    assert file.read_text().startswith("# yaml-language-server: $schema=../../policy.schema.json\n")
    assert accepts(schema(), yaml.safe_load(file.read_text()))
    checked = json.loads(run("policy", "check", "-o", "json", file).stdout)
    assert checked[0]["issues"] == []
    assert all("policy.optIn" in warning["text"] for warning in checked[0]["warnings"])
    result = run("policy", "test", POLICIES / "tests" / file.name)
    assert result.exit_code == 0, result.stdout


@pytest.mark.parametrize("file", EXAMPLES, ids=lambda file: file.stem)
def test_every_rule_of_an_example_is_expected_by_a_case(file: Path) -> None:
    """A case must name the rule in one of its expectations. A rule with `inject: never` shows only as a reason code."""
    policy = yaml.safe_load(file.read_text())
    suite = yaml.safe_load((POLICIES / "tests" / file.name).read_text())
    expected = json.dumps([case["expect"] for case in suite["cases"]])
    for rule in policy["rules"]:
        assert rule["name"] in expected or rule.get("inject") == "never", rule["name"]


def examples(top: Object) -> Iterator[tuple[str, Key]]:
    """Yield the keys that have an example, including those of nested objects."""
    for name, key in top.keys.items():
        if key.example:
            yield name, key
        shape = key.shape.item if isinstance(key.shape, ListOf) else key.shape
        if isinstance(shape, Object):
            yield from examples(shape)


@pytest.mark.parametrize(("name", "key"), [*examples(DOCUMENT), *examples(SUITE)])
def test_every_example_of_the_reference_can_be_copied(name: str, key: Key) -> None:
    text = f"{name}: {key.example}"
    [part] = read_stream(text, name)
    assert part.root is not None
    report = FileProblemCollector(text)
    key.shape.read(part.root.pairs[0][1], report)
    assert report.problems == []


def accepts(rule: dict[str, Any], value: Any) -> bool:
    """Return whether a value satisfies a JSON Schema. A keyword that this function does not know fails the test."""
    types = {"object": dict, "array": list, "string": str, "integer": int}
    for key, constraint in rule.items():
        match key:
            case "description" | "title" | "$schema" | "$id":
                is_valid = True
            case "type":
                is_valid = isinstance(value, types[constraint]) and not isinstance(value, bool)
            case "enum":
                is_valid = any(type(word) is type(value) and word == value for word in constraint)
            case "anyOf":
                is_valid = any(accepts(alternative, value) for alternative in constraint)
            case "not":
                is_valid = not accepts(constraint, value)
            case "pattern":
                is_valid = re.search(constraint, value) is not None
            case "minLength" | "minItems" | "minProperties":
                is_valid = len(value) >= constraint
            case "maxLength" | "maxItems":
                is_valid = len(value) <= constraint
            case "minimum":
                is_valid = value >= constraint
            case "required":
                is_valid = set(constraint) <= set(value)
            case "properties":
                is_valid = all(accepts(constraint[name], part) for name, part in value.items() if name in constraint)
            case "additionalProperties":
                others = [part for name, part in value.items() if name not in rule.get("properties", {})]
                is_valid = not others if constraint is False else all(accepts(constraint, part) for part in others)
            case "items":
                is_valid = all(accepts(constraint, part) for part in value)
            case _:
                raise AssertionError(key)
        if not is_valid:
            return False
    return True


@pytest.mark.parametrize("content", [content for content, _ in BY_SCHEMA.values()], ids=BY_SCHEMA)
def test_schema_rejects_structural_problems(content: str) -> None:
    assert not accepts(schema(), yaml.safe_load(content))


def test_configmap_that_is_installed_holds_a_policy_without_rules() -> None:
    loaded = Policy.from_bytes(named(install(), "ConfigMap", "habitat-webhook-policy")["data"]["policy.yaml"].encode())
    assert loaded.document.rules == ()


def test_values_of_the_chart_become_a_policy() -> None:
    documents = rendered("policy")
    loaded = Policy.from_bytes(named(documents, "ConfigMap", "habitat-webhook-policy")["data"]["policy.yaml"].encode())
    [rule] = loaded.document.rules
    assert (rule.inject, rule.defaults) == (True, {"http-port": "9700", "service": "redis"})
    configuration = named(documents, "MutatingWebhookConfiguration", "habitat-webhook")
    conditions = [[c["name"] for c in webhook["matchConditions"]] for webhook in configuration["webhooks"]]
    assert conditions == [["not-opted-out"], ["opted-in"]]
