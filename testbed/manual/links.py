"""Collect the links to the manual that a source tree prints: in messages, help texts, alerts, and the chart."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

_LINK = re.compile(r"(?<![\w-])(?<!notes/)(?P<page>(?:reference/)?[\w-]+\.md)(?P<anchor>#[\w-]*)?")
_COMPUTED_ANCHOR = re.compile(r'<a id="([\w-]+)">|^#+ ([a-z-]+)$', re.MULTILINE)
"""An anchor that a program computes is the name of an annotation or a check, as an explicit id or as a heading."""


def printed_links(tree: Path) -> set[str]:
    """Return links such as `rings.md#dns`. A link whose anchor is computed stands for all that it can become."""
    links = set()
    for text in _printed_texts(tree):
        for page, anchor in _LINK.findall(text):
            if not (file := tree / "docs" / page).exists():
                continue
            if anchor == "#":
                links |= {f"{page}#{name or heading}" for name, heading in _COMPUTED_ANCHOR.findall(file.read_text())}
            else:
                links.add(page + anchor)
    return links


def string_literals(source: str) -> Iterator[str]:
    """Yield the string literals of a module, except docstrings. The parts of an f-string are yielded separately."""
    tree = ast.parse(source)
    docstrings = {id(node.value) for node in ast.walk(tree) if isinstance(node, ast.Expr)}
    for node in ast.walk(tree):
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in docstrings:
            yield node.value


def _printed_texts(tree: Path) -> Iterator[str]:
    for file in (*(tree / "webhook").rglob("*.py"), *(tree / "certs").rglob("*.py")):
        if ".md" in (source := file.read_text()):
            yield from string_literals(source)
            if "click." in source:
                yield from _help_texts(source)
    for file in (tree / "pyproject.toml", *(tree / "deploy").rglob("*")):
        if file.suffix in (".toml", ".yaml", ".json", ".txt", ".tpl"):
            yield file.read_text()


def _help_texts(source: str) -> Iterator[str]:
    """Yield the docstrings of commands, which `--help` prints."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.FunctionDef) and any("click." in ast.unparse(each) for each in node.decorator_list):
            yield ast.get_docstring(node) or ""
