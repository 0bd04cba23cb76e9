"""Write an image as an archive that `docker load`, `podman load`, `ctr images import`, and `skopeo` accept.

The archive is an OCI image layout. It also has the `manifest.json` that Docker before version 25 requires, which refers
to the same files.
"""

import shutil
from collections.abc import Iterator
from tarfile import BLOCKSIZE, PAX_FORMAT, TarInfo
from typing import BinaryIO

from webhook.common.objects.image_reference import ImageReference
from webhook.packages.images.oci.image import MANIFEST, Image, canonical_json, descriptor, digest

_CHUNK_BYTES = 1 << 20


def write_archive(image: Image, reference: str, output: BinaryIO) -> None:
    """Write the archive to a file or a pipe. The same image and reference always produce the same bytes.

    Raises OSError, also if the size of a layer file has changed.
    """
    # The headers are written directly, because a `tarfile` stream takes 14 seconds per GB.
    files = _metadata_files(image, ImageReference.parse(reference).full_name)
    output.writelines(_header(name, len(content)) + content + _padding(len(content)) for name, content in files)
    for layer in {layer.digest: layer for layer in image.layers}.values():
        output.write(_header(_blob_path(layer.digest), layer.size))
        with layer.file.open("rb") as file:
            shutil.copyfileobj(file, output, _CHUNK_BYTES)
            if file.tell() != layer.size:
                raise OSError(f"{layer.file} has changed: it has {file.tell()} bytes instead of {layer.size}")
        output.write(_padding(layer.size))
    output.write(bytes(2 * BLOCKSIZE))


def _metadata_files(image: Image, name: str) -> Iterator[tuple[str, bytes]]:
    manifest, config = image.manifest(), image.configuration()
    # containerd and Docker read the first name, Podman and Skopeo the second.
    names = {"io.containerd.image.name": name, "org.opencontainers.image.ref.name": name}
    index_entry = descriptor(MANIFEST, manifest) | {"annotations": names}
    layers = [_blob_path(layer.digest) for layer in image.layers]
    yield "oci-layout", canonical_json({"imageLayoutVersion": "1.0.0"})
    yield "index.json", canonical_json({"schemaVersion": 2, "manifests": [index_entry]})
    yield (
        "manifest.json",
        canonical_json([{"Config": _blob_path(digest(config)), "RepoTags": [name], "Layers": layers}]),
    )
    yield _blob_path(digest(manifest)), manifest
    yield _blob_path(digest(config)), config


def _blob_path(digest: str) -> str:
    return f"blobs/{digest.replace(':', '/')}"


def _header(name: str, size: int) -> bytes:
    entry = TarInfo(name)
    entry.size = size
    return entry.tobuf(PAX_FORMAT)


def _padding(size: int) -> bytes:
    return bytes(-size % BLOCKSIZE)
