"""Replace image tags in a file, and keep every other character."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from webhook.common.manifests.documents import Document, parse
from webhook.common.manifests.encoding import decode, encode
from webhook.common.manifests.nodes import read_stream, scalar_nodes
from webhook.common.runtime.errors import UnreadableInputError
from webhook.common.runtime.files import replacing

FieldPath = tuple[str | int, ...]
"""The keys and indices that lead to a value."""

_SURROGATE = re.compile(r"\\u[dD][89a-fA-F]..")
"""An escaped surrogate. JSON writes an emoji as two of them, which YAML refuses."""


def with_tags(document: Document, images: Mapping[FieldPath, str]) -> Document | None:
    """Return the document with new tags, or None if an old tag is written with escapes and cannot be found.

    `images` has the new images by their paths. Aliases of these images change with them.
    """
    text = document.text
    tags = {}
    try:
        [part] = read_stream(_SURROGATE.sub(r"\\u0020", text), document.source)
        scalars = scalar_nodes(part.root, document.source) if part.root else None
        for path, image in images.items():
            node: Any = scalars
            for step in path:
                node = node[step]
            old, new = (str(reference).rpartition(":")[2] for reference in (node.value, image))
            start = text.rindex(old, node.start, node.end)
            tags[start, start + len(old)] = new
        pieces, position = [], 0
        for (start, end), tag in sorted(tags.items()):
            pieces += [text[position:start], tag]
            position = end
        [changed] = parse("".join(pieces) + text[position:], document.source, [])
    except UnreadableInputError, ValueError:  # YAML does not accept every JSON document.
        return None
    return changed


def save_documents(file: Path, documents: Sequence[tuple[Document, str]]) -> None:
    """Replace the texts of some documents in a file. They must be in file order. Raises UnreadableInputError."""
    try:
        original = file.read_bytes()
        text, position, pieces = decode(original, str(file)), 0, []
        for document, new in documents:
            start = text.find(document.text, position)
            if start < 0:
                raise UnreadableInputError(str(file), "the file has just changed", advice="run the command again")
            pieces += [text[position:start], new]
            position = start + len(document.text)
        with replacing(file) as new_file:
            new_file.write(encode("".join(pieces) + text[position:], original))
    except OSError as error:
        raise UnreadableInputError(str(file), error.strerror or str(error)) from error
