"""Find the lines that an injection adds to a text."""

from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from webhook.common.manifests.compare import align
from webhook.common.manifests.nodes import Node, key_of, value_of

_SOURCE = "the result"
_KEYED = ("labels", "annotations")
"""The entries of these objects are explained one by one."""


@dataclass(frozen=True, slots=True)
class Added:
    """A new value in a text.

    `place` names the list or object that contains it, or else its own field. `name` is its key if it is a label or an
    annotation. `first` and `last` are its lines, counted from 0.
    """

    place: str
    name: str
    value: Any
    first: int
    last: int


class AddedLines:
    """Locates new values in the text of an injected document."""

    def __init__(self, text: str) -> None:
        self._line_starts = [0, *(index + 1 for index, character in enumerate(text) if character == "\n")]

    def added(self, old: Any, node: Node, place: str = "") -> Iterator[Added]:
        """Yield the values that a node of the text has and the old value does not."""
        # If a key is written twice, the old value belongs to its last node, which can have another type.
        if node.kind == "mapping" and isinstance(old or {}, dict):
            yield from self._added_to_object(old or {}, node, place)
        elif node.kind == "sequence" and isinstance(old or [], list):
            yield from self._added_to_list(old or [], node, place)

    def _added_to_object(self, old: dict[str, Any], node: Node, place: str) -> Iterator[Added]:
        for key, value in node.pairs:
            if key.merge:
                continue  # nothing is injected by <<
            name = key_of(key, _SOURCE)
            if old.get(name):
                yield from self.added(old[name], value, name)
            elif place in _KEYED and name not in old:
                yield self._locate(place, name, key, value)
            elif value.items or (value.pairs and name in _KEYED):
                first, *others = self.added(None, value, name)
                yield replace(first, first=key.line)  # include the line of the key
                yield from others
            elif name not in old:
                yield self._locate(name, "", key, value)

    def _added_to_list(self, old: list[Any], node: Node, place: str) -> Iterator[Added]:
        new = value_of(node, _SOURCE, [])
        before = dict(zip(align(old, new), old, strict=True))
        for index, item in enumerate(node.items):
            if index in before:
                yield from self.added(before[index], item, place)
            else:
                yield self._locate(place, "", item, item)

    def _locate(self, place: str, name: str, start: Node, value: Node) -> Added:
        leaf = value
        while leaf.pairs or leaf.items:
            leaf = leaf.pairs[-1][1] if leaf.pairs else leaf.items[-1]
        last = bisect_right(self._line_starts, max(leaf.start, leaf.end - 1)) - 1
        return Added(place, name, value_of(value, _SOURCE, []), start.line, last)
