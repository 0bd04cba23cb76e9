"""Write values as YAML in block style, with sequences at the column of their key, like kubectl."""

from typing import Any

from webhook.common.manifests.scalars import literal_lines, render_scalar, render_text

INDENT = 2
_NESTED = (dict, list)
_MAX_SIMPLE_KEY_LENGTH = 128
"""A longer key is written with "? ". go-yaml and libyaml require that from 1024 characters on."""


def block_lines(value: Any, indent: int, sequence_indent: int = 0) -> list[str]:
    """Return the lines of a value at column `indent`. Sequences are indented by `sequence_indent` below their key."""
    if not _is_block(value):
        return [" " * indent + _inline(value)]
    lines = []
    if isinstance(value, dict):
        for key, child in value.items():
            lines += entry_lines(key, child, indent, sequence_indent)
    else:
        for child in value:
            lines += item_lines(child, indent, sequence_indent)
    return lines


def entry_lines(key: str, value: Any, indent: int, sequence_indent: int = 0) -> list[str]:
    """Return the lines of `key: value` in a block mapping at column `indent`."""
    name, pad = render_text(key), " " * indent
    key_lines, head = ([f"{pad}? {name}"], f"{pad}:") if len(name) > _MAX_SIMPLE_KEY_LENGTH else ([], f"{pad}{name}:")
    if not _is_block(value):
        return key_lines + _scalar_lines(head, value, indent)
    return [
        *key_lines,
        head,
        *block_lines(value, indent + (INDENT if isinstance(value, dict) else sequence_indent), sequence_indent),
    ]


def item_lines(value: Any, indent: int, sequence_indent: int = 0) -> list[str]:
    """Return the lines of `- value` in a block sequence at column `indent`."""
    dash = " " * indent + "-"
    if not _is_block(value):
        return _scalar_lines(dash, value, indent)
    first, *rest = block_lines(value, indent + INDENT, sequence_indent)
    return [f"{dash} {first[indent + INDENT :]}", *rest]


def flow_text(value: Any) -> str:
    """Return a value on one line, in flow style."""
    if isinstance(value, dict):
        return "{" + ", ".join(flow_entry(key, child) for key, child in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(flow_text, value)) + "]"
    return render_scalar(value, flow=True)


def flow_entry(key: str, value: Any) -> str:
    """Return `key: value` for a flow mapping."""
    name = render_scalar(key, flow=True)
    return f"{'? ' if len(name) > _MAX_SIMPLE_KEY_LENGTH else ''}{name}: {flow_text(value)}"


def _is_block(value: Any) -> bool:
    return isinstance(value, _NESTED) and bool(value)


def _scalar_lines(head: str, value: Any, indent: int) -> list[str]:
    block = literal_lines(value) if isinstance(value, str) and "\n" in value else None
    if block is None:
        return [f"{head} {_inline(value)}"]
    header, texts = block
    return [f"{head} {header}", *(text and " " * (indent + INDENT) + text for text in texts)]


def _inline(value: Any) -> str:
    return flow_text(value) if isinstance(value, _NESTED) else render_scalar(value)
