"""The model of an image: its layers, its configuration, and the manifest that lists them.

The format follows the OCI image specification 1.1 (https://github.com/opencontainers/image-spec).
"""

import hashlib
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, BinaryIO

CONFIG = "application/vnd.oci.image.config.v1+json"
LAYER = "application/vnd.oci.image.layer.v1.tar"
GZIP_LAYER = f"{LAYER}+gzip"
INDEX = "application/vnd.oci.image.index.v1+json"
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
DOCKER_MANIFEST = "application/vnd.docker.distribution.manifest.v2+json"
DOCKER_INDEX = "application/vnd.docker.distribution.manifest.list.v2+json"
_DOCKER_CONFIG = "application/vnd.docker.container.image.v1+json"
_DOCKER_LAYER = "application/vnd.docker.image.rootfs.diff.tar.gzip"


def digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def descriptor(media_type: str, content: bytes) -> dict[str, Any]:
    return {"mediaType": media_type, "digest": digest(content), "size": len(content)}


def canonical_json(content: Any) -> bytes:
    """Encode a configuration or manifest so that the same content always produces the same bytes."""
    return json.dumps(content, separators=(",", ":"), sort_keys=True).encode()


@dataclass(frozen=True, slots=True)
class Layer:
    """A layer that is stored in a local file."""

    file: Path
    digest: str
    """The digest of the file."""

    diff_id: str
    """The digest of the uncompressed tar archive."""

    size: int
    packages: tuple[str, ...] = ()
    """The identifiers of the packages in the layer."""

    media_type: str = LAYER
    uncompressed_size: int = 0
    """The size of the tar archive in a compressed file, or 0 if it is unknown."""

    def open(self) -> BinaryIO:
        return self.file.open("rb")

    def descriptor(self) -> dict[str, Any]:
        return {"mediaType": self.media_type, "digest": self.digest, "size": self.size}


@dataclass(frozen=True, slots=True)
class Image:
    """A complete image for one platform. `config` omits `rootfs`, which is derived from the layers."""

    layers: Sequence[Layer]
    config: Mapping[str, Any]

    def configuration(self) -> bytes:
        return canonical_json(
            {**self.config, "rootfs": {"type": "layers", "diff_ids": [layer.diff_id for layer in self.layers]}}
        )

    def manifest(self) -> bytes:
        return self._encode_manifest(MANIFEST, CONFIG, [layer.descriptor() for layer in self.layers])

    def docker_manifest(self) -> bytes:
        """Return the manifest in Docker's schema 2 format. All layers must be compressed with gzip."""
        layers = [layer.descriptor() | {"mediaType": _DOCKER_LAYER} for layer in self.layers]
        return self._encode_manifest(DOCKER_MANIFEST, _DOCKER_CONFIG, layers)

    def _encode_manifest(self, media_type: str, config_type: str, layers: Sequence[Mapping[str, Any]]) -> bytes:
        config = descriptor(config_type, self.configuration())
        return canonical_json({"schemaVersion": 2, "mediaType": media_type, "config": config, "layers": layers})
