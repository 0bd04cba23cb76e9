"""Push an image to a registry. Only layers that the registry does not have are sent, several at a time."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from itertools import compress

from webhook.annotations.problems import shown
from webhook.builder.authorization import RegistryError
from webhook.builder.image import Image as Reference
from webhook.builder.release import TAG
from webhook.images.connection import connect
from webhook.images.image import MANIFEST, Image, Layer, digest
from webhook.images.mounts import Mounts
from webhook.images.parallel import each
from webhook.images.referrers import attach
from webhook.images.repository import Repository
from webhook.images.sbom import SPDX, sbom
from webhook.images.upload import Blob, upload, upload_small

_CHECKS = 16
"""How many layers the registry is asked about at a time."""

_UPLOADS = 4
"""How many layers are sent at a time."""


@dataclass(frozen=True, slots=True)
class PushResult:
    """What a push has done.

    layers: how many the image has. present: how many of them the registry had already.
    digest: of the manifest. sbom_problem: why the list of packages is not attached to the image, "" if it is.
    """

    layers: int
    present: int
    digest: str
    sbom_problem: str = ""


def push(
    image: Image, reference: str, *, plain_http: bool = False, advance: Callable[[int], None] = lambda _: None
) -> PushResult:
    """Push an image. Raises RegistryError.

    reference: such as registry.example.com/core/redis:8.2.1-20261102120000.
    plain_http: do not use TLS. Registries on this machine are reached either way.
    advance: called with the number of bytes that are new in the registry, by one thread at a time. The sum is the size
    of all layers, each counted once. The number is negative if a part has to be sent again.
    """
    name = read_name(reference)
    return push_to(connect(name, threading.Event(), plain_http=plain_http), image, name.tag, advance)


def push_to(
    repository: Repository, image: Image, tag: str, advance: Callable[[int], None] = lambda _: None
) -> PushResult:
    """Push an image to a repository. Raises RegistryError."""
    manifest = image.manifest()
    result = PushResult(len(image.layers), len(image.layers), digest(manifest))
    if repository.names(tag, manifest, MANIFEST):
        advance(sum({layer.digest: layer.size for layer in image.layers}.values()))
        return result
    mounts = Mounts(repository.host)
    present = _upload(image.layers, repository, mounts.read(), _one_at_a_time(advance))
    upload_small(repository, image.configuration())
    sbom_problem = _attach_sbom(image, tag, repository)
    repository.store(tag, manifest, MANIFEST)
    mounts.add((layer.digest for layer in image.layers), repository.path)
    return replace(result, present=sum(layer.digest in present for layer in image.layers), sbom_problem=sbom_problem)


def read_name(reference: str) -> Reference:
    """Return the name of an image to push. Raises RegistryError if it cannot be one."""
    name = Reference.read(reference)
    if not name.has_valid_name or not TAG.fullmatch(name.tag) or name.digest:
        raise RegistryError(
            f"{shown(reference)} is not a name to push to; use one like registry.example.com/core/redis:8.2.1, with "
            "lower-case letters before the tag"
        )
    return name


def _one_at_a_time(advance: Callable[[int], None]) -> Callable[[int], None]:
    lock = threading.Lock()

    def locked(count: int) -> None:
        with lock:
            advance(count)

    return locked


def _upload(
    layers: Iterable[Layer],
    repository: Repository,
    known: Mapping[str, str],
    advance: Callable[[int], None],
) -> set[str]:
    """Upload what the registry does not have. Return the digests of what it had.

    known: a repository of the registry for digests that were pushed before.
    """

    def send(blob: Blob) -> bool:
        origin = known.get(blob.digest, "")
        return upload(repository, blob, "" if origin == repository.path else origin, advance)

    blobs = {layer.digest: Blob(layer.digest, layer.size, layer.open) for layer in layers}
    present = set(compress(blobs, each(repository.has, blobs, _CHECKS, repository.stop.set)))
    advance(sum(blobs[digest].size for digest in present))
    missing = [blob for digest, blob in blobs.items() if digest not in present]
    mounted = compress(missing, each(send, missing, _UPLOADS, repository.stop.set))
    return present | {blob.digest for blob in mounted}


def _attach_sbom(image: Image, tag: str, repository: Repository) -> str:
    """Return why it was not possible, or "". Old registries do not take such documents, but they take images."""
    if not any(layer.packages for layer in image.layers):
        return ""  # scanners would believe that the image is empty
    try:
        attach(repository, image.manifest(), sbom(image, f"{repository.path}:{tag}"), SPDX, "sbom.spdx.json")
    except RegistryError as error:
        return str(error)
    return ""
