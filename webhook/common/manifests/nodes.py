"""Parse YAML into documents and trees of nodes that know their position in the text.

Uses the event stream of PyYAML, not its loader: events have exact positions, plain scalars are resolved as Kubernetes
does (`scalars.py`), and tags never construct objects. Aliases are expanded when a value is read.
"""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

import yaml

from webhook.common.manifests.events import PARSER, mask_colons
from webhook.common.manifests.repairs import find_repair
from webhook.common.manifests.scalars import Scalar, json_number, key_text, resolve_plain
from webhook.common.manifests.syntax_hints import find_unprintable, yaml_hint
from webhook.common.runtime.errors import UnreadableInputError

MAX_DEPTH = 200
"""The maximum nesting depth. The deepest real objects, schemas of CustomResourceDefinitions, have about 60 levels."""

MAX_ALIAS_EXPANSION = 1_000_000
"""How many characters aliases may add to an input. Manifests need fewer, and expanding this many is still fast."""

_NODE_SIZE = 10
"""The number of characters that each node counts as, in addition to its text."""

_MAX_QUOTED_KEY_LENGTH = 60

_TOO_DEEP, _TOO_DEEP_ADVICE = f"nested more than {MAX_DEPTH} levels deep", "check whether the file is a manifest"
_CORE_TAG_PREFIX = "tag:yaml.org,2002:"
_BLOCK_STYLES = ("|", ">")
_IGNORED_TAGS = frozenset({None, "!", _CORE_TAG_PREFIX + "map", _CORE_TAG_PREFIX + "seq"})


@dataclass(slots=True, eq=False)
class Node:
    """A YAML node. `start` and `end` are offsets into the stream, and `line` and `column` count from 0.

    A block collection ends where the next token begins, after any comments.
    """

    kind: Literal["scalar", "sequence", "mapping", "alias"]
    start: int
    end: int
    line: int
    column: int
    block: bool = False
    has_properties: bool = False
    """Whether the node starts with an anchor or a tag."""

    anchor: str = ""
    value: Scalar = None
    items: Sequence[Node] = ()
    pairs: Sequence[tuple[Node, Node]] = ()
    target: Node | None = None
    """The node that an alias refers to."""

    merge: bool = False
    """Whether the node is the merge key `<<`."""

    size: int = _NODE_SIZE
    """The number of characters in the value after aliases are expanded, plus _NODE_SIZE for each node."""

    has_alias: bool = False
    """Whether the node is or contains an alias."""


@dataclass(slots=True)
class YamlDocument:
    """One document of a YAML stream: its exact text with the comments around it, and its tree of nodes."""

    text: str
    root: Node | None
    """The root node, or None if there are only comments."""

    offset: int = 0
    """The position of the text in the stream."""

    line: int = 0
    """The line of the first token, counted from 0."""

    explicit: bool = False
    """Whether the document begins with `---`."""

    directives: bool = False
    """Whether the document begins with a directive, such as %YAML."""

    closed: bool = False
    """Whether the document ends with `...`."""


class AliasBudget:
    """The number of characters that aliases may still add to an input of the given length."""

    def __init__(self, length: int) -> None:
        self.left = MAX_ALIAS_EXPANSION + length


def read_stream(
    text: str, source: str, *, first_line: int = 0, max_nodes: int | None = None, budget: AliasBudget | None = None
) -> list[YamlDocument]:
    """Split YAML into documents whose texts add up to the whole text. Raises UnreadableInputError.

    `first_line` is where the text begins in its file. `max_nodes` limits the number of nodes in all documents
    together, which bounds the memory. All texts of one input share a `budget`.
    """
    try:
        parts = list(_Composer(text, source, first_line, max_nodes, budget or AliasBudget(len(text))).parts())
    except (yaml.YAMLError, UnicodeEncodeError) as error:
        raise _syntax_error(error, text, source, first_line) from error
    if not parts:
        return [YamlDocument(text, None)] if text else []
    for part, successor in zip(parts, [*parts[1:], None], strict=True):
        part.text = text[part.offset : successor.offset if successor else None]
    return parts


