"""Compare the images in manifests with the Builder channels that they follow, and update their tags."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from itertools import groupby
from pathlib import Path
from typing import Any

from webhook.cli.errors import interruptible
from webhook.common.manifests.compare import json_equal
from webhook.common.manifests.documents import Document, parse
from webhook.common.manifests.encoding import decode, encode
from webhook.common.manifests.nodes import read_stream, scalar_nodes
from webhook.common.runtime.errors import UnreadableInputError
from webhook.common.runtime.files import replacing
from webhook.inject.workloads import KubeObject, iter_objects, with_values
from webhook.inject.workloads import Path as FieldPath
from webhook.packages.images.follow import CannotFollowError, Follower, read_follower
from webhook.packages.images.habitat.builder_client import BuilderClient, BuilderError, ReleaseQuery
from webhook.packages.images.habitat.release import Release

_EDIT_MANUALLY = "change it by hand, because the tag has escapes, or other fields in the document use the same anchor"


_FieldPath = tuple[str | int, ...]
"""The keys and indices that lead to a value."""

_SURROGATE = re.compile(r"\\u[dD][89a-fA-F]..")
"""An escaped surrogate. JSON writes an emoji as two of them, which YAML refuses."""


class ImageStatus(Enum):
    """How an image compares with its channel. The values appear in the JSON output."""

    OUTDATED = "outdated"
    CURRENT = "current"
    PINNED = "pinned"
    ERROR = "error"


@dataclass(frozen=True, slots=True)
class FollowingWorkload:
    """A workload that has the annotation habitat.sh/follow."""

    document: Document
    kube_object: KubeObject
    follower: Follower | CannotFollowError
    """The channel and the image, or the reason why the workload cannot follow a channel."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """The result of comparing a workload's image with its channel."""

    workload: FollowingWorkload
    status: ImageStatus
    message: str
    latest_image: str = ""
    """The image of the channel's latest release, or "" if it is unknown."""


def compare_with_channels(documents: Sequence[Document], builder: BuilderClient) -> list[Comparison]:
    """Query Builder, and return a comparison for each workload that follows a channel."""
    workloads = [workload for document in documents for workload in _following_workloads(document)]
    releases = builder.query(
        (workload.follower.package, workload.follower.channel)
        for workload in workloads
        if isinstance(workload.follower, Follower)
    )
    return [_compare(workload, releases) for workload in workloads]


def _following_workloads(document: Document) -> Iterator[FollowingWorkload]:
    for kube_object in iter_objects(document.value):
        try:
            if following := read_follower(kube_object):
                yield FollowingWorkload(document, kube_object, following)
        except CannotFollowError as error:
            yield FollowingWorkload(document, kube_object, error)


def _compare(workload: FollowingWorkload, releases: Mapping[ReleaseQuery, Release | BuilderError]) -> Comparison:
    following = workload.follower
    if isinstance(following, CannotFollowError):
        return Comparison(workload, ImageStatus.ERROR, str(following))
    release = releases[following.package, following.channel]
    if isinstance(release, BuilderError):
        return Comparison(workload, ImageStatus.ERROR, str(release))
    latest, channel = following.image_of(release), following.channel
    if following.pinned_reason:
        message = (
            f"{following.image} stays, because {following.pinned_reason}; to follow {channel}, change it to {latest}"
        )
        return Comparison(workload, ImageStatus.PINNED, message, latest)
    if latest == following.image:
        return Comparison(workload, ImageStatus.CURRENT, f"{latest} is the latest in {channel}", latest)
    verb = "went back to" if following.is_newer_than(release) else "has"
    message = "; ".join(
        filter(None, (following.image, f"{channel} {verb} {release.tag}", following.data_format_note(release)))
    )
    return Comparison(workload, ImageStatus.OUTDATED, message, latest)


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


def _with_tags(document: Document, images: Mapping[_FieldPath, str]) -> Document | None:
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
