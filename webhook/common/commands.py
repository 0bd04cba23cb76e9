"""Build the commands that we print for users to copy.

An administrator runs them with more permissions than the team that has chosen the names in them. Kubernetes does not
validate every name: that of an owner, or one in an annotation, can be any text.
"""

import re
import shlex
from collections.abc import Sequence

from webhook.common.text import escape_controls

_ENDS_WITH_FLAG = re.compile(r"(?:^| )-\S+ ?\Z")
_STEP = re.compile(r"""(?:'[^']*'|"[^"]*"|(?! && ).)+""")


class Quoted(str):
    """A command, or a part of one, in which every value is already quoted."""

    __slots__ = ()


def command(template: str, *values: str | Sequence[str]) -> Quoted:
    """Replace each `{}` of a template by a value, quoted for a POSIX shell. A list becomes several words."""
    parts = template.split("{}")
    text = parts[0]
    for before, value, after in zip(parts[:-1], values, parts[1:], strict=True):
        words = [value] if isinstance(value, str) else value
        text += " ".join(_quote(word, follows_flag=bool(_ENDS_WITH_FLAG.search(before))) for word in words) + after
    return Quoted(text)


def _quote(word: str, *, follows_flag: bool) -> str:
    if isinstance(word, Quoted):
        return word
    # The program would read a name such as `--all` as a flag, with or without quotes.
    looks_like_flag = word.startswith("-") and not follows_flag
    return shlex.quote(escape_controls(f"./{word}" if looks_like_flag else word))


def split_steps(commands: str) -> list[str]:
    """Split commands that are joined by `&&`. Quoted text stays whole."""
    steps, position = [], 0
    while match := _STEP.match(commands, position):
        steps.append(match[0])
        position = match.end() + len(" && ")
    return steps
