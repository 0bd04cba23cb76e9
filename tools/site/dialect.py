"""Translate the Markdown of GitHub into that of Python-Markdown, with which Zensical renders pages.

Python-Markdown needs four spaces for each level of a list, and an empty line between blocks
(https://python-markdown.github.io/#differences).
"""

from collections import Counter
from itertools import pairwise

from markdown_it import MarkdownIt

GITHUB = MarkdownIt("commonmark").enable("table")
_INDENT = 4


def to_python_markdown(text: str) -> str:
    lines, tokens = text.splitlines(), GITHUB.parse(text)
    indents: Counter[int] = Counter()
    starts_block = set()
    for token, following in pairwise(tokens):
        if token.map is None:
            continue
        first, end = token.map
        if token.type == "list_item_open":
            marker = f"{token.info}{token.markup} "
            indents.update(dict.fromkeys(range(first + 1, end), _INDENT - len(marker)))
            if not following.hidden:  # Only the paragraphs of a list without empty lines are hidden.
                starts_block.add(first)
        elif token.level == 0:
            starts_block.add(first)
        elif token.type == "tr_open":
            lines[first] = _unescape_pipes_in_code(lines[first])
    translated = []
    for number, line in enumerate(lines):
        if number in starts_block:
            translated.append("")
        translated.append(" " * indents[number] + line if line else "")
    return "\n".join(translated) + "\n"


def _unescape_pipes_in_code(row: str) -> str:
    parts = row.split("`")
    parts[1::2] = [code.replace("\\|", "|") for code in parts[1::2]]
    return "`".join(parts)
