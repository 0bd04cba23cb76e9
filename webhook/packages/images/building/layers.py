"""Write packages into layers. Each package gets its own layer unless the image would have too many."""

from collections.abc import Mapping
from functools import partial
from pathlib import Path, PurePosixPath

from webhook.packages.images.habitat.contents import PackageContents
from webhook.packages.images.habitat.hart import Hart
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.unpack import Entry, SizeLimit, unpack
from webhook.packages.images.oci.compress import GzipWriter
from webhook.packages.images.oci.image import Layer
from webhook.packages.images.oci.tarball import FILE, FOLDER, HARD_LINK, SYMBOLIC_LINK, Tarball
from webhook.packages.images.progress import Advance

MAX_PACKAGE_LAYERS = 100
"""Container runtimes support about 127 layers. The rest is left for images that build on this one."""

GROUP_WRITABLE_MODE = 0o775
"""The mode of folders that no package defines. A non-root Supervisor is in group 0 and must be able to write."""

_MAX_MTIME = 2**33 - 1


def group_into_layers(sizes: Mapping[Ident, int], max_layers: int = MAX_PACKAGE_LAYERS) -> list[tuple[Ident, ...]]:
    """Return the packages of each layer.

    If there are too many packages, the smallest ones share layers. Packages that one origin built in the same month are
    grouped, because they will probably change together again.
    """
    by_size = sorted(sizes, key=lambda ident: (sizes[ident], ident))
    by_month: dict[tuple[str, str], list[Ident]] = {}
    shared_count = 0
    while len(by_size) - shared_count + len(by_month) > max_layers and shared_count < len(by_size):
        ident = by_size[shared_count]
        by_month.setdefault((ident.origin, ident.release[:6]), []).append(ident)
        shared_count += 1
    shared = [tuple(sorted(group)) for group in by_month.values()]
    if len(shared) > max_layers:
        shared = [tuple(sorted(by_size))]
    return sorted([*shared, *((ident,) for ident in by_size[shared_count:])])


def write_package_layer(
    harts: Mapping[Ident, Hart], file: Path, limit: SizeLimit, *, is_service: bool, advance: Advance
) -> tuple[Layer, list[PackageContents]]:
    """Write packages into one layer, and return it with their metadata. Raises PackageError and OSError.

    The layer of the service also gets links in /bin to its programs. `advance` receives the number of bytes read from
    the .hart files.
    """
    packages = [PackageContents(ident, keeps_templates=is_service) for ident in harts]
    with file.open("wb") as content:
        compressed = GzipWriter(content)
        tarball = Tarball(compressed)
        for contents in packages:
            tarball.add_folders(str(PurePosixPath(contents.ident.folder).parent), GROUP_WRITABLE_MODE)
            unpack(harts[contents.ident], contents, limit, partial(_add_entry, tarball), advance)
        if is_service:
            add_program_links(
                tarball, {name: path for contents in packages for name, path in contents.programs.items()}
            )
        return compressed.finish(tarball.finish(file, tuple(map(str, harts)))), packages


def add_program_links(tarball: Tarball, programs: Mapping[str, str]) -> None:
    """Add a link in /bin for each program. `programs` maps names to absolute paths."""
    tarball.add_folders("bin", 0o755)
    for name, path in sorted(programs.items()):
        tarball.add(f"bin/{name}", SYMBOLIC_LINK, 0o777, link=path)


def _add_entry(tarball: Tarball, entry: Entry) -> None:
    member, kind = entry.member, entry.kind
    mode = member.mode & 0o7777
    if kind == FOLDER:
        mode = mode & ~0o070 | (mode & 0o700) >> 3  # The group gets the owner's permissions.
    tarball.add(
        member.name.strip("/"),
        kind,
        mode,
        time=int(min(member.mtime, _MAX_MTIME)) if member.mtime > 0 else 0,
        link=member.linkname.lstrip("/") if kind == HARD_LINK else member.linkname,
        size=member.size if kind == FILE else 0,
        content=entry.content,
    )
