"""Render a unified diff that `patch` can apply."""

import re
from collections.abc import Iterable, Iterator, Sequence
from difflib import SequenceMatcher
from typing import Literal

import click

_LINE = re.compile(r".*\n|.+")
"""A line with its line feed. `patch` treats a carriage return as part of the line."""

Tag = Literal["replace", "delete", "insert", "equal"]
Opcode = tuple[Tag, int, int, int, int]
"""difflib's description of a change: its tag, the range of old lines, and the range of new lines."""

_FIRST_ITEM = re.compile(r'^ {0,4}"?items"?:.*\n(?:[ \t\r]*(?:#.*)?\n)*+( *)', re.MULTILINE)
"""The key `items` of a List in YAML or JSON, and the indentation of the next line."""

_COLORS = {"+": "green", "-": "red", "@": "cyan"}


def unified_diff(name: str, documents: Sequence[tuple[str, str]]) -> Iterator[str]:
    """Yield the lines of one file's diff. `documents` has the old and the new text of each document in the file."""
    matcher = _ObjectMatcher(pair for texts in documents for pair in _pair_objects(*texts))
    for number, hunk in enumerate(matcher.get_grouped_opcodes()):
        if not number:
            yield from (f"--- {name}\tbefore", f"+++ {name}\tafter")
        (_, old, _, new, _), (_, _, old_end, _, new_end) = hunk[0], hunk[-1]
        yield f"@@ -{_hunk_range(old, old_end)} +{_hunk_range(new, new_end)} @@"
        for tag, old, old_end, new, new_end in hunk:
            yield from _prefixed_lines(" " if tag == "equal" else "-", matcher.before[old:old_end])
            if tag != "equal":
                yield from _prefixed_lines("+", matcher.after[new:new_end])


def colorize(line: str) -> str:
    """Add terminal colors to a line of a diff."""
    return click.style(line, fg=_COLORS.get(line[0]), bold=line.startswith(("---", "+++")) or None)


def _hunk_range(start: int, end: int) -> str:
    """Return the 1-based first line and the line count. An empty range starts at the preceding line."""
    return f"{start + (end > start)},{end - start}"


def _prefixed_lines(prefix: str, lines: Sequence[str]) -> Iterator[str]:
    for line in lines:
        yield prefix + line.removesuffix("\n")
        if not line.endswith("\n"):
            yield "\\ No newline at end of file"


def _pair_objects(old: str, new: str) -> Iterable[tuple[str, str]]:
    """Split both texts of a List before each item. Any other document stays whole."""
    olds, news = _split_list(old), _split_list(new)
    return zip(olds, news, strict=True) if len(olds) == len(news) else [(old, new)]


def _split_list(text: str) -> list[str]:
    first = _FIRST_ITEM.search(text)
    return re.split(rf"(?m)^(?= {{0,{len(first[1])}}}[^\s#])", text) if first else [text]


class _ObjectMatcher(SequenceMatcher[str]):
    """A matcher that compares a file object by object.

    Comparing the whole file at once would take difflib time that is cubic in the number of objects.
    """

    def __init__(self, objects: Iterable[tuple[str, str]]) -> None:
        super().__init__()
        self.before: list[str] = []
        self.after: list[str] = []
        self._opcodes: list[Opcode] = []
        for texts in objects:
            old, new = map(_LINE.findall, texts)
            for opcode in SequenceMatcher(None, old, new).get_opcodes():
                self._add(*opcode)
            self.before += old
            self.after += new

    def _add(self, tag: Tag, old: int, old_end: int, new: int, new_end: int) -> None:
        """Add an opcode of the next object. Unchanged lines on both sides of a boundary are merged."""
        old, old_end = (len(self.before) + line for line in (old, old_end))
        new, new_end = (len(self.after) + line for line in (new, new_end))
        if self._opcodes and self._opcodes[-1][0] == tag == "equal":
            _, old, _, new, _ = self._opcodes.pop()
        self._opcodes.append((tag, old, old_end, new, new_end))

    def get_opcodes(self) -> list[Opcode]:
        return self._opcodes
