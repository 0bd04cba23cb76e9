"""Find the settings that the templates of a package read."""

import re
from collections.abc import Iterable

_TAG = re.compile(r"\{\{[^{}]*\}\}")
_REFERENCE = re.compile(r"(?<![\w-])cfg((?:[./](?:[\w-]+|\[[^][]*\]))*)(?![\w-])")
_SEGMENT = re.compile(r"""\["?([^]["]*)"?\]|([\w-]+)""")


def referenced_settings(templates: Iterable[str]) -> frozenset[tuple[str, ...]]:
    """Return the path after each `cfg` in the tags of templates. An empty path stands for the whole configuration."""
    return frozenset(
        tuple(literal or name for literal, name in _SEGMENT.findall(path))
        for template in templates
        for tag in _TAG.findall(template)
        for path in _REFERENCE.findall(tag)
    )
