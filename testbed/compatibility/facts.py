"""Describe what a source tree offers, as a set of sentences.

A later tree is compatible if it has all sentences of an earlier one, so additions never fail the check.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

import yaml

from testbed.compatibility import RECORD
from testbed.compatibility.scenarios import INPUTS, running_scenarios

FACTS, VALUES = RECORD / "facts.txt", RECORD / "values.json"

_PROBE = Path(__file__).with_name("probe.py")

_CODE_PAGES = [f"docs/reference/{name}.md" for name in ("check", "doctor", "findings", "warnings")]
_METRIC = re.compile(r"^\| `(habitat_webhook_\w+)` \| (counter|gauge|histogram) \|(.*)", re.MULTILINE)
_TARGET = re.compile(r"^([a-z-]+):", re.MULTILINE)
_LABEL = re.compile(r"\*\*(\w+)\*\*")
_CODE = re.compile(r'^\| <a id="[\w-]+"></a>`([\w-]+)`', re.MULTILINE)
_NAME = re.compile(r"^make target ([\w-]+)|^run .*: JSON .*\.([\w-]+)")
"""Only these facts can be about a name that the manual lacks. Its reference has all the others."""


def collect_facts(tree: Path) -> set[str]:
    """Return the facts of a source tree."""
    return {
        *_run_probe(tree),
        *(fact for page in (tree / "docs").rglob("metrics.md") for fact in _metric_facts(page.read_text())),
        *(f"chart value {path}: exists" for path in _value_paths(chart_values(tree))),
        *(f"policy key {path}: exists" for path in _schema_paths(_load_json(tree / "deploy" / "policy.schema.json"))),
        *(f"make target {name}: exists" for name in _TARGET.findall((tree / "Makefile").read_text())),
        *(f"code {code}: exists" for page in _CODE_PAGES for code in _CODE.findall((tree / page).read_text())),
    }


def shown_in(manual: str, facts: Iterable[str]) -> set[str]:
    """Return the facts without those about make targets and JSON fields that the manual does not name."""
    code = " ".join(re.findall(r"```.*?```|`[^`]+`", manual, re.DOTALL))
    words = set(re.findall(r"[\w-]+", code))
    return {fact for fact in facts if not (name := _NAME.match(fact)) or name[name.lastindex] in words}


def chart_values(tree: Path) -> dict[str, Any]:
    return yaml.safe_load((tree / "deploy" / "chart" / "values.yaml").read_text())


def _load_json(file: Path) -> Any:
    return json.loads(file.read_text())


def _run_probe(tree: Path) -> list[str]:
    """Return the facts of the tree's command line, from a process that imports that tree."""
    with tempfile.TemporaryDirectory() as directory, running_scenarios(Path(directory)) as (arguments, variables):
        environment = {"PATH": os.environ["PATH"], "HOME": directory, "PYTHONPATH": str(tree), **variables}
        probe = subprocess.run(
            [sys.executable, "-P", _PROBE],
            input=json.dumps(arguments),
            capture_output=True,
            text=True,
            env=environment,
            cwd=INPUTS,
        )
    assert probe.returncode == 0, probe.stderr
    return probe.stdout.splitlines()


def _metric_facts(page: str) -> Iterator[str]:
    """Read the metrics from their generated page."""
    for name, kind, remaining_cells in _METRIC.findall(page):
        yield f"metric {name}: is a {kind}"
        yield from (f"metric {name}: has the label {label}" for label in _LABEL.findall(remaining_cells))


def _value_paths(values: Mapping[str, Any], prefix: str = "") -> Iterator[str]:
    for key, value in values.items():
        yield prefix + key
        if isinstance(value, dict):
            yield from _value_paths(value, f"{prefix}{key}.")


def _schema_paths(schema: Mapping[str, Any], prefix: str = "") -> Iterator[str]:
    for key, child in schema.get("properties", {}).items():
        yield prefix + key
        yield from _schema_paths(child, f"{prefix}{key}.")
    if isinstance(schema.get("items"), dict):
        yield from _schema_paths(schema["items"], prefix)
