"""Compare the images in manifests with the Builder channels that they follow."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum

from webhook.common.manifests.documents import Document
from webhook.inject.workloads import KubeObject, iter_objects
from webhook.packages.images.follow import CannotFollowError, Follower, read_follower
from webhook.packages.images.habitat.builder_client import BuilderClient, BuilderError, ReleaseQuery
from webhook.packages.images.habitat.release import Release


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
