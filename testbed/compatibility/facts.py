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

from testbed import ROOT
from testbed.compatibility.scenarios import INPUTS, running_scenarios

RELEASES = ROOT / "tests" / "compatibility" / "releases"
FACTS_FILE, VALUES_FILE = "facts.txt", "values.json"

_PROBE = Path(__file__).with_name("probe.py")

_METRIC = re.compile(r"^\| `(habitat_webhook_\w+)` \| (counter|gauge|histogram) \|(.*)", re.MULTILINE)
_TARGET = re.compile(r"^([a-z-]+):", re.MULTILINE)
_LABEL = re.compile(r"\*\*(\w+)\*\*")
_EVENT = re.compile(
    r'"(?:Normal|Warning)",\s*"(?!Warning")([A-Z]\w+)"|^\w*(?:REASON|REFUSED) = "([A-Z]\w+)"$', re.MULTILINE
)


def collect_facts(tree: Path) -> set[str]:
    """Return the facts of a source tree."""
    return {
        *_run_probe(tree),
        *(fact for page in (tree / "docs").rglob("metrics.md") for fact in _metric_facts(page.read_text())),
        *(f"chart value {path}: exists" for path in _value_paths(chart_values(tree))),
        *(f"policy key {path}: exists" for path in _schema_paths(_load_json(tree / "deploy" / "policy.schema.json"))),
        *(f"make target {name}: exists" for name in _TARGET.findall((tree / "Makefile").read_text())),
        *(f"Event reason {''.join(match)}: exists" for match in _EVENT.findall(_python_source(tree))),
    }


def recorded_lines(file: str, folders: Iterable[Path]) -> set[str]:
    """Return the lines that a file has in any of these folders of releases."""
    return {line for folder in folders for line in (folder / file).read_text().splitlines()}


def possible_event_reasons(tree: Path) -> set[str]:
    """Return a fact for every string that could be a reason, so that moving one into a constant is not a removal."""
    return {f"Event reason {word}: exists" for word in re.findall(r'"([A-Z]\w+)"', _python_source(tree))}


def chart_values(tree: Path) -> dict[str, Any]:
    return yaml.safe_load((tree / "deploy" / "chart" / "values.yaml").read_text())


def _load_json(file: Path) -> Any:
    return json.loads(file.read_text())


def _python_source(tree: Path) -> str:
    return "\n".join(file.read_text() for file in sorted((tree / "webhook").rglob("*.py")))


def _run_probe(tree: Path) -> list[str]:
    """Return the facts of the tree's command line and library, from a process that imports that tree."""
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
    """Read the metrics from their generated page. In early releases, the labels have a column of their own."""
    for name, kind, remaining_cells in _METRIC.findall(page):
        yield f"metric {name}: is a {kind}"
        cells = re.split(r"(?<!\\)\|", remaining_cells)[:-1]
        labels = re.findall(r"`(\w+)`", cells[0]) if len(cells) > 1 else _LABEL.findall(remaining_cells)
        yield from (f"metric {name}: has the label {label}" for label in labels)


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
