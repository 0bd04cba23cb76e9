"""Push an image to a registry. Only missing layers are uploaded, several at a time."""

import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from http import HTTPStatus
from itertools import compress

from webhook.common.objects.image_reference import TAG, ImageReference
from webhook.common.text import quote_value
from webhook.packages.images.oci.connection import connect
from webhook.packages.images.oci.errors import RegistryError, RejectedRequestError
from webhook.packages.images.oci.image import (
    DOCKER_MANIFEST,
    GZIP_LAYER,
    LAYER,
    MANIFEST,
    Image,
    Layer,
    descriptor,
    digest,
)
from webhook.packages.images.oci.mounts import MountCache
from webhook.packages.images.oci.referrers import attach_artifact
from webhook.packages.images.oci.repository import Repository
from webhook.packages.images.oci.sbom import SPDX, render_sbom
from webhook.packages.images.oci.tags import Descriptor, Tag, platform_of, read_image, read_tag
from webhook.packages.images.oci.upload import Blob, upload_blob, upload_bytes
from webhook.packages.images.parallel import map_in_parallel

_MAX_PARALLEL_CHECKS = 16

_MAX_PARALLEL_UPLOADS = 4


class ImmutableTagError(RegistryError):
    """The registry accepts the image, but does not allow the existing tag to change.

    `entry` describes the image that the tag currently has for this platform, if there is one.
    """

    def __init__(self, message: str, entry: Descriptor | None) -> None:
        super().__init__(message)
        self.entry = entry


@dataclass(frozen=True, slots=True)
class PushOptions:
    """The settings and the progress callback of one push."""

    keep_existing: bool = False
    """Do not replace an image that the tag already has for this platform."""

    recompress: bool = False
    """Upload a compressed layer even if the repository has the same layer uncompressed."""

    advance: Callable[[int], None] = lambda _: None
    """Receives the number of bytes that have reached the registry, from one thread at a time.

    The numbers add up to the size of all distinct layers. A number is negative if data must be sent again.
    """


@dataclass(frozen=True, slots=True)
class PushResult:
    """The outcome of a push."""

    layers: int
    """The number of layers in the image."""

    present: int
    """The number of layers that the registry already had."""

    digest: str
    """The digest of the manifest."""

    sbom_problem: str = ""
    """The reason why the SBOM could not be attached, or ""."""

    uncompressed: int = 0
    """The number of layers for which the image reuses the registry's uncompressed copy."""

    kept: bool = False
    """Whether the tag still refers to a different image."""

    replaced: str = ""
    """The digest of the image that was replaced, or ""."""

    platforms: tuple[str, ...] = ()
    """The platforms under the tag, if there are several."""


def push(
    image: Image, reference: str, *, plain_http: bool = False, advance: Callable[[int], None] = lambda _: None
) -> PushResult:
    """Push an image with the user's login. Raises RegistryError.

    `reference` is a name such as registry.example.com/core/redis:8.2.1-20261102120000. `plain_http` disables TLS, which
    is unnecessary for a registry on this machine.
    """
    name = parse_push_destination(reference)
    repository = connect(name, threading.Event(), plain_http=plain_http)
    return push_to(repository, image, name.tag, PushOptions(advance=advance))


def push_to(repository: Repository, image: Image, tag: str, options: PushOptions) -> PushResult:
    """Push an image to a repository. The tag keeps its images for other platforms. Raises RegistryError."""
    existing = read_existing_tag(repository, tag, is_required=options.keep_existing)
    previous = existing.entry(image.config["architecture"]) if existing else None
    if previous and (result := _result_if_unchanged(repository, image, tag, previous, options)):
        options.advance(sum({layer.digest: layer.size for layer in image.layers}.values()))
        return result
    mounts = MountCache(repository.host)
    layers, present = _upload_layers(image.layers, repository, mounts.read(), options)
    pushed = replace(image, layers=layers)
    upload_bytes(repository, pushed.configuration())
    stored, platforms = _store_under_tag(repository, pushed, tag, existing)
    mounts.add((layer.digest for layer in layers), repository.path)
    return PushResult(
        layers=len(layers),
        present=sum(layer.digest in present for layer in layers),
        digest=stored["digest"],
        sbom_problem=_attach_sbom(pushed, stored, tag, repository),
        uncompressed=sum(used != built for used, built in zip(layers, image.layers, strict=True)),
        replaced=previous["digest"] if previous and previous.get("digest") not in (None, stored["digest"]) else "",
        platforms=platforms,
    )


def parse_push_destination(reference: str) -> ImageReference:
    """Parse the name and tag to push to. Raises RegistryError if they are invalid."""
    name = ImageReference.parse(reference)
    if not name.has_valid_name or not TAG.fullmatch(name.tag) or name.digest:
        raise RegistryError(
            f"{quote_value(reference)} is not a valid push destination; use a name such as "
            "registry.example.com/core/redis:8.2.1, with a lowercase repository and a tag"
        )
    return name


def read_existing_tag(repository: Repository, tag: str, *, is_required: bool) -> Tag | None:
    """Return the images under a tag. Unless `is_required`, a forbidden tag counts as missing. Raises RegistryError."""
    try:
        return read_tag(repository, tag)
    except RejectedRequestError as error:
        # Artifactory returns 403 for a tag that does not exist (go-containerregistry, pkg/v1/remote/pusher.go).
        if error.status == HTTPStatus.FORBIDDEN and not is_required:
            return None
        raise


