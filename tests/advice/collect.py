"""Find the texts that name a step: a flag, an annotation, or a command."""

import ast
import importlib
import re
import tomllib
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import Path

from webhook.cli.main import _SECTIONS
from webhook.cli.output.codes import ALL_KINDS
from webhook.inject.annotations.options import BY_NAME

ROOT = Path(__file__).parents[2]

_SOURCES = (
    "admission/*.py",
    "cli/commands/new/*.py",
    "common/objects/owners.py",
    "controller/*/*.py",
    "controller/uninjected.py",
    "diagnosis/**/*.py",
    "inject/**/*.py",
    "packages/generator/*.py",
    "rings/**/*.py",
)
_WITHOUT_ADVICE = re.compile(
    r"metrics\.py|core/settings\.py|diagnosis/web/|explain/(matching|chart_conditions)\.py"
    r"|annotations/(options|flags)\.py"
    r"|generator/(manifest|other_objects|pod_annotations|mounts)\.py|inject/(gateway_requests|shutdown)\.py"
)
"""These modules have help texts, manifests, or scripts."""

_COMMANDS = "|".join(name for section in _SECTIONS.values() for name in section)
_VERBS = (
    "annotate|apply|cordon|cp|create|debug|delete|describe|drain|edit|exec|get|label|logs|patch|replace|scale|set|top"
)
_STEP = re.compile(
    r"(?<![\w-])--[a-z][\w-]+"
    r"|(?<![\w./])(?:habitat\.sh|new\.habitat\.sh|karpenter\.sh|cluster-autoscaler\.kubernetes\.io)/[a-z][a-z-]+"
    rf"|\bkubectl (?:rollout \w+|{_VERBS})\b"
    rf"|\bhabitat-webhook (?:ring prune|{_COMMANDS})\b"
    r"|\b(?:helm (?:upgrade|rollback|uninstall)|hab (?:config|file|pkg|ring|svc) \w+)"
    r"|\bcommand: \["
)
_SPELLINGS = (
    (r"\[([^]]*)\]\([^)]*\)|https://\S+", r"\1"),
    (r"kubectl -n \S+", "kubectl"),
    (r"^\{\} (?=(?:create|delete|label) )", "kubectl "),
    (rf"(?<![\w/.-])({'|'.join(name for name in BY_NAME if '-' in name)})(?=: )", r"habitat.sh/\1"),
    (r"\b([Ss]et|[Uu]se) (?:another )?(discovery|topology)\b", r"\1 habitat.sh/\2"),
)
"""These replacements remove links, and give each step one spelling."""


def collect() -> dict[str, set[str]]:
    """Return the steps of each advice, by the name of its declaration."""
    found = defaultdict(set)
    for name, text in (*_declared_texts(), *_plan_texts(), *_composed_texts()):
        found[name] |= steps_in(text)
    return {name: steps for name, steps in found.items() if steps}


def steps_in(text: str) -> set[str]:
    for pattern, replacement in _SPELLINGS:
        text = re.sub(pattern, replacement, text)
    return {step.removesuffix(": [") for step in _STEP.findall(text)}


def _declared_texts() -> Iterator[tuple[str, str]]:
    """Yield each kind's advice. The meaning of a warning is its text, and that of a finding advises nothing."""
    for kind in ALL_KINDS:
        enum = type(kind).__name__
        yield f"{enum}.{kind.code}", f"{kind.meaning} {kind.advice}" if enum.endswith("Warning") else kind.advice


def _plan_texts() -> Iterator[tuple[str, str]]:
    for path in sorted(ROOT.glob("webhook/common/plans/*.toml")):
        yield f"plans/{path.name}", tomllib.loads(path.read_text()).get("remedy", "")


def _composed_texts() -> Iterator[tuple[str, str]]:
    for path in sorted({path for pattern in _SOURCES for path in ROOT.glob(f"webhook/{pattern}")}):
        if _WITHOUT_ADVICE.search(path.as_posix()):
            continue
        parts = path.relative_to(ROOT).with_suffix("").parts
        constants = vars(importlib.import_module(".".join(parts)))
        for node in ast.parse(path.read_text()).body:
            if (name := _name_of(node)) not in ("", "_EPILOG"):
                # A single word is a key or an argument, except for the flags that the notes of `new` are made of.
                texts = (t for t in _texts(node, constants) if " " in t or ("generator" in parts and t[:2] == "--"))
                yield from ((f"{'/'.join(parts[1:])}.{name}", text) for text in texts)


def _name_of(node: ast.stmt) -> str:
    match node:
        case ast.FunctionDef(name=name) | ast.ClassDef(name=name):
            return name
        case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
            return name
    return ""


def _texts(node: ast.AST, constants: Mapping[str, object]) -> Iterator[str]:
    """Yield the strings below a node, except for docstrings, decorators, and regular expressions."""
    match node:
        case ast.Expr(value=ast.Constant()) | ast.Call(func=ast.Attribute(value=ast.Name(id="re" | "click"))):
            return
        case ast.Constant(value=str(text)):
            yield text
        case ast.JoinedStr(values=values):
            yield "".join(_part(value, constants) for value in values)
        case ast.Call(func=ast.Name(id="config_flag")):
            yield "add --config"
    for child in ast.iter_child_nodes(node):
        yield from _texts(child, constants)


def _part(node: ast.expr, constants: Mapping[str, object]) -> str:
    """Return a part of an f-string. Constants such as PREFIX get their values."""
    match node:
        case ast.Constant(value=str(text)):
            return text
        case ast.FormattedValue(value=ast.Name(id=name)) if isinstance(value := constants.get(name), str):
            return value
    return "{}"
