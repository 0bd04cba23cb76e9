"""Find the place in a manifest that a message is about."""

import re
from collections.abc import Iterator, Sequence
from typing import Any

from webhook.common.manifests.nodes import Node
from webhook.common.names.keys import PREFIX

_STEP = re.compile(r"\[([^\]]*)\]|([^.\[\]]+)")
"""A step in a field path such as `spec.containers[redis].args`."""

_WORD = re.compile(r"[\w./-]*\w")


def _field_steps(field: str) -> list[str]:
    """Return the steps of a field path in a message."""
    return [inside or plain for inside, plain in _STEP.findall(field)]


def locate(root: Node, path: Sequence[str | int]) -> tuple[Node, Node]:
    """Return the key or item at a path and its value, or those closest to it."""
    mark = value = root
    for step in path:
        match = _child(value.target or value, step)
        if match is None:
            break
        mark, value = match
    return mark, value.target or value


def locate_problem(workload: Node, field: str, text: str) -> tuple[Node, str]:
    """Return the place of a problem with a field, and its text. If the field does not exist, the text names it."""
    steps = _field_steps(field)
    mark, value = locate(workload, steps)
    if steps and locate(workload, steps[:-1])[0] is mark:
        return mark, f"{steps[-1]}: {text}"
    is_below = value.kind == "scalar" and value.value is not None and value.line > mark.line
    return value if is_below else mark, text


def locate_warning(workload: Node, template: Sequence[str | int], text: str) -> Node:
    """Return the annotation or field that a warning mentions, or else the annotations of the pod template."""
    keys = {str(key.value): key for key in _keys(workload)}
    for word in _WORD.findall(text):
        if match := keys.get(PREFIX + word) or keys.get(word):
            return match
    return locate(workload, [*template, "metadata", "annotations"])[0]


def _child(parent: Node, step: str | int) -> tuple[Node, Node] | None:
    """Return the entry with this key, index or name."""
    if parent.kind == "mapping":
        return next((pair for pair in parent.pairs if pair[0].value == step), None)
    matches = (item for index, item in enumerate(parent.items) if step in (index, str(index), _name(item)))
    return next(((item, item) for item in matches), None)


def _name(item: Node) -> Any:
    return next((value.value for key, value in (item.target or item).pairs if key.value == "name"), None)


def _keys(node: Node) -> Iterator[Node]:
    for key, value in node.pairs:
        yield key
        yield from _keys(value)
    for item in node.items:
        yield from _keys(item)
