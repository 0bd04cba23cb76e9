"""Open .hart files, the signed archives of Habitat packages.

The header has four lines: the format, the key name, the hash function, and the signature. After an empty line comes an
xz-compressed tar archive, whose files are in hab/pkgs/<ident>.
"""

import base64
import binascii
import contextlib
import hashlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path

from webhook.packages.images.habitat.errors import CorruptFileError, PackageError
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.keys import PinnedKeys, PublicKey, parse_key_name
from webhook.packages.images.habitat.xz_archive import Archive, ArchiveError, open_archive
from webhook.packages.images.progress import Advance

_FORMAT = b"HART-1"
_HASH_NAME = b"BLAKE2b"
_MAX_HEADER_BYTES = 1024
_IDENT_PARTS = 6
"""The number of path segments in hab/pkgs/origin/name/version/release."""


@dataclass(frozen=True, slots=True)
class Hart:
    """A .hart file whose header has been parsed."""

    file: Path
    key_name: str
    """The name and revision of the signing key, such as "core-20160810182414"."""

    signature: bytes
    """A libsodium combined signature: 64 signature bytes, followed by the signed message."""

    archive_offset: int
    """The position in the file at which the compressed archive starts."""

    @classmethod
    def open(cls, file: Path, name: str = "") -> Hart:
        """Parse the header. Error messages use `name` instead of the path. Raises PackageError and OSError."""
        name = name or str(file)
        with file.open("rb") as content:
            header = content.read(_MAX_HEADER_BYTES)
        lines = header.split(b"\n", 5)
        file_format, key_name, hash_name, signature, empty = (*lines, *[b""] * 5)[:5]
        if (file_format.strip(), hash_name.strip(), empty.strip()) != (_FORMAT, _HASH_NAME, b"") or len(lines) < 6:
            raise CorruptFileError(f"{name} is not a Habitat package; expected a .hart file of the format HART-1")
        try:
            decoded = base64.b64decode(signature, validate=True)
            return cls(file, key_name.decode("ascii").strip(), decoded, len(header) - len(lines[5]))
        except binascii.Error, UnicodeDecodeError:
            raise CorruptFileError(f"{name} has a damaged signature; download it again") from None

    def is_signed_by(self, key: PublicKey) -> bool:
        with self.file.open("rb") as content:
            content.seek(self.archive_offset)
            computed = hashlib.file_digest(content, lambda: hashlib.blake2b(digest_size=32))
        return key.has_signed(self.signature, computed.hexdigest().encode())

    @contextlib.contextmanager
    def archive(self, advance: Advance = lambda _: None) -> Iterator[Archive]:
        """Open the archive for one sequential pass. Raises PackageError if it is corrupt.

        `advance` receives the number of bytes read from the file.
        """
        with self.file.open("rb") as content:
            content.seek(self.archive_offset)
            try:
                with open_archive(content, advance) as archive:
                    yield archive
            except ArchiveError as error:
                raise PackageError(f"{self.file} cannot be used, because {error}; build the package again") from None

    def ident(self) -> Ident:
        """Return the identifier of the package, taken from the paths in the archive. Raises PackageError."""
        with self.archive() as archive:
            for member in islice(archive, _IDENT_PARTS + 1):
                path = member.name.strip("/").split("/")
                if path[:2] == ["hab", "pkgs"] and len(path) >= _IDENT_PARTS:
                    return Ident.parse("/".join(path[2:_IDENT_PARTS]))
                if not member.isdir():
                    break
        raise PackageError(f"{self.file} has no package for Linux in hab/pkgs")


def open_verified(
    file: Path, ident: Ident, load_key: Callable[[str], PublicKey], pins: PinnedKeys, name: str = ""
) -> Hart:
    """Open a .hart file, and verify that the package's origin signed it. Raises PackageError.

    Error messages use `name` instead of the path.
    """
    name = name or str(file)
    hart = Hart.open(file, name)
    if parse_key_name(hart.key_name)[0] != ident.origin:
        raise PackageError(
            f"{name} is signed with {hart.key_name}, which is not a key of {ident.origin}; do not use it"
        )
    key = load_key(hart.key_name)
    pins.check(key)
    if not hart.is_signed_by(key):
        raise CorruptFileError(f"{name} does not match its signature by {hart.key_name}; download or build it again")
    return hart
