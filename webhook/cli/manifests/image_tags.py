"""Compare the images in manifests with the Builder channels that they follow, and update their tags."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from itertools import groupby
from pathlib import Path

from webhook.cli.interruption import interruptible
from webhook.common.manifests.compare import json_equal
from webhook.common.manifests.documents import Document
from webhook.common.manifests.image_tags import save_documents, with_tags
from webhook.common.runtime.errors import UnreadableInputError
from webhook.inject.workloads import KubeObject, iter_objects, with_values
from webhook.inject.workloads import Path as FieldPath
from webhook.packages.images.follow import CannotFollowError, Follower, read_follower
from webhook.packages.images.habitat.builder_client import BuilderClient, BuilderError, ReleaseQuery
from webhook.packages.images.habitat.release import Release

_EDIT_MANUALLY = "change it by hand, because the tag has escapes, or other fields in the document use the same anchor"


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
                    save_documents(Path(source), texts)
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
    edited = with_tags(document, images)
    if edited is None:
        return None
    expected = with_values(document.value, images.items())
    only_images_changed = json_equal(
        [item.value for item in iter_objects(edited.value)], [item.value for item in iter_objects(expected)]
    )
    return edited.text if only_images_changed else None
