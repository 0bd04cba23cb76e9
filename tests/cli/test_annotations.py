"""Tests for `habitat-webhook annotations` in its four output formats."""

import json
import re
from collections.abc import Callable
from functools import cache
from typing import Any

import pytest

from testbed.processes.command_line import run
from webhook.common.names.keys import PREFIX, WRITTEN
from webhook.inject.annotations.declaration import Option
from webhook.inject.annotations.options import REGISTRY, WORKLOAD_OPTIONS

ALL_OPTIONS = (*REGISTRY, *WORKLOAD_OPTIONS.values())


@cache
def schema() -> Any:
    return json.loads(run("annotations", "-o", "schema").stdout)


def satisfies(rule: dict[str, Any], text: str) -> bool:
    """Return whether a text satisfies a JSON Schema. A keyword that is not implemented here fails the test."""
    checks: dict[str, Callable[[Any], bool]] = {
        "type": lambda type_name: type_name == "string",
        "enum": lambda words: text in words,
        "pattern": lambda pattern: re.search(pattern, text) is not None,
        "minLength": lambda length: len(text) >= length,
        "maxLength": lambda length: len(text) <= length,
        "not": lambda inner: not satisfies(inner, text),
        "anyOf": lambda rules: any(satisfies(alternative, text) for alternative in rules),
        "description": lambda _: True,
        "examples": lambda _: True,
        "default": lambda _: True,
    }
    return all(checks[keyword](value) for keyword, value in rule.items())


@pytest.mark.parametrize("option", REGISTRY, ids=lambda option: option.name)
def test_schema_accepts_example_and_default_and_rejects_empty_value(option: Option) -> None:
    rule = schema()["properties"][option.key]
    assert satisfies(rule, option.example)
    assert "default" not in rule or satisfies(rule, rule["default"])
    option.kind.parse(option.example)
    assert not satisfies(rule, "")
    assert option.doc in rule["description"]


def test_schema_knows_every_annotation_under_our_prefix_and_no_other() -> None:
    document = schema()
    assert document["$schema"] == "https://json-schema.org/draft/2020-12/schema"
    assert set(document["properties"]) == {option.key for option in REGISTRY} | set(WRITTEN)
    names = document["propertyNames"]
    assert all(satisfies(names, name) for name in document["properties"])
    assert satisfies(names, "example.com/habitat.sh/service")
    assert not satisfies(names, "habitat.sh/sevrice")
    assert not satisfies(names, "habitat.sh/")
    assert document["additionalProperties"] == {"type": "string"}


def test_annotations_json_matches_the_declarations() -> None:
    entries = json.loads(run("annotations", "-o", "json").stdout)
    assert [entry["annotation"] for entry in entries] == [option.key for option in ALL_OPTIONS]
    for entry, option in zip(entries, ALL_OPTIONS, strict=True):
        assert (entry["doc"], entry["becomes"], entry["scope"]) == (option.doc, option.becomes, list(option.scope))
        assert entry["default"] == (list(option.default) if isinstance(option.default, tuple) else option.default)


def test_annotations_table_is_complete_and_fits_the_terminal() -> None:
    for columns, width in (("100", 100), ("30", 60), ("500", 120)):
        lines = run("annotations", COLUMNS=columns).stdout.splitlines()
        assert max(map(len, lines)) <= width
        listed_names = {line.split()[0] for line in lines if line.startswith("  ") and line[2] != " "}
        assert listed_names == {option.name for option in ALL_OPTIONS} | {key.removeprefix(PREFIX) for key in WRITTEN}


def test_annotations_page_has_unique_anchors_and_no_stray_markup() -> None:
    page = run("annotations", "-o", "markdown").stdout
    assert re.findall(r'<a id="(.*?)">', page) == [option.name for option in ALL_OPTIONS]
    headings = {heading.lower().replace(" ", "-") for heading in re.findall(r"^#+ (.*)$", page, re.MULTILINE)}
    assert not headings & {option.name for option in ALL_OPTIONS}
    prose = re.sub(r"```.*?```|`[^`]*`|<!--.*?-->|<a id=\S+></a>", "", page, flags=re.DOTALL)
    assert "<" not in prose
    assert {len(re.findall(r"(?<!\\)\|", line)) for line in page.splitlines() if line.startswith("|")} == {3, 6}


def test_annotations_accepts_a_name_with_or_without_prefix() -> None:
    for option in ALL_OPTIONS:
        [text] = {run("annotations", prefix + option.name).stdout for prefix in ("", PREFIX, f"default.{PREFIX}")}
        assert text.startswith(f"{option.key}\n")
        for part in (option.doc, f'{option.key}: "', f"reference/annotations.md#{option.name}"):
            assert part in " ".join(text.split())
    [entry] = json.loads(run("annotations", "ring-key", "-o", "json").stdout)
    assert entry["annotation"] == "habitat.sh/ring-key"
