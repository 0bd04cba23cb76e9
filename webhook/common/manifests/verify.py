"""Verify that a YAML text parses to a given value.

A fast path composes the text in C, without positions. If that is inconclusive, the text is parsed as usual.
"""

from collections.abc import Mapping
from contextlib import suppress
from itertools import repeat
from operator import is_
from typing import Any

import yaml

from webhook.common.manifests.compare import json_equal
from webhook.common.manifests.nodes import read_stream, value_of
from webhook.common.manifests.scalars import resolve_plain
from webhook.common.runtime.errors import UnreadableInputError

_SCALAR, _LIST = yaml.ScalarNode, yaml.SequenceNode


class _Composer(getattr(yaml, "CLoader", yaml.Loader)):  # type: ignore[misc]
    """Composes nodes in C, and stores in the tag of a scalar whether it is plain.

    The tag of a scalar becomes a tuple of booleans. An explicit tag stays a string.
    """

    def resolve(self, _kind: type[Any], _value: Any, implicit: Any) -> Any:
        return implicit

    # The composer calls both for each node, and ignores their results. These two functions cost no call into Python.
    descend_resolver, ascend_resolver = staticmethod(is_), staticmethod(tuple)


def parses_to(text: str, value: Any, placeholders: Mapping[str, Any]) -> bool:
    """Return whether a text is one document with this value. `placeholders` are strings that stand for values."""
    with suppress(yaml.YAMLError):
        if _matches(_Composer(text).get_single_node(), value, placeholders):
            return True
    try:
        parts = read_stream(text, "our own output")
        return (
            len(parts) == 1
            and parts[0].root is not None
            and json_equal(value_of(parts[0].root, "", [], placeholders), value)
        )
    except UnreadableInputError:
        return False


def _matches(node: Any, value: Any, placeholders: Mapping[str, Any]) -> bool:
    """Return whether a node certainly has this value. Tags, merge keys and unusual keys always return False."""
    content = node.value
    if type(node.tag) is str:
        return False
    if type(node) is _SCALAR:
        if content in placeholders:
            return placeholders[content] is value
        resolved = resolve_plain(content) if node.tag[0] else content
        return resolved == value and type(resolved) is type(value)
    if type(node) is _LIST:
        if type(value) is not list or len(content) != len(value):
            return False
        return all(map(_matches, content, value, repeat(placeholders)))
    if type(value) is not dict or len(content) != len(value):
        return False
    seen = set()
    for key, child in content:
        name = key.value
        if type(key) is not _SCALAR or type(key.tag) is str or name in seen or name not in value or name == "<<":
            return False
        if (key.tag[0] and resolve_plain(name) != name) or not _matches(child, value[name], placeholders):
            return False
        seen.add(name)
    return True
