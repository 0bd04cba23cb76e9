"""Write new image tags into manifest files, without changing any other character."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import groupby
from pathlib import Path
from typing import Any

from webhook.cli.interruption import interruptible
from webhook.cli.manifests.image_tags import Comparison, ImageStatus
from webhook.common.manifests.compare import json_equal
from webhook.common.manifests.documents import Document, parse
from webhook.common.manifests.encoding import decode, encode
from webhook.common.manifests.nodes import read_stream, scalar_nodes
from webhook.common.runtime.errors import UnreadableInputError
from webhook.common.runtime.files import replacing
from webhook.inject.workloads import Path as FieldPath
from webhook.inject.workloads import iter_objects, with_values
from webhook.packages.images.follow import Follower

_EDIT_MANUALLY = "change it by hand, because the tag has escapes, or other fields in the document use the same anchor"

_SURROGATE = re.compile(r"\\u[dD][89a-fA-F]..")
"""An escaped surrogate. JSON writes an emoji as two of them, which YAML refuses."""


def update_files(documents: Sequence[Document], comparisons: Sequence[Comparison]) -> list[Comparison]:
    """Write the latest images into the files. Return the comparisons, with an error for each failed update."""
    new_images: dict[str, dict[FieldPath, str]] = {}
    for comparison in comparisons:
        workload = comparison.workload
        if comparison.status is ImageStatus.OUTDATED and isinstance(workload.follower, Follower):
            paths = ((*workload.kube_object.path, *path) for path in workload.follower.image_paths)
            new_images.setdefault(workload.document.location, {}).update(dict.fromkeys(paths, comparison.latest_image))
    new_texts = {
        document.location: _text_with_images(document, new_images[document.location])
        for document in documents
        if document.location in new_images
    }
    failures = {location: _EDIT_MANUALLY for location, text in new_texts.items() if text is None}
    updated: list[str] = []
    with interruptible(lambda: f"updated so far: {', '.join(updated) or 'no file'}"):
        for source, group in groupby(documents, key=lambda document: document.source):
            texts = [(document, new_texts.get(document.location) or document.text) for document in group]
            if any(text != document.text for document, text in texts):
                try:
                    _save_documents(Path(source), texts)
                    updated.append(source)
                except UnreadableInputError as error:
                    failures |= {document.location: f"it was not updated: {error}" for document, _ in texts}
    return [
        replace(comparison, status=ImageStatus.ERROR, message=f"{comparison.message}; {failure}")
        if comparison.status is ImageStatus.OUTDATED
        and (failure := failures.get(comparison.workload.document.location))
        else comparison
        for comparison in comparisons
    ]


def _text_with_images(document: Document, images: Mapping[FieldPath, str]) -> str | None:
    """Return the text of a document with new images, or None if the edit would also change other fields."""
    edited = _with_tags(document, images)
    if edited is None:
        return None
    expected = with_values(document.value, images.items())
    only_images_changed = json_equal(
        [item.value for item in iter_objects(edited.value)], [item.value for item in iter_objects(expected)]
    )
    return edited.text if only_images_changed else None


def _with_tags(document: Document, images: Mapping[FieldPath, str]) -> Document | None:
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


def _save_documents(file: Path, documents: Sequence[tuple[Document, str]]) -> None:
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