def _syntax_error(error: Exception, text: str, source: str, first_line: int) -> UnreadableInputError:
    """Return the error with its line, which libyaml does not report for unprintable characters."""
    if unprintable := find_unprintable(text):
        line, column, problem = unprintable
        advice = "if the file is UTF-16, save it as UTF-8" if "\0" in text[:2] else "escape it in double quotes"
        return UnreadableInputError(source, problem, line=first_line + line, column=column, advice=advice)
    mark = getattr(error, "problem_mark", None) or getattr(error, "context_mark", None)
    problem = getattr(error, "problem", None) or getattr(error, "context", None) or "not YAML"
    line, column = (mark.line, mark.column) if mark else (0, 0)
    if problem == "exceeded maximum nesting depth":  # libyaml scans ahead, so its higher limit can be reached first.
        return UnreadableInputError(source, _TOO_DEEP, line=first_line + line, column=column, advice=_TOO_DEEP_ADVICE)
    advice = yaml_hint(text, line)
    if not advice and (repair := find_repair(text, line)):
        line, column, _, problem, advice = repair
    return UnreadableInputError(source, problem, line=first_line + line, column=column, advice=advice)


class _Composer:
    """Builds the trees of the documents from the events of a stream.

    The limits apply to the whole stream, so the cost is linear in its length.
    """

    def __init__(self, text: str, source: str, first_line: int, max_nodes: int | None, budget: AliasBudget) -> None:
        # kubectl adds a missing last line break, too (kubernetes/apimachinery, pkg/util/yaml/decoder.go, LineReader)
        self._text, self._colon_mask = mask_colons(text if text.endswith("\n") else text + "\n")
        self._next_event: Callable[[], Any] = PARSER(self._text).get_event
        self._source = source
        self._first_line = first_line
        self._nodes_left = max_nodes
        self._budget, self._expansion_left = budget, budget.left
        self._anchors: dict[str, Node] = {}
        self._open_anchors: set[str] = set()

    def parts(self) -> Iterator[YamlDocument]:
        """Yield the documents without their texts."""
        is_first = True
        while (event := self._next_event()) is not None:
            if type(event) is not yaml.DocumentStartEvent:
                continue
            mark: Any = event.start_mark
            offset = 0 if is_first else mark.index  # The first document includes the comments above it.
            part = YamlDocument("", None, offset, self._first_line + mark.line, explicit=bool(event.explicit))
            part.directives = self._text.startswith("%", mark.index)
            self._anchors.clear()
            part.root = self._node(self._next_event(), 0)
            part.closed = self._next_event().explicit
            is_first = False
            yield part
        self._budget.left = self._expansion_left  # A refused text is never expanded, so it costs nothing.

    def _node(self, event: Any, depth: int) -> Node:
        if self._nodes_left is not None:
            self._nodes_left -= 1
            if self._nodes_left < 0:
                raise self._error(event, "the file has too many values", "split it")
        if depth > MAX_DEPTH:
            raise self._error(event, _TOO_DEEP, _TOO_DEEP_ADVICE)
        kind = type(event)
        if kind is yaml.AliasEvent:
            return self._alias(event)
        if event.anchor is None:
            return self._scalar(event) if kind is yaml.ScalarEvent else self._collection(event, depth)
        self._open_anchors.add(event.anchor)
        node = self._scalar(event) if kind is yaml.ScalarEvent else self._collection(event, depth)
        self._open_anchors.discard(event.anchor)
        self._anchors[event.anchor] = node
        node.anchor, node.has_properties = event.anchor, True
        return node

    def _alias(self, event: Any) -> Node:
        anchor = event.anchor
        if anchor in self._open_anchors:
            raise self._error(event, f"the anchor &{anchor} contains itself", "replace the alias")
        if anchor not in self._anchors:
            advice = f"quote it if it is a string, or add &{anchor} to the value"
            raise self._error(event, f"the alias *{anchor} has no anchor before it", advice)
        target = self._anchors[anchor]
        self._expansion_left -= target.size
        if self._expansion_left < 0:
            raise self._error(event, "the aliases expand to too much text", "use fewer aliases, or split the input")
        mark = event.start_mark
        node = Node("alias", mark.index, event.end_mark.index, self._first_line + mark.line, mark.column)
        node.target, node.size, node.has_alias = target, target.size, True
        return node

    def _scalar(self, event: Any) -> Node:
        text, tag, mark = event.value, event.tag, event.start_mark
        if self._colon_mask:
            text = text.replace(self._colon_mask, ":")
        merge = False
        if tag is None:
            value = text
            if event.implicit[0]:
                merge = text == "<<"
                value = text if merge else resolve_plain(text)
        else:
            merge = text == "<<" and tag == _CORE_TAG_PREFIX + "merge"
            value = text if merge or tag == "!" else self._resolve_tagged(event, text)
        if type(value) is float and not math.isfinite(value):
            raise self._error(event, f"JSON has no number {text}", "quote it if it is a string")
        return Node(
            "scalar",
            mark.index,
            event.end_mark.index,
            self._first_line + mark.line,
            mark.column,
            event.style in _BLOCK_STYLES,
            tag is not None,
            "",
            value,
            (),
            (),
            None,
            merge,
            _NODE_SIZE + len(text),
        )

    def _resolve_tagged(self, event: Any, text: str) -> Scalar:
        """Resolve a scalar with a core tag. Other tags are refused, also !!binary."""
        name = event.tag.removeprefix(_CORE_TAG_PREFIX)
        if name in ("str", "timestamp"):
            return text
        value = resolve_plain(text)
        if name == "float" and isinstance(value, int) and not isinstance(value, bool):
            return float(value)
        kinds = {"int": int, "float": float, "bool": bool, "null": type(None)}
        if name in kinds:
            if type(value) is kinds[name]:
                return value
            raise self._error(event, f"the value does not match its tag !!{name}", "remove the tag")
        raise self._unknown_tag(event)

    def _unknown_tag(self, event: Any) -> UnreadableInputError:
        tag = event.tag
        short_tag = "!!" + tag.removeprefix(_CORE_TAG_PREFIX) if tag.startswith(_CORE_TAG_PREFIX) else tag
        advice = "remove the tag" if short_tag.startswith("!!") else "quote it if it is a string, or remove the tag"
        if short_tag == "!!binary":
            advice = "write the base64 text without the tag"
        return self._error(event, f"Kubernetes does not support the tag {short_tag}", advice)

    def _collection(self, event: Any, depth: int) -> Node:
        if event.tag not in _IGNORED_TAGS:
            raise self._unknown_tag(event)
        is_list = type(event) is yaml.SequenceStartEvent
        end = yaml.SequenceEndEvent if is_list else yaml.MappingEndEvent
        children = []
        size, aliased = _NODE_SIZE, False
        next_event, node = self._next_event, self._node
        while type(successor := next_event()) is not end:
            child = node(successor, depth + 1)
            size += child.size
            aliased = aliased or child.has_alias
            children.append(child)
        mark: Any = event.start_mark
        last: Any = successor.end_mark
        return Node(
            "sequence" if is_list else "mapping",
            mark.index,
            last.index,
            self._first_line + mark.line,
            mark.column,
            not event.flow_style,
            event.tag is not None,
            items=children if is_list else (),
            pairs=() if is_list else list(zip(children[::2], children[1::2], strict=True)),
            size=size,
            has_alias=aliased,
        )

    def _error(self, event: Any, problem: str, advice: str) -> UnreadableInputError:
        mark = event.start_mark
        return UnreadableInputError(
            self._source, problem, line=self._first_line + mark.line, column=mark.column, advice=advice
        )


