"""Guess why a text is not YAML from what people paste and save."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping

_NO_BREAK_SPACE = "\u00a0"
_BARE_ADDRESS = re.compile(r"[\[{,:]\s*::")

_ON_THE_LINE: Mapping[str, Callable[[str], bool]] = {
    "this looks like a Helm template; render it first with `helm template`": lambda line: "{{" in line,
    "remove the Markdown fence ``` above and below the manifest": lambda line: line.lstrip().startswith("```"),
    "a no-break space (U+00A0) is here; replace it with a space": lambda line: _NO_BREAK_SPACE in line,
    "use spaces for the indentation, not tabs": lambda line: "\t" in line.removesuffix(line.lstrip()),
    "put addresses that begin with a colon in quotes": lambda line: bool(_BARE_ADDRESS.search(line)),
}
_SLASHES = ("//", "/*")


def advice(text: str, line: int) -> str:
    """Return what to do about a syntax error on a line, counted from 0; "" if the cause is unknown.

    The parser often notices an error one line below it, and a directive of a template anywhere.
    """
    lines = text.split("\n")
    for shown in reversed(lines[max(line - 1, 0) : line + 1]):
        for what, applies in _ON_THE_LINE.items():
            if applies(shown):
                return what
    if any(shown.lstrip().startswith("{{") for shown in lines):
        return next(iter(_ON_THE_LINE))
    if any(shown.lstrip().startswith(_SLASHES) for shown in lines):
        return "comments begin with # in YAML, and JSON has none"
    return ""


def json_advice(text: str, position: int) -> str:
    """Return what to do about a syntax error in JSON, "" if the cause is unknown."""
    if text.startswith(_SLASHES, position):
        return "JSON has no comments: remove it"
    if text[position : position + 1] in {"}", "]"} and text[:position].rstrip().endswith(","):
        return "remove the comma above it"
    return advice(text, text.count("\n", 0, position))
