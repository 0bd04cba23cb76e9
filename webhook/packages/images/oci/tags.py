"""Read what a tag refers to: a single image, or an index with one image for each platform.

See https://github.com/opencontainers/image-spec/blob/v1.1.1/image-index.md
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any

from webhook.common.objects.raw import mapping, sequence, string
from webhook.packages.images.http import Response
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.image import DOCKER_INDEX, DOCKER_MANIFEST, INDEX, MANIFEST, canonical_json, descriptor
from webhook.packages.images.oci.registry import ACCEPT_MANIFESTS
from webhook.packages.images.oci.repository import Repository

Descriptor = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class RemoteImage:
    """An image in a registry. `config` is empty if the manifest has no configuration."""

    manifest: Mapping[str, Any]
    config: Mapping[str, Any]

    @property
    def layers(self) -> Sequence[Descriptor]:
        return [layer for layer in sequence(self.manifest, "layers") if isinstance(layer, dict)]

    @property
    def diff_ids(self) -> Sequence[Any]:
        return sequence(mapping(self.config, "rootfs"), "diff_ids")


@dataclass(frozen=True, slots=True)
class Tag:
    """The images under a tag, each with its platform. `index` is empty if the tag refers to a single image."""

    entries: Sequence[Descriptor]
    index: Mapping[str, Any]

    def entry(self, architecture: str) -> Descriptor | None:
        """Return the image that a Linux node with this architecture would run."""
        platforms = (f"linux/{architecture}", "/")  # An image without a platform matches all of them.
        return next((entry for entry in self.entries if platform_of(entry) in platforms), None)

    def with_entry(self, entry: Descriptor) -> tuple[bytes, str]:
        """Return an index in which `entry` replaces the image for its platform, and the media type of that index."""
        previous = self.entry(entry["platform"]["architecture"])
        # BuildKit lists attestations next to the image that they describe.
        attested = string(previous or {}, "digest")
        kept = [
            other
            for other in self.entries
            if other is not previous and mapping(other, "annotations").get("vnd.docker.reference.digest") != attested
        ]
        entries = sorted([*kept, entry], key=platform_of)
        media_type = DOCKER_INDEX if all(other.get("mediaType") == DOCKER_MANIFEST for other in entries) else INDEX
        return canonical_json(
            {**self.index, "schemaVersion": 2, "mediaType": media_type, "manifests": entries}
        ), media_type


def platform_of(entry: Descriptor) -> str:
    platform = mapping(entry, "platform")
    return f"{string(platform, 'os')}/{string(platform, 'architecture')}"


def read_tag(repository: Repository, tag: str) -> Tag | None:
    """Return the images under a tag, or None if the tag does not exist. Raises RegistryError."""
    response = repository.get_manifest(tag, ACCEPT_MANIFESTS)
    if response.status != HTTPStatus.OK:
        return None
    document = _decode_object(response, repository, tag)
    if "manifests" in document:
        return Tag([entry for entry in sequence(document, "manifests") if isinstance(entry, dict)], document)
    config = _read_config(repository, document)
    platform = {name: config[name] for name in ("architecture", "os", "variant") if string(config, name)}
    media_type = string(document, "mediaType") or MANIFEST
    return Tag([descriptor(media_type, response.body) | {"platform": platform}], {})


def read_image(repository: Repository, entry: Descriptor) -> RemoteImage:
    """Return an image's manifest and configuration, which are empty if it was deleted. Raises RegistryError."""
    digest = string(entry, "digest")
    response = repository.get_manifest(digest, ACCEPT_MANIFESTS)
    manifest = _decode_object(response, repository, digest) if response.status == HTTPStatus.OK else {}
    return RemoteImage(manifest, _read_config(repository, manifest))


def _read_config(repository: Repository, manifest: Mapping[str, Any]) -> Mapping[str, Any]:
    digest = string(mapping(manifest, "config"), "digest")
    response = repository.get_blob(digest) if digest else None
    return _decode_object(response, repository, digest) if response and response.status == HTTPStatus.OK else {}


def _decode_object(response: Response, repository: Repository, name: str) -> Mapping[str, Any]:
    try:
        document = response.json()
    except ValueError:
        document = None
    if not isinstance(document, dict):
        raise RegistryError(
            f"{repository.host} returned something other than JSON for {name} in {repository.path}; check that the "
            "address is that of a registry, and not of its web page"
        )
    return document
