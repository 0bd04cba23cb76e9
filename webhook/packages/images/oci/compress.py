"""Compress a layer with gzip on all CPUs.

The content is split into fixed-size blocks. As in pigz, each block is compressed with the end of the previous one as
its dictionary. The result is one ordinary gzip stream (RFC 1952). Its bytes depend on the version of zlib-ng, but not
on the number of CPUs or on the sizes of the writes.
"""

import hashlib
import os
import struct
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from functools import cache
from typing import BinaryIO

from zlib_ng import zlib_ng

from webhook.packages.images.oci.image import GZIP_LAYER, Layer

_LEVEL = 3
"""At this level, layers are about as large as those of buildah (`make bench-images`)."""

_BLOCK_BYTES = 256 * 1024
_DICTIONARY_BYTES = 32 * 1024
_MAX_PENDING_BLOCKS = 8
"""The maximum number of blocks of one layer that are held in memory."""

_HEADER = b"\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"
"""A gzip header without a file name, a time, or an operating system."""


class GzipWriter:
    """Compresses a tar archive into an empty file. The caller closes the file."""

    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self._hash = hashlib.sha256()
        self._compressed_size = 0
        self._checksum = 0
        self._buffer = bytearray()
        self._dictionary = b""
        self._pending: deque[Future[bytes]] = deque()
        self._emit(_HEADER)

    def write(self, content: bytes) -> None:
        self._buffer += content
        while len(self._buffer) >= _BLOCK_BYTES:
            self._submit(zlib_ng.Z_SYNC_FLUSH)

    def finish(self, archive: Layer) -> Layer:
        """End the stream, and return the compressed layer that corresponds to the uncompressed one."""
        self._submit(zlib_ng.Z_FINISH)
        while self._pending:
            self._emit(self._pending.popleft().result())
        self._emit(struct.pack("<II", self._checksum, archive.size % 2**32))
        digest = f"sha256:{self._hash.hexdigest()}"
        return replace(
            archive, digest=digest, size=self._compressed_size, media_type=GZIP_LAYER, uncompressed_size=archive.size
        )

    def _submit(self, flush_mode: int) -> None:
        block = bytes(self._buffer[:_BLOCK_BYTES])
        del self._buffer[:_BLOCK_BYTES]
        self._checksum = zlib_ng.crc32(block, self._checksum)
        self._pending.append(_pool().submit(_deflate, block, self._dictionary, flush_mode))
        self._dictionary = block[-_DICTIONARY_BYTES:]
        if len(self._pending) >= _MAX_PENDING_BLOCKS:
            self._emit(self._pending.popleft().result())

    def _emit(self, content: bytes) -> None:
        self._hash.update(content)
        self._file.write(content)
        self._compressed_size += len(content)


@cache
def _pool() -> ThreadPoolExecutor:
    return ThreadPoolExecutor(os.process_cpu_count(), thread_name_prefix="gzip")


def _deflate(block: bytes, dictionary: bytes, flush_mode: int) -> bytes:
    compressor = zlib_ng.compressobj(_LEVEL, wbits=-zlib_ng.MAX_WBITS, zdict=dictionary)
    return compressor.compress(block) + compressor.flush(flush_mode)
