"""Attach an artifact to an image in a registry, so that scanners can find it.

See https://github.com/opencontainers/distribution-spec/blob/v1.1.1/spec.md#pushing-manifests-with-subject
"""

from collections.abc import Mapping
from http import HTTPStatus
from typing import Any

from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.image import (
    INDEX,
    MANIFEST,
    canonical_json,
    descriptor,
    digest,
)
from webhook.packages.images.oci.repository import Repository
from webhook.packages.images.oci.upload import upload_bytes

_EMPTY = b"{}"
_EMPTY_MEDIA_TYPE = "application/vnd.oci.empty.v1+json"


def attach_artifact(
    repository: Repository, subject: Mapping[str, Any], document: bytes, media_type: str, file_name: str
) -> None:
    """Attach a document to the image whose manifest has the descriptor `subject`. Raises RegistryError."""
    upload_bytes(repository, _EMPTY)
    upload_bytes(repository, document)
    layer = descriptor(media_type, document) | {"annotations": {"org.opencontainers.image.title": file_name}}
    manifest = {
        "schemaVersion": 2,
        "mediaType": MANIFEST,
        "artifactType": media_type,
        "config": descriptor(_EMPTY_MEDIA_TYPE, _EMPTY),
        "layers": [layer],
        "subject": subject,
    }
    content = canonical_json(manifest)
    response = repository.put_manifest(digest(content), content, MANIFEST)
    if "OCI-Subject" not in response.headers:
        _add_to_fallback_index(repository, subject, descriptor(MANIFEST, content) | {"artifactType": media_type})


def _add_to_fallback_index(repository: Repository, subject: Mapping[str, Any], referrer: dict[str, Any]) -> None:
    """Add an artifact to the index under the tag `sha256-…`, for registries without the referrers API."""
    tag = str(subject["digest"]).replace(":", "-")
    response = repository.get_manifest(tag, INDEX)
    try:
        referrers = list(response.json()["manifests"]) if response.status == HTTPStatus.OK else []
    except ValueError, LookupError, TypeError:
        raise RegistryError(
            f"{repository.host} has {tag} in {repository.path}, which is not an image index; delete it"
        ) from None
    if referrer not in referrers:
        index = {"schemaVersion": 2, "mediaType": INDEX, "manifests": [*referrers, referrer]}
        repository.put_manifest(tag, canonical_json(index), INDEX)
