"""Read .hart files, the signed archives of Habitat packages.

Four lines name the format, the key, the hash function, and the signature. An empty line follows, and then a tar archive
that is compressed with xz. Its folder is hab/pkgs/<ident>.
"""

from __future__ import annotations

import base64
import binascii
import contextlib
import hashlib
import lzma
import tarfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO, cast

from webhook.builder.download import Advance
from webhook.images.keys import Key
from webhook.images.packages import DamagedError, Ident, PackageError

_FORMAT = b"HART-1"
_HASH = b"BLAKE2b"
_MOST_HEADER = 1024
_BLOCK = 1024 * 1024
_IDENT_PARTS = 6
"""The number of parts in a path up to the release of the package."""


@dataclass(frozen=True, slots=True)
class Hart:
    """A .hart file whose header has been read.

    key: the name and revision of the key that signed it, such as "core-20160810182414".
    signature: as libsodium attaches it: 64 bytes, and then the text that they sign.
    start: where the compressed archive begins.
    """

    file: Path
    key: str
    signature: bytes
    start: int

    @classmethod
    def open(cls, file: Path) -> Hart:
        """Read the header. Raises PackageError, and OSError."""
        with file.open("rb") as content:
            header = content.read(_MOST_HEADER)
        lines = header.split(b"\n", 5)
        form, key, function, signature, empty = (*lines, *[b""] * 5)[:5]
        if (form.strip(), function.strip(), empty.strip()) != (_FORMAT, _HASH, b"") or len(lines) < 6:
            raise DamagedError(f"{file} is not a Habitat package; expected a .hart file of the format HART-1")
        try:
            signed = base64.b64decode(signature, validate=True)
            return cls(file, key.decode("ascii").strip(), signed, len(header) - len(lines[5]))
        except (binascii.Error, UnicodeDecodeError):
            raise DamagedError(f"{file} has a damaged signature; download it again") from None

    def verify(self, key: Key) -> None:
        """Check that the key has signed the content. Raises PackageError."""
        with self.file.open("rb") as content:
            content.seek(self.start)
            computed = hashlib.file_digest(content, lambda: hashlib.blake2b(digest_size=32))
        if not key.has_signed(self.signature, computed.hexdigest().encode()):
            raise DamagedError(f"{self.file} is not what {self.key} has signed; download it again")

    @contextlib.contextmanager
    def archive(self, advance: Advance = lambda _: None) -> Iterator[tarfile.TarFile]:
        """Open the archive in it, to be read once from the beginning. Raises PackageError where it is damaged.

        advance: is called with the number of bytes read from the file.
        """
        with self.file.open("rb") as content:
            content.seek(self.start)
            try:
                with (
                    lzma.open(cast("BinaryIO", _Counted(content, advance))) as plain,
                    tarfile.open(fileobj=plain, mode="r|", bufsize=_BLOCK) as archive,
                ):
                    yield archive
            except (lzma.LZMAError, EOFError, tarfile.TarError) as error:
                raise PackageError(f"{self.file} is damaged ({error}); download it again") from None

    def ident(self) -> Ident:
        """Return the package that is in it. Raises PackageError."""
        with self.archive() as archive:
            for member in archive:
                parts = member.name.strip("/").split("/")
                if parts[:2] == ["hab", "pkgs"] and len(parts) >= _IDENT_PARTS:
                    return Ident.parse("/".join(parts[2:_IDENT_PARTS]))
                if not member.isdir():
                    break
        raise PackageError(f"{self.file} has no package for Linux in hab/pkgs")


class _Counted:
    """A file that reports how much of it is read."""

    def __init__(self, file: BinaryIO, advance: Advance) -> None:
        self._file = file
        self._advance = advance

    def read(self, size: int) -> bytes:
        block = self._file.read(size)
        self._advance(len(block))
        return block
