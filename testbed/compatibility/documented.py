"""Collect the commands, Helm values, and example files that a source tree shows its users."""

import contextlib
import re
import shlex
from collections.abc import Iterator, Mapping
from itertools import groupby
from pathlib import Path
from typing import Any

import yaml

from testbed.compatibility.facts import chart_values
from testbed.manual.page import commands

_OPERATORS = ("|", "&&", ">")
_YAML_BLOCK = re.compile(r"^```yaml\n(.*?)^```", re.MULTILINE | re.DOTALL)


def documented_commands(tree: Path) -> list[str]:
    """Return each call of habitat-webhook in the console blocks of the manual, without the rest of its pipeline."""
    return sorted({shlex.join(words) for words in _programs(tree) if words[0] == "habitat-webhook"})


def documented_values(tree: Path) -> dict[str, dict[str, Any]]:
    """Return sets of Helm values, by a description of where they come from."""
    defaults = chart_values(tree)
    values: dict[str, dict[str, Any]] = {"the defaults": {}}
    for page in _pages(tree):
        earlier: dict[str, Any] = {}  # A block can rely on the blocks above it.
        for number, block in enumerate(_YAML_BLOCK.findall(page.read_text()), start=1):
            with contextlib.suppress(yaml.YAMLError):
                if isinstance(parsed := yaml.safe_load(block), dict) and parsed.keys() <= defaults.keys():
                    values[f"{page.relative_to(tree)}, YAML block {number}"] = earlier = _merge(earlier, parsed)
    return values


def manual_text(tree: Path) -> str:
    return "\n".join(page.read_text() for page in _pages(tree))


def example_files(tree: Path) -> dict[str, str]:
    """Return the text of each file in deploy/examples, by its path below that folder."""
    folder = tree / "deploy" / "examples"
    return {str(file.relative_to(folder)): file.read_text() for file in sorted(folder.rglob("*.yaml"))}


def _merge(base: Mapping[str, Any], override: Mapping[str, Any]) -> dict[str, Any]:
    """Merge two sets of values, as Helm merges two files."""
    merged = dict(base)
    for key, value in override.items():
        is_nested = isinstance(value, dict) and isinstance(base.get(key), dict)
        merged[key] = _merge(base[key], value) if is_nested else value
    return merged


def _pages(tree: Path) -> list[Path]:
    return [tree / "README.md", tree / "deploy" / "chart" / "README.md", *sorted((tree / "docs").rglob("*.md"))]


def _programs(tree: Path) -> Iterator[list[str]]:
    """Yield the words of each program in the console blocks."""
    for page in _pages(tree):
        for lines in commands(str(page)).values():
            for line in filter(lambda line: "habitat-webhook " in line, lines):
                parts = groupby(shlex.split(line, comments=True), key=lambda word: word in _OPERATORS)
                yield from (list(words) for is_operator, words in parts if not is_operator)