def value_of(
    node: Node,
    source: str,
    warnings: list[UnreadableInputError] | None = None,
    placeholders: Mapping[str, Any] | None = None,
) -> Any:
    """Return the value of a tree as the API server gets it. Raises UnreadableInputError for an invalid key.

    A duplicate key is added to `warnings`, and the last one is used, as in kubectl. Without `warnings`, it is an error.
    Strings that are keys of `placeholders` are replaced with their values.
    """
    if placeholders:
        return _Reader(source, warnings, lambda scalar: placeholders.get(str(scalar.value), _as_json(scalar))).value(
            node
        )
    return _Reader(source, warnings, _as_json).value(node)


def scalar_nodes(node: Node, source: str) -> Any:
    """Return the value of a tree, with the scalar nodes in place of their values."""
    return _Reader(source, [], lambda scalar: scalar).value(node)


def key_of(node: Node, source: str) -> str:
    """Return the JSON key of a key node. Raises UnreadableInputError for an invalid one."""
    plain = node.target or node
    if plain.kind != "scalar":
        advice = "use a string; if this is a template with {{ … }}, render it first"
        raise _error_at(source, node, f"a {plain.kind} cannot be a key", advice)
    try:
        return key_text(plain.value)
    except ValueError as error:
        raise _error_at(source, node, f"the key {error}", "quote it") from error


