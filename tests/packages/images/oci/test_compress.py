"""Compressed layers are valid gzip streams, and their bytes are reproducible."""

import gzip
import hashlib
import io
from pathlib import Path

import pytest

from webhook.packages.images.oci.compress import GzipWriter
from webhook.packages.images.oci.image import Layer, digest

CONTENT = b"".join(b"%d: %s\n" % (n, hashlib.sha256(b"%d" % (n % 300)).hexdigest().encode()) for n in range(40_000))


def compress(content: bytes, piece: int) -> tuple[bytes, Layer]:
    file = io.BytesIO()
    writer = GzipWriter(file)
    for start in range(0, len(content), piece):
        writer.write(content[start : start + piece])
    layer = writer.finish(Layer(Path("layer"), digest(content), digest(content), len(content)))
    return file.getvalue(), layer


@pytest.mark.parametrize("size", [0, 1, 256 * 1024, len(CONTENT)])
def test_gzip_writer_writes_one_ordinary_stream(size: int) -> None:
    content, layer = compress(CONTENT[:size], 100_000)
    assert gzip.decompress(content) == CONTENT[:size]
    assert (layer.digest, layer.size, layer.diff_id) == (digest(content), len(content), digest(CONTENT[:size]))


@pytest.mark.parametrize("piece", [512, 1 << 20])
def test_gzip_writer_has_the_same_bytes_everywhere(piece: int) -> None:
    """If another version of zlib-ng changes this digest, registries get every layer again. Say so in the changelog."""
    assert (
        compress(CONTENT, piece)[1].digest == "sha256:18c81eca9f6716afff885057783cb8c37d8b4dbb2460fafc6f4b453862a2015b"
    )
