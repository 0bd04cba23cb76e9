"""Edit the text of a YAML document so that it has a new value, and keep its comments and quoting.

Only the values that have changed are rewritten, in the style of their surroundings: block style or flow style. The
result is parsed and compared with the new value. If they differ, because of a layout that this module does not support,
the caller writes the document from scratch. It then loses its comments, but is always correct.

Most of an injected workload consists of new lines, which `write.py` is known to format correctly. To save time, the
comparison therefore parses a sketch of the result, in which a placeholder stands for each large new value.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from marshal import dumps, loads
from typing import Any

from webhook.common.manifests.compare import align, json_equal
from webhook.common.manifests.nodes import Node, YamlDocument, key_of, value_of
from webhook.common.manifests.verify import parses_to
from webhook.common.manifests.write import block_lines, entry_lines, flow_entry, flow_text, item_lines
from webhook.common.runtime.errors import UnreadableInputError

_BLANK_LINES = re.compile(r"(?:[ \t]*(?:#[^\n]*)?\r?\n)*+")
"""Blank lines and comments."""

_PROPERTIES = re.compile(r"(?:[&!]\S*|#[^\n]*|\s)*+")
"""The anchor and the tag before a block, with comments and line breaks."""

_BLOCK_HEADER = re.compile(r"(?:[ \t]*(?:[&!]\S*|[|>][-+0-9]*))*+")
"""The part of a block that is on the line of its key: the anchor, the tag, and the `|` or `>` of a block scalar."""

_MAX_FLOW_WIDTH = 80
"""The maximum length of a value in flow style. A longer one is rewritten in block style."""

_REMOVED = object()

_PLACEHOLDER_PREFIX = "habitat.sh/new-value-"
_BLOCK_TEXT = re.compile(r"\|-?\r?\n")
_MARSHAL_VERSION = 2
"""The newest format of `marshal` that writes equal values as equal bytes, which a cache key needs."""

_MIN_PLACEHOLDER_LENGTH = 100
"""A placeholder saves time only for texts of at least this length."""

_COLON = re.compile(r"\s*:")


def serialize_document(part: YamlDocument, new: Any) -> str:
    """Write a document from scratch in block style, and keep only its leading comments."""
    head = part.text[: part.root.start - part.offset] if part.root else ""
    head = head[: head.rfind("\n") + 1] or ("---\n" if part.explicit else "")
    text = head + "\n".join(block_lines(new, 0)) + "\n" + ("...\n" if part.closed else "")
    if not parses_to(text, new, {}):
        raise AssertionError("the YAML writer produced a document that does not read back as its value")
    return text


def edit_text(part: YamlDocument, old: Any, new: Any) -> str | None:
    """Return the text of `part` with the value `new` instead of `old`, or None if its layout is not supported."""
    if json_equal(old, new):
        return part.text
    if part.root is None:
        return None
    text = part.text if part.text.endswith("\n") else part.text + "\n"
    editor = _Editor(text, part.offset, _detect_sequence_indent(part.root), "\r\n" if "\r\n" in text else "\n")
    try:
        if not editor.change(part.root, old, new):
            return None
        return editor.result() if parses_to(editor.result(sketch=True), new, editor.placeholders) else None
    except _UnsupportedLayoutError, UnreadableInputError:
        return None


class _UnsupportedLayoutError(Exception):
    """The editor does not support the layout of the text."""


@dataclass(slots=True)
class _Editor:
    """Collects the edits of one document.

    The positions of edits are offsets into `text`, and those of nodes are offsets into the whole stream.
    """

    text: str
    offset: int
    """The position of `text` in the stream."""

    sequence_indent: int
    newline: str
    anchors: dict[int, Any] = field(default_factory=dict)
    """The new value of each changed anchor by the id of its node, or _REMOVED for a removed anchor.

    Nodes are visited in the order of the text, so this is what an alias at the current position refers to.
    """

    edits: list[tuple[int, int, str, str]] = field(default_factory=list)
    """The start and end of each edit, and its replacements in the result and in the sketch."""

    placeholders: dict[str, Any] = field(default_factory=dict)
    """The values that the placeholders in the sketch stand for."""

    def result(self, *, sketch: bool = False) -> str:
        """Return the text with all edits applied, or its sketch."""
        pieces, position = [], 0
        for start, end, *replacements in sorted(self.edits, key=lambda edit: edit[:2]):
            if start < position:
                raise _UnsupportedLayoutError
            pieces += [self.text[position:start], replacements[sketch]]
            position = end
        return "".join(pieces) + self.text[position:]

    def change(self, node: Node, old: Any, new: Any, *, inline: bool = False) -> bool:
        """Edit the differences below a node. Return False, without an edit, if the node must be rewritten.

        `inline` says whether the node is inside a flow collection.
        """
        unchanged = json_equal(old, new)
        if unchanged and not (self.anchors and node.has_alias):
            return True
        if node.kind == "alias":
            return self._change_alias(node, old, new, unchanged=unchanged)
        edited = False
        if not unchanged and not inline and self._exceeds_flow_width(node, new):
            return False
        if node.kind == "mapping" and isinstance(new, dict):
            edited = self._change_mapping(node, old, new)
        elif node.kind == "sequence" and isinstance(new, list):
            edited = self._change_sequence(node, old, new)
        if edited and node.anchor:
            self.anchors[id(node)] = new
        return edited

    def _exceeds_flow_width(self, node: Node, new: Any) -> bool:
        """Return whether a single-line flow collection becomes too long with its new value."""
        if node.block or node.kind == "scalar" or "\n" in self.text[node.start - self.offset : node.end - self.offset]:
            return False
        return len(flow_text(new)) > _MAX_FLOW_WIDTH

    def _change_alias(self, node: Node, old: Any, new: Any, *, unchanged: bool) -> bool:
        """Keep an alias if its value is still right. If its anchor has changed, define the anchor here."""
        if json_equal(new, self.anchors.get(id(node.target), old)):
            return True
        if not unchanged or node.target is None:
            return False
        self.anchors[id(node.target)] = new
        self._replace_in_stream(node.start, node.end, f"&{node.target.anchor} {flow_text(old)}")
        return True

    def _change_mapping(self, node: Node, old: dict[str, Any], new: dict[str, Any]) -> bool:
        names = [None if key.merge else key_of(key, "") for key, _ in node.pairs]
        last_index = {name: index for index, name in enumerate(names)}  # The last duplicate key wins.
        is_kept = [name is None or name in new for name in names]
        if not any(is_kept) or any(name not in new for name in old if name not in last_index):
            return False  # No entry would remain, or a key that is merged in by << must be removed.
        if node.block and not is_kept[0] and self._text_before(node.pairs[0][0]).strip(" "):
            return False  # The first key shares its line with the dash of an item.
        for index, (name, (key, value)) in enumerate(zip(names, node.pairs, strict=True)):
            if name is None or (is_kept[index] and last_index[name] != index):
                self._preserve_value(value)
            elif not is_kept[index]:
                self._remove_anchors(value)
                if node.block:
                    self._replace(self._line_start(key.start - self.offset), self._next_line_start(value), "")
            elif new[name] is old[name] and not self.anchors:
                continue  # Most values are unchanged.
            elif not self.change(value, old[name], new[name], inline=not node.block):
                self._remove_anchors(value)
                self._write_value(node, key, value, new[name])
        added = {
            name: value
            for name, value in new.items()
            if name not in last_index and (name not in old or not json_equal(old[name], value))
        }
        if node.block:
            column = len(self._text_before(node.pairs[0][0]).removesuffix("? "))
            after = self._next_line_start(node.pairs[-1][1])
            for name, value in added.items():
                self._replace(after, after, *self._format_new(name, value, column))
            return True
        spans = [(key.start, max(key.end, value.end)) for key, value in node.pairs]
        self._change_flow_entries(
            spans, is_kept, {len(spans): [flow_entry(name, value) for name, value in added.items()]}
        )
        return True

    def _change_sequence(self, node: Node, old: list[Any], new: list[Any]) -> bool:
        matches = align(old, new)
        is_kept = [match is not None for match in matches]
        if not any(is_kept):
            return False
        added: dict[int, list[Any]] = {}
        position = 0
        for index, (item, match) in enumerate(zip(node.items, matches, strict=True)):
            if match is None:
                self._remove_anchors(item)
                if node.block:
                    dash = self._dash_position(node, index)
                    self._replace(self._line_start(dash), self._next_line_start(item), "")
                    if self.text[self._line_start(dash) : dash].strip(" "):
                        raise _UnsupportedLayoutError  # It shares its line with the dash of an outer list.
                continue
            if match > position:
                added[index] = new[position:match]
                self._insert_items(node, index, added[index])
            position = match + 1
            if not self.change(item, old[index], new[match], inline=not node.block):
                self._remove_anchors(item)
                self._write_item(node, index, new[match])
        if position < len(new):
            added[len(old)] = new[position:]
            self._insert_items(node, len(old), added[len(old)])
        if not node.block:
            texts = {index: list(map(flow_text, items)) for index, items in added.items()}
            self._change_flow_entries([(item.start, item.end) for item in node.items], is_kept, texts)
        return True

    def _preserve_value(self, node: Node) -> None:
        """Keep the value of a << or of an overridden duplicate key, even if it refers to a changed anchor."""
        if self.anchors and node.has_alias:
            value = value_of(node, "", [])
            self.change(node, value, value)

    def _remove_anchors(self, node: Node) -> None:
        """Record that the anchors of a node and below it are removed."""
        stack = [node]
        while stack:
            current = stack.pop()
            if current.anchor:
                self.anchors[id(current)] = _REMOVED
            stack += current.items
            stack += (child for pair in current.pairs for child in pair)

    def _write_value(self, node: Node, key: Node, value_node: Node, value: Any) -> None:
        """Replace the value of a key, and keep a comment on its line."""
        if not node.block:
            if value_node.start < value_node.end:
                self._replace_in_stream(value_node.start, value_node.end, flow_text(value))
            else:  # The key has no colon, or nothing follows the colon.
                self._replace_in_stream(key.end, value_node.end, f": {flow_text(value)}")
            return
        colon = _COLON.match(self.text, key.end - self.offset)
        if colon is None:
            raise _UnsupportedLayoutError
        first, *rest = entry_lines("k", value, node.pairs[0][0].column, self.sequence_indent)
        head = first.lstrip(" ").removeprefix("k:")
        start, end = value_node.start - self.offset, value_node.end - self.offset
        if value_node.block:
            cut = colon.end()
            if value_node.has_properties or value_node.kind == "scalar":
                match = _BLOCK_HEADER.match(self.text, start)
                cut = match.end() if match else cut
            after = self._next_line_start(value_node)
            if value_node.kind == "scalar":
                line = self._line_end(cut) + 1
                after = line + len(self.text[line:after].rstrip())  # Keep blank lines below a block scalar.
                after = self._line_end(after) + 1 if after > line else line
            else:
                line = self._line_start(self._content_start(value_node))
            self._replace(colon.end(), cut, head)
            self._replace(line, after, self._join_lines(rest))
        elif "\n" in self.text[colon.end() : start]:
            self._replace(start, end, flow_text(value))
        else:
            self._replace(colon.end(), end, head)
            self._insert(self._line_end(end) + 1, rest)

    def _write_item(self, node: Node, index: int, value: Any) -> None:
        """Replace an item, and keep a comment on its line."""
        item = node.items[index]
        if not node.block:
            self._replace_in_stream(item.start, item.end, flow_text(value))
            return
        dash = self._dash_position(node, index)
        column = dash - self._line_start(dash)
        first, *rest = item_lines(value, column, self.sequence_indent)
        if item.block:
            self._replace(dash, self._next_line_start(item), self._join_lines([first[column:], *rest]))
        else:
            end = item.end - self.offset
            self._replace(dash, end, first[column:])
            self._insert(self._line_end(end) + 1, rest)

    def _insert_items(self, node: Node, index: int, items: Iterable[Any]) -> None:
        """Insert items into a block sequence, directly below the item before `index`."""
        if not node.block:
            return
        dash = self._content_start(node)
        column = dash - self._line_start(dash)
        after = self._next_line_start(node.items[index - 1]) if index else dash
        for item in items:
            text, sketch = self._format_new(None, item, column)
            if not index:  # The first dash may share its line with that of an outer list.
                text, sketch = (variant[column:] + " " * column for variant in (text, sketch))
            self._replace(after, after, text, sketch)

    def _change_flow_entries(
        self, spans: Sequence[tuple[int, int]], is_kept: Sequence[bool], added: Mapping[int, list[str]]
    ) -> None:
        """Add and remove entries of a flow collection. `added` has the new texts by the index of the next entry."""
        last = max(index for index, keep in enumerate(is_kept) if keep)
        for index, (start, _) in enumerate(spans[: last + 1]):
            if index in added:
                self._replace_in_stream(start, start, "".join(text + ", " for text in added[index]))
            if not is_kept[index]:
                self._replace_in_stream(start, spans[index + 1][0], "")
        end = spans[last][1]
        self._replace_in_stream(
            end, end, "".join(", " + text for index in range(last + 1, len(spans) + 1) for text in added.get(index, ()))
        )
        self._replace_in_stream(end, max(end, spans[-1][1]), "")

    def _replace_in_stream(self, start: int, end: int, replacement: str) -> None:
        """Replace the text between two positions of the stream."""
        self._replace(start - self.offset, end - self.offset, replacement)

    def _replace(self, start: int, end: int, text: str, sketch: str | None = None) -> None:
        self.edits.append((start, end, text, text if sketch is None else sketch))

    def _insert(self, position: int, lines: list[str]) -> None:
        self._replace(position, position, self._join_lines(lines))

    def _format_new(self, name: str | None, value: Any, column: int) -> tuple[str, str]:
        """Return the text and the sketch of a new mapping entry, or of a new item if `name` is None.

        A value with a block scalar gets no placeholder, because comments below it could become a part of it.
        """
        text = _format_cached(name, dumps(value, _MARSHAL_VERSION), column, self.sequence_indent).replace(
            "\n", self.newline
        )
        if len(text) < _MIN_PLACEHOLDER_LENGTH or _BLOCK_TEXT.search(text):
            return text, text
        placeholder = f"{_PLACEHOLDER_PREFIX}{len(self.placeholders)}"
        self.placeholders[placeholder] = value
        return text, self._join_lines(_format_lines(name, placeholder, column, self.sequence_indent))

    def _join_lines(self, lines: list[str]) -> str:
        return self.newline.join([*lines, ""])

    def _next_line_start(self, node: Node) -> int:
        """Return where the line after a node begins. For a collection, that is the line after its last leaf."""
        leaf = node
        while leaf.block and leaf.kind in ("mapping", "sequence"):
            leaf = leaf.pairs[-1][1] if leaf.kind == "mapping" else leaf.items[-1]
        end = leaf.end - self.offset
        if leaf.kind == "scalar" and leaf.block:
            return self._line_end(end - 1) + 1
        return self._line_end(end) + 1

    def _content_start(self, node: Node) -> int:
        """Return the position of the first key or dash of a block, after its anchor and tag."""
        if node.kind == "mapping":
            return node.pairs[0][0].start - self.offset
        match = _PROPERTIES.match(self.text, node.start - self.offset) if node.has_properties else None
        return match.end() if match else node.start - self.offset

    def _dash_position(self, node: Node, index: int) -> int:
        """Return the position of an item's dash."""
        dash = self._content_start(node)
        if index:
            between = _BLANK_LINES.match(self.text, self._next_line_start(node.items[index - 1]))
            dash = (between.end() if between else 0) + dash - self._line_start(dash)
        if not self.text.startswith("-", dash):
            raise _UnsupportedLayoutError
        return dash

    def _text_before(self, node: Node) -> str:
        """Return the text before a node on its line."""
        start = node.start - self.offset
        return self.text[self._line_start(start) : start]

    def _line_start(self, position: int) -> int:
        return self.text.rfind("\n", 0, position) + 1

    def _line_end(self, index: int) -> int:
        return self.text.index("\n", index)


def _format_lines(name: str | None, value: Any, column: int, sequence_indent: int) -> list[str]:
    return (
        item_lines(value, column, sequence_indent)
        if name is None
        else entry_lines(name, value, column, sequence_indent)
    )


@lru_cache(maxsize=1024)
def _format_cached(name: str | None, packed: bytes, column: int, sequence_indent: int) -> str:
    """Return the text of a new value. It is cached because many workloads get the same injected values."""
    value = loads(packed)  # noqa: S302 - `_format_new` has just packed it
    return "\n".join([*_format_lines(name, value, column, sequence_indent), ""])


def _detect_sequence_indent(node: Node) -> int:
    """Return how far the first sequence of the document is indented below its key."""
    for key_node, value_node in node.pairs:
        if value_node.kind == "sequence" and value_node.block and value_node.column >= key_node.column:
            return value_node.column - key_node.column
        if sequence_indent := _detect_sequence_indent(value_node):
            return sequence_indent
    return next(filter(None, map(_detect_sequence_indent, node.items)), 0)
