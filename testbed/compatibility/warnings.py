"""Collect the engine's warnings that a case of `policy test` fails on unless it expects them."""

import ast
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from webhook.common.findings.pod_warnings import PodWarning

_ENGINE = ("inject/annotations", "inject")


def warning_outlines(tree: Path) -> set[str]:
    """Return the text of each call of `warn`, with an ellipsis in place of each value."""
    files = (file for package in _ENGINE for file in (tree / "webhook" / package).glob("*.py"))
    return {
        text
        for file in files
        for node in ast.walk(ast.parse(file.read_text()))
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr == "warn"
        for text in _texts(node)
    }


def _texts(call: ast.Call) -> Iterator[str]:
    """Yield the text of each PodWarning that a call names, with the values that it passes."""
    values = defaultdict(lambda: "…", {keyword.arg: _outline(keyword.value) for keyword in call.keywords})
    names = [node.attr for node in ast.walk(call.args[0]) if isinstance(node, ast.Attribute) and node.attr.isupper()]
    yield from [PodWarning[name].meaning.format_map(values) for name in names] or ["…"]


def _outline(node: ast.expr) -> str:
    if isinstance(node, ast.JoinedStr):
        return "".join(map(_outline, node.values))
    return str(node.value) if isinstance(node, ast.Constant) else "…"
