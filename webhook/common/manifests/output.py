"""Write changed documents as a YAML or JSON stream that keeps as much of the original text as possible."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from webhook.common.manifests.compare import json_equal
from webhook.common.manifests.documents import Document, Format
from webhook.common.manifests.edit import edit_text, serialize_document
from webhook.common.manifests.json_stream import dump_json
from webhook.common.manifests.write import block_lines

_DOCUMENT_START, _DOCUMENT_END = "---\n", "...\n"


@dataclass(frozen=True, slots=True)
class DocumentText:
    """The new text of a document, and what `join_documents` needs to join it with others."""

    text: str
    separator: str = _DOCUMENT_START
    """The line that must come before the text. `...` is omitted if the previous document is closed."""

    closed: bool | None = False
    """Whether the text ends with `...`, or None if it has only comments."""

    comments_lost: bool = False
    """Whether comments were lost, because the document had to be written from scratch."""


def render_document(document: Document, value: Any, output_format: Format) -> DocumentText:
    """Write a document with another value, and keep as much of its text as possible."""
    part = document.part
    if output_format == "json":
        text = document.text if part is None and json_equal(document.value, value) else dump_json(value)
        return DocumentText("" if document.empty else text.rstrip() + "\n", separator="")
    if part is None:
        return DocumentText("\n".join(block_lines(value, 0)) + "\n")
    if part.root is None:
        return DocumentText(part.text, separator="", closed=None)
    separator = (_DOCUMENT_END if part.directives else "") if part.explicit else _DOCUMENT_START
    if (edited := edit_text(part, document.value, value)) is not None:
        return DocumentText(edited, separator, part.closed)
    return DocumentText(serialize_document(part, value), separator, part.closed, comments_lost="#" in part.text)


def join_documents(documents: Iterable[DocumentText]) -> Iterator[str]:
    """Yield the texts of documents with the separators between them."""
    previous_text, closed = "", True
    for document in documents:
        if previous_text and not previous_text.endswith("\n"):
            yield "\n"
        if previous_text and (document.separator == _DOCUMENT_START or not closed):
            yield document.separator
        yield document.text
        previous_text = document.text or previous_text
        closed = closed if document.closed is None else document.closed
