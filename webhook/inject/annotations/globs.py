"""Patterns in which `*` stands for any characters, including none. No other character is special.

A match takes one pass over the text, whatever the pattern. Regular expressions can take exponential time.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Self

EXCLUDE_PREFIX = "!"
"""The first character of a pattern that excludes what it matches."""


@dataclass(frozen=True, slots=True)
class Glob:
    """One pattern, split at its stars. A single piece must equal the text."""

    pieces: tuple[str, ...]

    @classmethod
    def parse(cls, text: str) -> Self:
        return cls(tuple(text.split("*")))

    @property
    def literal(self) -> str | None:
        """The only string that the pattern matches, or None if the pattern has a star."""
        return self.pieces[0] if len(self.pieces) == 1 else None

    def matches(self, text: str) -> bool:
        if len(self.pieces) == 1:
            return text == self.pieces[0]
        first, *between, last = self.pieces
        end = len(text) - len(last)
        position = len(first)
        if end < position or not text.startswith(first) or not text.endswith(last):
            return False
        for piece in between:
            position = text.find(piece, position, end)
            if position < 0:
                return False
            position += len(piece)
        return True

    def __str__(self) -> str:
        return "*".join(self.pieces)


@dataclass(frozen=True, slots=True)
class Globs:
    """A list of patterns that include or exclude. If there are only exclusions, everything else matches."""

    included: tuple[Glob, ...] = ()
    excluded: tuple[Glob, ...] = ()

    @classmethod
    def parse(cls, texts: Iterable[str]) -> Self:
        texts = tuple(texts)
        included = tuple(Glob.parse(text) for text in texts if not text.startswith(EXCLUDE_PREFIX))
        return cls(
            included,
            tuple(Glob.parse(text[len(EXCLUDE_PREFIX) :]) for text in texts if text.startswith(EXCLUDE_PREFIX)),
        )

    def matches(self, text: str) -> bool:
        for glob in self.excluded:
            if glob.matches(text):
                return False
        for glob in self.included:
            if glob.matches(text):
                return True
        return not self.included

    def __str__(self) -> str:
        return ", ".join([*map(str, self.included), *(f"{EXCLUDE_PREFIX}{glob}" for glob in self.excluded)])
