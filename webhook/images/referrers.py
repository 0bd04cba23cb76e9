"""Attach a document to an image in a registry, so that scanners find it.

https://github.com/opencontainers/distribution-spec/blob/v1.1.1/spec.md#pushing-manifests-with-subject
"""

from __future__ import annotations

from http import HTTPStatus
from typing import Any

from webhook.builder.authorization import RegistryError
from webhook.images.image import MANIFEST, descriptor, digest, encoded
from webhook.images.repository import Repository
from webhook.images.upload import upload_small

_INDEX = "application/vnd.oci.image.index.v1+json"
_EMPTY = b"{}"
_EMPTY_KIND = "application/vnd.oci.empty.v1+json"


def attach(repository: Repository, image: bytes, document: bytes, kind: str, file: str) -> None:
    """Attach a document. Raises RegistryError.

    image: its manifest, which may be stored later. kind: the media type of the document. file: its name for users.
    """
    upload_small(repository, _EMPTY)
    upload_small(repository, document)
    layer = descriptor(kind, document) | {"annotations": {"org.opencontainers.image.title": file}}
    manifest = {
        "schemaVersion": 2,
        "mediaType": MANIFEST,
        "artifactType": kind,
        "config": descriptor(_EMPTY_KIND, _EMPTY),
        "layers": [layer],
        "subject": descriptor(MANIFEST, image),
    }
    content = encoded(manifest)
    answer = repository.store(digest(content), content, MANIFEST)
    if "OCI-Subject" not in answer.headers:
        _list(repository, image, descriptor(MANIFEST, content) | {"artifactType": kind})


def _list(repository: Repository, image: bytes, referrer: dict[str, Any]) -> None:
    """Add a document to the list of an image, for registries that do not keep such lists themselves."""
    tag = digest(image).replace(":", "-")
    answer = repository.manifest(tag, _INDEX)
    try:
        listed = list(answer.json()["manifests"]) if answer.status == HTTPStatus.OK else []
    except (ValueError, LookupError, TypeError):
        raise RegistryError(
            f"{repository.host} has {tag} in {repository.path}, which is not a list; delete it"
        ) from None
    if referrer not in listed:
        index = {"schemaVersion": 2, "mediaType": _INDEX, "manifests": [*listed, referrer]}
        repository.store(tag, encoded(index), _INDEX)
