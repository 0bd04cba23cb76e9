"""Write values as YAML in block style, with sequences at the column of their key, like kubectl."""

from __future__ import annotations

from typing import Any

from webhook.manifests.scalars import literal_lines, render_scalar, render_text

INDENT = 2
_NESTED = (dict, list)
_SIMPLE_KEY_LIMIT = 128
"""A longer key is written with "? ". go-yaml and libyaml require that from 1024 characters on."""


def block_lines(value: Any, indent: int, step: int = 0) -> list[str]:
    """Return the lines of a value at column `indent`. step: how far sequences are indented below their key."""
    lines: list[str] = []
    if not _add_below(lines, value, indent, indent, step):
        lines.append(" " * indent + _inline(value))
    return lines


def entry_lines(key: str, value: Any, indent: int, step: int = 0) -> list[str]:
    """Return the lines of `key: value` in a block mapping at column `indent`."""
    lines: list[str] = []
    _add_entry(lines, key, value, indent, step)
    return lines


def item_lines(value: Any, indent: int, step: int = 0) -> list[str]:
    """Return the lines of `- value` in a block sequence at column `indent`."""
    lines: list[str] = []
    _add_item(lines, value, indent, step)
    return lines


def _add_below(lines: list[str], value: Any, indent: int, dashes: int, step: int) -> bool:
    """Add the entries of an object at column `indent`, or the items of a list at column `dashes`.

    Return False for everything else, which stands on the line of its key.
    """
    if not value or not isinstance(value, _NESTED):
        return False
    if isinstance(value, dict):
        for key, child in value.items():
            _add_entry(lines, key, child, indent, step)
    else:
        for child in value:
            _add_item(lines, child, dashes, step)
    return True


def _add_entry(lines: list[str], key: str, value: Any, indent: int, step: int) -> None:
    name, pad = render_text(key), " " * indent
    if len(name) > _SIMPLE_KEY_LIMIT:
        lines.append(f"{pad}? {name}")
        name = ""
    if isinstance(value, str) and "\n" not in value:  # by far the most
        lines.append(f"{pad}{name}: {render_text(value)}")
    elif isinstance(value, _NESTED) and value:
        lines.append(f"{pad}{name}:")
        _add_below(lines, value, indent + INDENT, indent + step, step)
    else:
        _add_scalar(lines, f"{pad}{name}:", value, indent)


def _add_item(lines: list[str], value: Any, indent: int, step: int) -> None:
    first = len(lines)
    if _add_below(lines, value, indent + INDENT, indent + INDENT, step):
        lines[first] = f"{' ' * indent}- {lines[first][indent + INDENT :]}"
    else:
        _add_scalar(lines, " " * indent + "-", value, indent)


def flow_text(value: Any) -> str:
    """Return a value on one line, valid also between braces."""
    if isinstance(value, dict):
        return "{" + ", ".join(flow_entry(key, child) for key, child in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(flow_text, value)) + "]"
    return render_scalar(value, flow=True)


def flow_entry(key: str, value: Any) -> str:
    """Return `key: value` for use between braces."""
    name = render_scalar(key, flow=True)
    return f"{'? ' if len(name) > _SIMPLE_KEY_LIMIT else ''}{name}: {flow_text(value)}"


def _add_scalar(lines: list[str], head: str, value: Any, indent: int) -> None:
    block = literal_lines(value) if isinstance(value, str) and "\n" in value else None
    if block is None:
        lines.append(f"{head} {_inline(value)}")
        return
    header, texts = block
    pad = " " * (indent + INDENT)
    lines.append(f"{head} {header}")
    lines += (pad + text if text else "" for text in texts)


def _inline(value: Any) -> str:
    return flow_text(value) if isinstance(value, _NESTED) else render_scalar(value)
