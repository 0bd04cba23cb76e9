"""Building blocks that read the nodes of a YAML file strictly, and describe themselves as JSON Schema.

A shape does not raise an exception for invalid input. It reports a problem and returns None, so that all problems are
shown at once. Use the returned value only if no problem was reported.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from webhook.common.findings.pod_warnings import PolicyWarning
from webhook.common.manifests.nodes import Node
from webhook.common.names.kinds import pattern_kind
from webhook.common.text import closest_match, quote_value

MAX_FILE_PROBLEMS = 50
"""The maximum number of problems that are shown for one file. Further problems are only counted."""

_MAX_LISTED_NAMES = 12


@dataclass(frozen=True, slots=True)
class FileProblem:
    """A message about a position in a file. Lines and columns start at 1."""

    line: int
    column: int
    text: str
    is_reminder: bool = False
    """Whether this warning is about a setting outside of the file, so that no edit of the file can resolve it."""

    def __str__(self) -> str:
        return f"{self.line}:{self.column}: {self.text}"


@dataclass(slots=True)
class FileProblemCollector:
    """Collects the problems and warnings of a file.

    `pattern_text` is the content of the file. `left_out` counts the problems beyond MAX_FILE_PROBLEMS.
    """

    text: str
    problems: list[FileProblem] = field(default_factory=list)
    warnings: list[FileProblem] = field(default_factory=list)
    left_out: int = 0

    def add_problem(self, node: Node, what: str, advice: str) -> None:
        if len(self.problems) < MAX_FILE_PROBLEMS:
            self.problems.append(problem_at(node, f"{what}; {advice}"))
        else:
            self.left_out += 1

    def warn(self, node: Node, kind: PolicyWarning, **values: object) -> None:
        """Report an entry that has no effect or an unexpected one.

        This is not an error, because a policy that loaded before an upgrade must still load after it.
        """
        if len(self.warnings) < MAX_FILE_PROBLEMS:
            self.warnings.append(problem_at(node, kind.meaning.format(**values)))


def problem_at(node: Node, text: str) -> FileProblem:
    """Return a problem at the position of a node."""
    return FileProblem(node.line + 1, node.column + 1, text)


class Shape(Protocol):
    """The expected form of a node."""

    @property
    def title(self) -> str:
        """The description for messages, such as "a string"."""

    @property
    def schema(self) -> Mapping[str, Any]:
        """The JSON Schema, draft 2020-12."""

    def read(self, node: Node, collector: FileProblemCollector) -> Any:
        """Return the value of a node, or None if a problem was reported."""


def _describe(node: Node) -> str:
    """Return what a node is, for a message."""
    if node.kind != "scalar":
        return {"sequence": "a list", "mapping": "a map", "alias": "an alias"}[node.kind]
    value = node.value
    if value is None:
        return "no value"
    if isinstance(value, bool):
        return f"the boolean {str(value).lower()}"
    return f"the string {quote_value(value)}" if isinstance(value, str) else f"the number {value}"


def check_plain(node: Node, collector: FileProblemCollector) -> bool:
    """Return whether a node has no alias, anchor or tag, and report a problem otherwise."""
    if node.kind == "alias" or node.has_properties:
        advice = "write the value out, in quotes if it begins with ! & or *"
        collector.add_problem(node, "anchors, aliases and tags are not allowed here", advice)
        return False
    return True


def check_decimal(node: Node, collector: FileProblemCollector, advice: str) -> None:
    """Warn about a whole number that is not written in decimal, such as 010, which YAML reads as 8."""
    written = collector.text[node.start : node.end]
    if written != str(node.value):
        collector.warn(
            node, PolicyWarning.NUMBER_NOT_DECIMAL, text=quote_value(written), number=node.value, advice=advice
        )


@dataclass(frozen=True, slots=True)
class Text:
    """A string. `check` raises ValueError if it is invalid, and `allowed` says what to write instead."""

    title: str
    allowed: str
    check: Callable[[str], object]
    schema: Mapping[str, Any]

    def read(self, node: Node, collector: FileProblemCollector) -> str | None:
        if not check_plain(node, collector):
            return None
        value = node.value
        if node.kind != "scalar" or not isinstance(value, str):
            quote = "quote it" if node.kind == "scalar" and value is not None else "write one"
            collector.add_problem(node, f"expected {self.title}, got {_describe(node)}", f"{quote} ({self.allowed})")
            return None
        try:
            self.check(value)
        except ValueError as error:
            collector.add_problem(node, str(error), self.allowed)
            return None
        return value


def pattern_text(title: str, pattern: str, allowed: str, *, max_length: int = 0) -> Text:
    """Return the shape of a string that matches a regular expression."""
    kind = pattern_kind(pattern, title, allowed, max_length=max_length, flags=re.UNICODE)
    return Text(title, allowed, kind.parse, kind.schema)


@dataclass(frozen=True, slots=True)
class OneOf:
    """One of a fixed set of words, which may include the boolean `true`."""

    words: tuple[str | bool, ...]

    @property
    def title(self) -> str:
        return " or ".join(map(_format_word, self.words))

    @property
    def schema(self) -> Mapping[str, Any]:
        return {"enum": list(self.words)}

    def read(self, node: Node, collector: FileProblemCollector) -> str | bool | None:
        if not check_plain(node, collector):
            return None
        for word in self.words:
            if node.kind == "scalar" and type(node.value) is type(word) and node.value == word:
                return word
        suggestion = closest_match(str(node.value), [w for w in self.words if isinstance(w, str)])
        hint = f"did you mean {suggestion}? " if suggestion else ""
        collector.add_problem(
            node, f"{_describe(node)} is not valid here", f"{hint}allowed: {', '.join(map(_format_word, self.words))}"
        )
        return None


def _format_word(word: str | bool) -> str:  # noqa: FBT001 - a value from the file, not a switch
    return str(word).lower() if isinstance(word, bool) else word


@dataclass(frozen=True, slots=True)
class Number:
    """A whole number that is not negative."""

    title: str = "a whole number"
    schema: Mapping[str, Any] = field(default_factory=lambda: {"type": "integer", "minimum": 0})

    def read(self, node: Node, collector: FileProblemCollector) -> int | None:
        if not check_plain(node, collector):
            return None
        if type(node.value) is int and node.kind == "scalar" and node.value >= 0:
            check_decimal(node, collector, "write it in decimal, without leading zeros")
            return node.value
        collector.add_problem(node, f"expected a whole number, got {_describe(node)}", "write digits, without quotes")
        return None


@dataclass(frozen=True, slots=True)
class ListOf:
    """A list whose items all have one shape."""

    item: Shape
    max_items: int = 1000
    may_be_empty: bool = False

    @property
    def title(self) -> str:
        return f"list of {self.item.title.removeprefix('a ').removeprefix('an ')}"

    @property
    def schema(self) -> Mapping[str, Any]:
        min_items = {} if self.may_be_empty else {"minItems": 1}
        return {"type": "array", "items": self.item.schema, "maxItems": self.max_items} | min_items

    def read(self, node: Node, collector: FileProblemCollector) -> tuple[Any, ...] | None:
        if not check_plain(node, collector):
            return None
        if node.kind != "sequence":
            collector.add_problem(
                node, f"expected a list, got {_describe(node)}", "write - before each entry, or [a, b]"
            )
            return None
        if not node.items and not self.may_be_empty:
            collector.add_problem(node, "the list is empty", "add an entry, or remove the key")
        if len(node.items) > self.max_items:
            collector.add_problem(node, f"the list has {len(node.items)} entries", f"allowed: at most {self.max_items}")
            return None
        return tuple(self.item.read(item, collector) for item in node.items)


@dataclass(frozen=True, slots=True)
class Key:
    """One key of an object."""

    shape: Shape
    doc: str
    example: str = ""
    required: bool = False


@dataclass(frozen=True, slots=True)
class ObjectNodes:
    """The node of an object and the nodes of its values, so that messages can point at them."""

    node: Node
    values: Mapping[str, Node]

    def node_of(self, key: str) -> Node:
        """Return the node of a key's value, or the object's own node if the key is missing."""
        return self.values.get(key, self.node)


@dataclass(frozen=True, slots=True)
class Object:
    """A map with fixed keys. `build` creates the result from their values."""

    name: str
    keys: Mapping[str, Key]
    build: Callable[[Mapping[str, Any], ObjectNodes, FileProblemCollector], Any]

    @property
    def title(self) -> str:
        return f"a {self.name}"

    @property
    def schema(self) -> Mapping[str, Any]:
        properties = {name: {**key.shape.schema, "description": key.doc} for name, key in self.keys.items()}
        required = [name for name, key in self.keys.items() if key.required]
        schema: dict[str, Any] = {"type": "object", "additionalProperties": False, "properties": properties}
        return schema | ({"required": required} if required else {})

    def read(self, node: Node, collector: FileProblemCollector) -> Any:
        pairs = read_entries(node, collector, self.title)
        if pairs is None:
            return None
        for name, (key_node, _) in pairs.items():
            if name not in self.keys:
                collector.add_problem(
                    key_node, f"{self.title} has no key {quote_value(name)}", advice_for_unknown(name, tuple(self.keys))
                )
        values = {name: key.shape.read(pairs[name][1], collector) for name, key in self.keys.items() if name in pairs}
        for name, key in self.keys.items():
            if key.required and name not in pairs:
                collector.add_problem(
                    node, f"{self.title} needs the key {name}", f"write {name}: {key.example}".rstrip(": ")
                )
        return self.build(values, ObjectNodes(node, {name: value for name, (_, value) in pairs.items()}), collector)


@dataclass(frozen=True, slots=True)
class Map:
    """A map whose keys the user chooses.

    `entry` returns the shape of the value for a key. For an invalid key, it raises ValueError with two arguments: what
    is wrong, and advice.
    """

    title: str
    entry: Callable[[str], Shape]
    schema: Mapping[str, Any]
    may_be_empty: bool = False

    def read(self, node: Node, collector: FileProblemCollector) -> dict[str, Any] | None:
        pairs = read_entries(node, collector, self.title)
        if pairs is None:
            return None
        if not pairs and not self.may_be_empty:
            collector.add_problem(node, "the map is empty", "add an entry, or remove the key")
        values: dict[str, Any] = {}
        for name, (key, value) in pairs.items():
            try:
                shape = self.entry(name)
            except ValueError as error:
                what, advice = error.args
                collector.add_problem(key, what, advice)
            else:
                values[name] = shape.read(value, collector)
        return values


def read_entries(node: Node, collector: FileProblemCollector, title: str) -> dict[str, tuple[Node, Node]] | None:
    """Return the nodes of each key and its value. Report a node that is not a map, and invalid or repeated keys."""
    if not check_plain(node, collector):
        return None
    if node.kind != "mapping":
        collector.add_problem(node, f"expected {title}, got {_describe(node)}", "write key: value")
        return None
    pairs: dict[str, tuple[Node, Node]] = {}
    for key, value in node.pairs:
        if not check_plain(key, collector):
            continue
        if key.merge:
            collector.add_problem(key, "<< is not allowed here", "write the keys out")
        elif key.kind != "scalar" or not isinstance(key.value, str):
            collector.add_problem(key, f"expected a string as the key, got {_describe(key)}", "quote it")
        elif key.value in pairs:
            first = pairs[key.value][0]
            collector.add_problem(
                key,
                f"the key {quote_value(key.value)} is already set on line {first.line + 1}",
                "remove one of the two",
            )
        else:
            pairs[key.value] = (key, value)
    return pairs


def advice_for_unknown(name: str, known: Sequence[str]) -> str:
    """Return advice about an unknown name."""
    if suggestion := closest_match(name, known):
        return f"did you mean {suggestion}?"
    more = f" and {len(known) - _MAX_LISTED_NAMES} more" if len(known) > _MAX_LISTED_NAMES else ""
    return f"allowed: {', '.join(known[:_MAX_LISTED_NAMES])}{more}"
