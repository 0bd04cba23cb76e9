"""Stream the files of a package, reject unsafe ones, and collect the package's metadata."""

import io
import tarfile
import threading
from collections.abc import Callable
from dataclasses import dataclass

from webhook.common.text import quote_value
from webhook.packages.images.habitat.contents import PackageContents
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.hart import Hart
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.oci.tarball import FILE, FOLDER, HARD_LINK, SYMBOLIC_LINK, Readable
from webhook.packages.images.progress import Advance

_MAX_NAME_MEMORY_BYTES = 48 << 20
"""The memory budget for the file names of one package. It is enough for about 400,000 files."""

_NAME_OVERHEAD_BYTES = 64
_KINDS = {
    tarfile.REGTYPE: FILE,
    tarfile.AREGTYPE: FILE,
    tarfile.LNKTYPE: HARD_LINK,
    tarfile.SYMTYPE: SYMBOLIC_LINK,
    tarfile.DIRTYPE: FOLDER,
}


class SizeLimit:
    """A byte budget that all packages of one image share. `advice` tells the user how to raise it."""

    def __init__(self, max_bytes: int, advice: str) -> None:
        self.max_bytes = max_bytes
        self._advice = advice
        self._used_bytes = 0
        self._lock = threading.Lock()

    def reserve(self, size: int, ident: Ident) -> None:
        """Count bytes against the budget. Raises PackageError if it is exceeded."""
        with self._lock:
            self._used_bytes += size
            if self._used_bytes > self.max_bytes:
                raise self._exceeded_error(ident)

    def _exceeded_error(self, ident: Ident) -> PackageError:
        limit = f"{self.max_bytes / 2**30:g} GiB" if self.max_bytes >= 2**30 else f"{self.max_bytes / 2**20:g} MiB"
        return PackageError(f"with {ident}, the image is larger than the limit of {limit} unpacked; {self._advice}")


@dataclass(frozen=True, slots=True)
class Entry:
    """A file, folder, or link in a package. The content of a file can be read only until the next entry."""

    member: tarfile.TarInfo
    kind: bytes
    content: Readable | None


def unpack(
    hart: Hart,
    contents: PackageContents,
    limit: SizeLimit,
    write: Callable[[Entry], None] = lambda _: None,
    advance: Advance = lambda _: None,
) -> None:
    """Pass each entry of a package to `write`, and fill in `contents`. Raises PackageError and OSError.

    `advance` receives the number of bytes read from the .hart file.
    """
    ident = contents.ident
    symbolic_links: set[str] = set()
    name_memory = 0
    with hart.archive(advance) as archive:
        for member in archive:
            name_memory += len(member.name.removeprefix(ident.folder)) + _NAME_OVERHEAD_BYTES
            if name_memory > _MAX_NAME_MEMORY_BYTES:
                raise PackageError(f"{hart.file} has too many files; allowed: about 400,000 in one package")
            limit.reserve(tarfile.BLOCKSIZE + max(member.size, 0), ident)
            if member.isdir() and ident.folder.startswith(f"{member.name.strip('/')}/"):
                continue  # This is a parent of the package folder.
            path = _relative_path(member.name, ident, symbolic_links, hart)
            kind = _KINDS.get(member.type)
            is_invalid_link = kind == HARD_LINK and not _relative_path(member.linkname, ident, symbolic_links, hart)
            if kind is None or is_invalid_link or member.issparse() or member.size < 0:
                raise PackageError(
                    f"{hart.file} has {quote_value(member.name)}, which is neither a file, a folder, nor a link"
                )
            if kind == SYMBOLIC_LINK or (kind == HARD_LINK and _normalize_path(member.linkname) in symbolic_links):
                symbolic_links.add(_normalize_path(member.name))
            if kind != FOLDER and path:
                contents.add_file(path)
            content: Readable | None = archive if kind == FILE else None
            if kind == FILE and contents.wants_text(path, member.size):
                text = archive.read(member.size)
                contents.add_text(path, text)
                content = io.BytesIO(text)
            write(Entry(member, kind, content))


def _normalize_path(name: str) -> str:
    return "/".join(part for part in name.split("/") if part not in ("", "."))


def _relative_path(name: str, ident: Ident, symbolic_links: set[str], hart: Hart) -> str:
    """Return a path relative to the package folder, or "" for the folder itself.

    Raises PackageError for a path outside of it. An origin's signature must not let it overwrite other packages.
    """
    path = name.strip("/")
    is_outside = not f"{path}/".startswith(f"{ident.folder}/") or ".." in path.split("/")
    parent = _normalize_path(path) if symbolic_links else ""
    while not is_outside and len(parent) > len(ident.folder):
        parent = parent.rpartition("/")[0]
        is_outside = parent in symbolic_links
    if is_outside:
        raise PackageError(
            f"{hart.file} has {quote_value(name)}, which is not in the folder of {ident}; do not use this package"
        )
    return path.removeprefix(ident.folder).lstrip("/")