class _Reader:
    """Converts nodes to values, and reports or refuses duplicate keys. `scalar` converts a scalar node."""

    def __init__(self, source: str, warnings: list[UnreadableInputError] | None, scalar: Callable[[Node], Any]) -> None:
        self._source = source
        self._warnings = warnings
        self._scalar = scalar

    def value(self, node: Node) -> Any:
        node = node.target or node
        if node.kind == "scalar":
            return self._scalar(node)
        if node.kind == "sequence":
            return [self.value(item) for item in node.items]
        return self._mapping(node)

    def _mapping(self, node: Node) -> dict[str, Any]:
        value: dict[str, Any] = {}
        key_nodes: dict[str, Node] = {}
        has_merge = False
        for key_node, value_node in node.pairs:
            if key_node.merge:
                if has_merge:
                    self._report_duplicate(key_node, "duplicate <<", "write one << with a list of mappings")
                has_merge = True
                inherited = self._merge_values(value_node)
                for key in inherited.keys() & key_nodes.keys():
                    problem = f"<< overrides the key {quote_key(key)} above it"
                    self._report_duplicate(key_node, problem, "write << first, so that all parsers agree")
                value |= inherited
                continue
            key = key_of(key_node, self._source)
            if key in key_nodes:
                problem = f"duplicate key {quote_key(key)}, first on line {key_nodes[key].line + 1}"
                self._report_duplicate(key_node, problem, "remove one of them")
            key_nodes[key] = key_node
            value[key] = self.value(value_node)
        return value

    def _merge_values(self, node: Node) -> dict[str, Any]:
        """Return what `<<` adds. The first of several mappings wins (yaml.org/type/merge.html)."""
        target = node.target or node
        added: dict[str, Any] = {}
        for item in target.items if target.kind == "sequence" else [target]:
            resolved = item.target or item
            if resolved.kind != "mapping":
                raise _error_at(self._source, node, f"<< has a {resolved.kind}", "use a mapping, or a list of them")
            for key, value in self._mapping(resolved).items():
                added.setdefault(key, value)
        return added

    def _report_duplicate(self, node: Node, problem: str, advice: str) -> None:
        if self._warnings is None:
            raise _error_at(self._source, node, problem, advice)
        self._warnings.append(_error_at(self._source, node, f"{problem}: the last one is used", advice))


def quote_key(key: str) -> str:
    """Return a key for a message: quoted, and at most 60 characters."""
    return repr(key if len(key) <= _MAX_QUOTED_KEY_LENGTH else key[: _MAX_QUOTED_KEY_LENGTH - 1] + "…")


def _as_json(node: Node) -> Scalar:
    return json_number(node.value) if isinstance(node.value, float) else node.value


def _error_at(source: str, node: Node, problem: str, advice: str) -> UnreadableInputError:
    return UnreadableInputError(source, problem, line=node.line, column=node.column, advice=advice)
