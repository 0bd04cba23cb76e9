"""Describe a kind of name or value once, for parsing, for messages, and for its JSON schema."""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.text import quote_value


@dataclass(frozen=True, slots=True)
class ValueKind[T]:
    """One kind of value, such as a port number or a package identifier."""

    name: str
    parse: Callable[[str], T]
    """Converts the annotation's text to a value. It raises ValueError with a message that says what is wrong."""

    allowed: str
    """A description of the valid values. It is the second half of an error message."""

    schema: Mapping[str, Any]
    """The JSON Schema (2020-12) of the annotation's text."""

    item: ValueKind[str] | None = None
    """The kind of each entry, if the value is a list."""

    def describe_problem(self, text: str) -> str:
        """Return what is wrong with a text, or "" if it is valid."""
        try:
            self.parse(text)
        except ValueError as error:
            return str(error)
        return ""


def pattern_kind(
    pattern: str,
    name: str,
    allowed: str,
    *,
    max_length: int,
    reserved: frozenset[str] = frozenset(),
    flags: int = re.ASCII,
) -> ValueKind[str]:
    """Return a kind for text that matches a regular expression and is not a `reserved` word.

    Text longer than `max_length` is rejected before it is matched, because matching could be slow. 0 means no limit.
    """
    compiled = re.compile(pattern, flags)

    def parse(text: str) -> str:
        if 0 < max_length < len(text) or not compiled.fullmatch(text) or text in reserved:
            raise ValueError(f"{quote_value(text)} is not {name}")
        return text

    schema: dict[str, Any] = {"type": "string", "pattern": f"^(?:{pattern})$"}
    if max_length:
        schema["maxLength"] = max_length
    if reserved:
        schema["not"] = {"enum": sorted(reserved)}
    return ValueKind(name, parse, allowed, schema)
