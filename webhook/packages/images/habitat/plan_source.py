"""Extract declarations from a plan.sh without running it.

Builder's metadata includes the plan of a package, but not the metadata files that the build generates from it.
"""

import re
import shlex
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

_HEADING = "## Plan Source"
_ENTRY = re.compile(r"\[([^\]]+)\]=(.*)", re.DOTALL)
_SOURCES_ANOTHER_FILE = re.compile(r"^[ \t]*(?:source|\.)[ \t]+\S", re.MULTILINE)
_MAX_DECLARATION_LENGTH = 20_000
"""Declarations are truncated to this length, because the lexer is slow."""


@dataclass(frozen=True, slots=True)
class PlanSource:
    """The source code of a plan.sh."""

    source: str

    @classmethod
    def from_manifest(cls, manifest: str) -> PlanSource:
        """Return the plan in a package's MANIFEST."""
        return cls(manifest.partition(_HEADING)[2])

    @property
    def is_complete(self) -> bool:
        """Whether the source has all declarations. It may not if it sources another file or uses a scaffolding.

        For example, the Ruby scaffolding adds a bind (habitat-sh/core-plans, scaffolding-ruby/CHANGELOG.md, 0.8.0).
        """
        return bool(self.source) and not _SOURCES_ANOTHER_FILE.search(self.source) and not self.has("pkg_scaffolding")

    def has(self, name: str) -> bool:
        """Return whether the plan sets a variable to a non-empty value."""
        return bool(re.search(rf"""^[ \t]*{name}=(?!["']{{2}}|[ \t]*$)""", self.source, re.MULTILINE))

    def word(self, name: str) -> str | None:
        """Return the value of `name=value`, or None if it is missing or not a literal."""
        value = None
        for match in re.finditer(rf"^[ \t]*{name}=(?!\()(.*)$", self.source, re.MULTILINE):
            try:
                value = _require_literal(next(iter(shlex.split(match[1][:_MAX_DECLARATION_LENGTH], comments=True)), ""))
            except ValueError:
                value = None
        return value

    def words(self, name: str) -> tuple[str, ...] | None:
        """Return the items of `name=(…)`, or None if they are not literals or may be declared in another file."""
        values: list[str] | None = [] if self.is_complete else None
        for match in re.finditer(rf"^([^#\n]*?)\b{name}(\+?=\(|\[[^]\n]{{1,100}}\]=)", self.source, re.MULTILINE):
            if match[1].strip() or not match[2].endswith("("):  # Part of a command, or an assignment to one entry.
                return None
            try:
                words = list(_array_words(self.source[match.end() :][:_MAX_DECLARATION_LENGTH]))
            except ValueError:
                return None
            values = [*(values or ()), *words] if match[2].startswith("+") else words
        return None if values is None else tuple(values)

    def entries(self, name: str) -> Mapping[str, str] | None:
        """Return the entries of `name=([key]=value …)`, or None in the same cases as `words`."""
        words = self.words(name)
        matches = [_ENTRY.fullmatch(word) for word in words or ()]
        return None if words is None else {match[1]: match[2] for match in matches if match}


def _array_words(text: str) -> Iterator[str]:
    """Yield the words up to the closing parenthesis. Raises ValueError."""
    lexer = shlex.shlex(text, posix=True, punctuation_chars="()")
    lexer.whitespace_split = True
    for word in lexer:
        if word.startswith(")"):
            return
        yield _require_literal(word)
    raise ValueError("there is no closing parenthesis")


def _require_literal(word: str) -> str:
    """Return a word. Raises ValueError if it contains variables or commands, which only a shell can evaluate."""
    if set("$`(") & set(word):
        raise ValueError(word)
    return word
