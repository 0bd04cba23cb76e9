"""Policies as people, Windows and editors save them, and inside their ConfigMap."""

import gzip
import json
import textwrap
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest
import yaml

from tests.admission.policy.helpers import HEADER, policy_errors, text_of
from tests.admission.policy.test_shipped import POLICIES
from webhook.admission.policy.policy import Policy

WRONG = text_of("- name: a\n  force:\n    chanel: stable")


def in_config_map(text: str, **metadata: Any) -> str:
    """Return a ConfigMap with this policy, as people write it by hand."""
    head = yaml.safe_dump({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "policy", **metadata}})
    return head + "data:\n  policy.yaml: |\n" + textwrap.indent(text, "    ")


def as_json(text: str) -> str:
    return json.dumps(yaml.safe_load(text), indent=2)


SAVED: dict[str, Callable[[str], str | bytes]] = {
    "document marker above": lambda text: "---\n" + text,
    "document marker below": lambda text: text + "---\n",
    "comment as a document": lambda text: "# ours\n---\n" + text + "---\n# the end\n",
    "end of document": lambda text: text + "...\n",
    "no final line end": lambda text: text.rstrip("\n"),
    "Windows line ends": lambda text: text.replace("\n", "\r\n"),
    "trailing spaces": lambda text: text.replace("\n", "  \n"),
    "indented": lambda text: textwrap.indent(text, "  "),
    "byte order mark": lambda text: text.encode("utf-8-sig"),
    "UTF-16": lambda text: text.encode("utf-16"),
    "UTF-16 of Windows": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "JSON": as_json,
    "ConfigMap": in_config_map,
    "ConfigMap with a document marker": lambda text: "---\n" + in_config_map("---\n" + text),
    "ConfigMap of Windows": lambda text: in_config_map(text).replace("\n", "\r\n"),
    "ConfigMap in JSON": lambda text: as_json(in_config_map(text)),
    "ConfigMap of kubectl": lambda text: yaml.safe_dump(yaml.safe_load(in_config_map(text + "# a tab\t\n"))),
}


@pytest.mark.parametrize("saved", SAVED)
def test_saved_policy_has_the_same_rules(saved: str) -> None:
    text = (POLICIES / "regulated.yaml").read_text()
    content = SAVED[saved](text)
    policy = Policy.from_bytes(content if isinstance(content, bytes) else content.encode())

    def rules(parsed: Policy) -> list[Any]:
        return [replace(rule, line=0, column=0) for rule in parsed.document.rules]

    assert rules(policy) == rules(Policy.from_bytes(text.encode()))


CAUSES: dict[str, tuple[Callable[[str], str | bytes], str]] = {
    "Markdown fence": (lambda text: f"```yaml\n{text}```\n", "remove the Markdown fence"),
    "no-break space": (lambda text: text.replace("kind: ", "kind:\u00a0"), "replace it with a space"),
    "tab": (lambda text: text.replace("  - name", "\t- name", 1), "not tabs"),
    "Latin-1": (lambda text: f"# für\n{text}".encode("latin-1"), "save the file as UTF-8"),
    "UTF-16 without a mark": (lambda text: text.encode("utf-16-le"), "save it as UTF-8"),
    "gzip": (lambda text: gzip.compress(text.encode()), "unpack it first"),
    "Helm template": (lambda text: "{{- if .Values.policy }}\n" + text + "{{- end }}\n", "render it first"),
}


@pytest.mark.parametrize("saved", CAUSES)
def test_refusal_of_a_saved_policy_names_the_cause(saved: str) -> None:
    transform, cause = CAUSES[saved]
    [problem] = policy_errors(transform(text_of("- name: a\n  inject: never")))
    assert cause in problem


def test_problem_in_a_config_map_has_its_position_in_the_file() -> None:
    text = in_config_map(WRONG, labels={"a": "b"})
    [problem] = policy_errors(text)
    line, column, message = problem.split(":", 2)
    assert text.splitlines()[int(line) - 1][int(column) - 1 :] == "chanel: stable"
    assert message == ' there is no option "chanel"; did you mean channel?'


def test_warning_in_a_config_map_has_its_position_in_the_file() -> None:
    text = in_config_map(text_of("- name: idle"))
    [warning] = Policy.from_bytes(text.encode()).warnings
    assert text.splitlines()[warning.line - 1][warning.column - 1 :] == "idle"


def test_problem_in_a_quoted_policy_has_its_line_in_the_policy() -> None:
    text = as_json(in_config_map(WRONG))
    [problem] = policy_errors(text)
    line, _, message = problem.split(":", 2)
    assert "policy.yaml" in text.splitlines()[int(line) - 1]
    assert message.startswith(' line 6 of the policy: there is no option "chanel"')


def test_config_map_without_a_policy_is_refused() -> None:
    text = in_config_map(HEADER + "rules: []\n").replace("policy.yaml", "policy.yml")
    assert policy_errors(text) == [
        "6:3: the ConfigMap has no policy in data[policy.yaml]; write data: {policy.yaml: the policy}"
    ]