def _result_if_unchanged(
    repository: Repository, image: Image, tag: str, previous: Descriptor, options: PushOptions
) -> PushResult | None:
    """Return a result if the tag keeps its image, because the content is the same or `keep_existing` is set."""
    count = len(image.layers)
    result = PushResult(count, count, str(previous.get("digest")))
    if result.digest == digest(image.manifest()):
        return replace(result, sbom_problem=_attach_sbom(image, previous, tag, repository))
    remote = read_image(repository, previous)
    # The layers of a package image fully determine how it runs, regardless of their compression.
    is_same = any(layer.packages for layer in image.layers) and remote.diff_ids == [
        layer.diff_id for layer in image.layers
    ]
    if options.keep_existing or (is_same and not options.recompress):
        uncompressed = sum(layer.get("mediaType") == LAYER for layer in remote.layers) if is_same else 0
        return replace(result, kept=not is_same, uncompressed=uncompressed)
    return None


def _upload_layers(
    layers: Sequence[Layer], repository: Repository, mount_sources: Mapping[str, str], options: PushOptions
) -> tuple[Sequence[Layer], set[str]]:
    """Upload the missing layers. Return the layers as the registry stores them, and the digests that it already had.

    `mount_sources` maps a digest to another repository of the registry that received it earlier.
    """
    lock = threading.Lock()

    def advance(count: int) -> None:
        with lock:
            options.advance(count)

    def send(layer: Layer) -> bool:
        source = mount_sources.get(layer.digest, "")
        blob = Blob(layer.digest, layer.size, layer.open)
        return upload_blob(repository, blob, "" if source == repository.path else source, advance)

    def find_existing(digests: Iterable[str]) -> set[str]:
        unique = sorted(set(digests))
        return set(
            compress(unique, map_in_parallel(repository.has_blob, unique, _MAX_PARALLEL_CHECKS, repository.stop.set))
        )

    present = find_existing(layer.digest for layer in layers)
    absent = {layer.digest: layer for layer in layers if layer.digest not in present}.values()
    # A repository can have a layer uncompressed, under its diff_id. Reusing it also saves nodes from pulling it again.
    present_uncompressed = (
        set() if options.recompress else find_existing(layer.diff_id for layer in absent if layer.uncompressed_size)
    )
    missing = [layer for layer in absent if layer.diff_id not in present_uncompressed]
    advance(sum({layer.digest: layer.size for layer in layers}.values()) - sum(layer.size for layer in missing))
    mounted = compress(missing, map_in_parallel(send, missing, _MAX_PARALLEL_UPLOADS, repository.stop.set))
    stored = [
        replace(layer, digest=layer.diff_id, size=layer.uncompressed_size, media_type=LAYER)
        if layer.diff_id in present_uncompressed
        else layer
        for layer in layers
    ]
    return stored, present | present_uncompressed | {layer.digest for layer in mounted}


def _store_under_tag(
    repository: Repository, image: Image, tag: str, existing: Tag | None
) -> tuple[Descriptor, tuple[str, ...]]:
    """Point the tag at an image. Return its descriptor, and the platforms of the tag if it has several."""
    architecture = image.config["architecture"]
    # Another platform may have been pushed while the layers were uploaded.
    existing = read_existing_tag(repository, tag, is_required=False) or existing
    previous = existing.entry(architecture) if existing else None
    try:
        if not existing or all(other is previous for other in existing.entries):
            return _store_manifest(repository, image, tag), ()
        stored = _store_manifest(repository, image)
        entry = {**stored, "platform": {"architecture": architecture, "os": image.config["os"]}}
        repository.put_manifest(tag, *existing.with_entry(entry))
    except RejectedRequestError as error:
        if not existing or error.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
            raise
        _store_manifest(repository, image)  # This raises if the cause is the image or the user's permissions.
        message = f"{repository.host} does not let the existing tag {tag} of {repository.path} change ({error.reason})"
        raise ImmutableTagError(message, previous) from None
    platforms = {platform_of(other) for other in (*existing.entries, entry)} - {"unknown/unknown", "/"}
    return stored, tuple(sorted(platforms))


def _store_manifest(repository: Repository, image: Image, tag: str = "") -> Descriptor:
    """Store the manifest under a tag or its digest. Like skopeo, fall back to Docker's format if OCI is rejected."""
    manifest = image.manifest()
    try:
        repository.put_manifest(tag or digest(manifest), manifest, MANIFEST)
    except RejectedRequestError as error:
        is_format_rejected = error.status == HTTPStatus.UNSUPPORTED_MEDIA_TYPE or "MANIFEST_INVALID" in error.codes
        if not is_format_rejected or any(layer.media_type != GZIP_LAYER for layer in image.layers):
            raise
        manifest = image.docker_manifest()
        repository.put_manifest(tag or digest(manifest), manifest, DOCKER_MANIFEST)
        return descriptor(DOCKER_MANIFEST, manifest)
    return descriptor(MANIFEST, manifest)


def _attach_sbom(image: Image, stored: Descriptor, tag: str, repository: Repository) -> str:
    """Attach the SBOM, and return an error message or "". Old registries reject SBOMs but still accept images."""
    if not any(layer.packages for layer in image.layers):
        return ""  # An empty SBOM would make scanners treat the image as empty.
    subject = {name: stored.get(name) for name in ("mediaType", "digest", "size")}
    try:
        attach_artifact(repository, subject, render_sbom(image, f"{repository.path}:{tag}"), SPDX, "sbom.spdx.json")
    except RegistryError as error:
        return str(error)
    return ""
