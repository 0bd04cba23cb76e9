"""Name the cause of a syntax error from characters that do not belong in YAML or JSON."""

import re
from collections.abc import Callable, Mapping

_NO_BREAK_SPACE = "\u00a0"
_UNQUOTED_IPV6 = re.compile(r"[\[{,:]\s*::")
_UNPRINTABLE = re.compile("[^\t\n\r\x20-\x7e\x85\xa0-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
_TRAILING_COMMA = re.compile(r",\s*[}\]]")

_HELM_HINT = "this looks like a Helm template; render it first with `helm template`"
_LINE_HINTS: Mapping[str, Callable[[str], bool]] = {
    _HELM_HINT: lambda line: "{{" in line,
    "remove the Markdown fence ``` above and below the manifest": lambda line: line.lstrip().startswith("```"),
    "a no-break space (U+00A0) is here; replace it with a space": lambda line: _NO_BREAK_SPACE in line,
    "use spaces for the indentation, not tabs": lambda line: "\t" in line.removesuffix(line.lstrip()),
    "put addresses that begin with a colon in quotes": lambda line: bool(_UNQUOTED_IPV6.search(line)),
}
_C_COMMENTS = ("//", "/*")


def find_unprintable(text: str) -> tuple[int, int, str] | None:
    """Return the line, the column, and a description of the first character that YAML does not allow."""
    if not (match := _UNPRINTABLE.search(text)):
        return None
    before = text[: match.start()]
    problem = f"the character U+{ord(match[0]):04X} is not allowed in YAML"
    return before.count("\n"), len(before) - (before.rfind("\n") + 1), problem


def yaml_hint(text: str, line: int) -> str:
    """Return a hint for a YAML syntax error on a line, counted from 0, or "" if the cause is unknown.

    The parser often reports an error one line too late, and it may report a template directive on any line.
    """
    lines = text.split("\n")
    for candidate in reversed(lines[max(line - 1, 0) : line + 1]):
        for hint, applies in _LINE_HINTS.items():
            if applies(candidate):
                return hint
    if any(candidate.lstrip().startswith("{{") for candidate in lines):
        return _HELM_HINT
    if any(candidate.lstrip().startswith(_C_COMMENTS) for candidate in lines):
        return "comments begin with # in YAML, and JSON has none"
    return ""


def json_hint(text: str, position: int) -> str:
    """Return a hint for a JSON syntax error at a position, or "" if the cause is unknown."""
    if text.startswith(_C_COMMENTS, position):
        return "JSON has no comments: remove it"
    if _TRAILING_COMMA.match(text, position):
        return "remove the comma before the closing bracket"
    return yaml_hint(text, text.count("\n", 0, position))
