"""Read an xz-compressed tar archive in one pass, with bounded memory."""

import contextlib
import io
import lzma
import tarfile
import threading
from collections.abc import Iterator
from typing import Any, BinaryIO, cast

from webhook.packages.images.progress import Advance

MAX_HEADER_BYTES = 64 * 1024
"""The maximum size of the headers of one file. `tarfile` would read headers of any declared size into memory."""

_USUAL_XZ_MEMORY_BYTES = 10 << 20
"""Enough for `xz -6`, which `hab pkg build` uses by default."""

_MAX_XZ_MEMORY_BYTES = 66 << 20
"""Enough for `xz -9`."""

_READ_BYTES = 128 * 1024
_large_dictionary_lock = threading.Lock()
"""Ensures that only one archive with a larger dictionary than usual is read at a time."""


class ArchiveError(Exception):
    """The archive cannot be read. The message is a clause that gives the cause."""


class Archive:
    """Iterates over the members of an archive. `read` returns the current member's content. Raises ArchiveError."""

    def __init__(self, content: BinaryIO) -> None:
        self._content = content
        self._headers = _HeaderReader(content)

    def __iter__(self) -> Iterator[tarfile.TarInfo]:
        try:
            tar = tarfile.TarFile(fileobj=cast("BinaryIO", self._headers))
            while member := tar.next():
                yield member
                # `tarfile` would keep every member and every global header.
                vars(tar)["members"].clear()
                vars(tar)["pax_headers"].clear()
                self._headers.remaining_bytes = MAX_HEADER_BYTES
        except (tarfile.TarError, ValueError) as error:
            raise ArchiveError(f"its tar archive is invalid: {error}") from None
        # `tarfile` treats a missing or invalid header as the end of the archive.
        if self._headers.last_read != bytes(tarfile.BLOCKSIZE):
            raise ArchiveError("its tar archive is incomplete")

    def read(self, size: int) -> bytes:
        block = self._content.read(size)
        self._headers.position += len(block)
        if len(block) != size:
            raise ArchiveError("its tar archive is incomplete")
        return block


@contextlib.contextmanager
def open_archive(file: BinaryIO, advance: Advance) -> Iterator[Archive]:
    """Open the archive that starts at the file's position. `advance` receives the number of bytes read."""
    lock = _large_dictionary_lock if _needs_large_dictionary(file) else contextlib.nullcontext()
    with lock, io.BufferedReader(_Decompressor(file, advance), _READ_BYTES) as content:
        yield Archive(content)


def _needs_large_dictionary(file: BinaryIO) -> bool:
    start = file.tell()
    try:
        lzma.LZMADecompressor(memlimit=_USUAL_XZ_MEMORY_BYTES).decompress(file.read(4096), max_length=1)
    except lzma.LZMAError:
        return True
    finally:
        file.seek(start)
    return False


class _Decompressor(io.RawIOBase):
    """Decompresses xz streams. Unlike `lzma.open`, it limits the memory that a stream can demand."""

    def __init__(self, file: BinaryIO, advance: Advance) -> None:
        self._file = file
        self._advance = advance
        self._stream = lzma.LZMADecompressor(memlimit=_MAX_XZ_MEMORY_BYTES)

    def readable(self) -> bool:
        return True

    def close(self) -> None:
        vars(self).pop("_stream", None)  # Free the dictionary before the next archive allocates its own.
        super().close()

    def readinto(self, buffer: Any) -> int:
        while True:
            compressed = self._stream.unused_data
            if self._stream.eof:
                self._stream = lzma.LZMADecompressor(memlimit=_MAX_XZ_MEMORY_BYTES)
            if self._stream.needs_input and not compressed:
                compressed = self._file.read(_READ_BYTES)
                self._advance(len(compressed))
                if not compressed:
                    return 0
            try:
                block = self._stream.decompress(compressed, max_length=len(buffer))
            except lzma.LZMAError as error:
                raise ArchiveError(f"it cannot be decompressed: {error}") from None
            if block:
                buffer[: len(block)] = block
                return len(block)


class _HeaderReader:
    """A forward-only file from which `tarfile` reads headers, up to a budget of `remaining_bytes`."""

    def __init__(self, content: BinaryIO) -> None:
        self._content = content
        self.position = 0
        self.remaining_bytes = MAX_HEADER_BYTES
        self.last_read = b""

    def tell(self) -> int:
        return self.position

    def seek(self, position: int) -> None:
        if position < self.position - 1:
            raise ArchiveError("a file in it has a negative size")
        while self.position < position and (block := self._content.read(min(position - self.position, _READ_BYTES))):
            self.position += len(block)

    def read(self, size: int) -> bytes:
        self.remaining_bytes -= size
        if size < 0 or self.remaining_bytes < 0:
            raise ArchiveError(f"a file in it has a header of more than {MAX_HEADER_BYTES // 1024} KiB")
        self.last_read = self._content.read(size)
        self.position += len(self.last_read)
        return self.last_read
