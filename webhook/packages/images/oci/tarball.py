"""Write the tar archive of a layer. The same content produces the same bytes with every Python version.

Long names use the GNU tar extension. All entries are owned by root.
"""

import hashlib
from pathlib import Path
from typing import Protocol

from webhook.packages.images.oci.image import Layer

FILE, HARD_LINK, SYMBOLIC_LINK, FOLDER = b"0", b"1", b"2", b"5"

_BLOCK_BYTES = 512
_CHUNK_BYTES = 256 * 1024
_NAME_BYTES = 100
_LONG_NAME, _LONG_LINK = b"L", b"K"
_MAX_OCTAL = 8**11


class Readable(Protocol):
    def read(self, size: int, /) -> bytes: ...


class Writable(Protocol):
    def write(self, content: bytes, /) -> object: ...


def _encode_number(value: int) -> bytes:
    """Encode a size or time for a header. Values of 8 GiB and above use the binary format."""
    return b"%011o\0" % value if value < _MAX_OCTAL else (1 << 95 | value).to_bytes(12, "big")


def _header(name: bytes, kind: bytes, mode: int, size: int, time: int, link: bytes) -> bytes:
    start = b"".join(
        (
            name[:_NAME_BYTES].ljust(_NAME_BYTES, b"\0"),
            b"%07o\0" % mode,
            b"0000000\0" * 2,
            _encode_number(size),
            _encode_number(time),
        )
    )
    end = (kind + link[:_NAME_BYTES].ljust(_NAME_BYTES, b"\0") + b"ustar  \0").ljust(
        _BLOCK_BYTES - len(start) - 8, b"\0"
    )
    checksum = sum(start) + 8 * ord(" ") + sum(end)
    return start + b"%06o\0 " % checksum + end


class Tarball:
    """Writes a layer to an empty file. The caller closes the file."""

    def __init__(self, file: Writable) -> None:
        self._file = file
        self._hash = hashlib.sha256()
        self._size = 0
        self._folders: set[str] = set()

    def add(
        self,
        name: str,
        kind: bytes,
        mode: int,
        *,
        time: int = 0,
        link: str = "",
        size: int = 0,
        content: Readable | None = None,
    ) -> None:
        """Add a file, folder, or link. `name` has no leading slash. A file's `content` has `size` bytes."""
        path, target = _encode_name(name + "/" * (kind == FOLDER)), _encode_name(link)
        for value, marker in ((target, _LONG_LINK), (path, _LONG_NAME)):
            if len(value) > _NAME_BYTES:
                self._write(_header(b"././@LongLink", marker, 0o644, len(value) + 1, 0, b""))
                self._write(_padded(value + b"\0"))
        self._write(_header(path, kind, mode, size, time, target))
        if content:
            self._copy(content, size)

    def add_text(self, name: str, mode: int, text: str) -> None:
        content = text.encode()
        self.add(name, FILE, mode, size=len(content))
        self._write(_padded(content))

    def add_folders(self, name: str, mode: int) -> None:
        """Add a folder and its parents, skipping those that this method has already added."""
        parts = name.split("/")
        for end in range(1, len(parts) + 1):
            folder = "/".join(parts[:end])
            if folder not in self._folders:
                self._folders.add(folder)
                self.add(folder, FOLDER, mode)

    def finish(self, file: Path, packages: tuple[str, ...] = ()) -> Layer:
        """End the archive, and return it as a layer that is stored in `file`."""
        self._write(bytes(2 * _BLOCK_BYTES))
        digest = f"sha256:{self._hash.hexdigest()}"
        return Layer(file, digest, digest, self._size, packages)

    def _copy(self, content: Readable, size: int) -> None:
        remaining = size
        while remaining:
            block = content.read(min(remaining, _CHUNK_BYTES))
            if not block:
                raise EOFError("a file in the archive is too short")
            self._write(block)
            remaining -= len(block)
        self._write(bytes(-size % _BLOCK_BYTES))

    def _write(self, content: bytes) -> None:
        self._hash.update(content)
        self._file.write(content)
        self._size += len(content)


def _encode_name(name: str) -> bytes:
    return name.encode("utf-8", "surrogateescape")


def _padded(content: bytes) -> bytes:
    return content + bytes(-len(content) % _BLOCK_BYTES)
