"""Provide the verified packages and keys of a Builder, through a cache on disk."""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from urllib.parse import quote

from webhook.packages.images.habitat.builder_client import BuilderClient, NoReleaseError
from webhook.packages.images.habitat.builder_download import Downloader
from webhook.packages.images.habitat.errors import CorruptFileError, NotFoundError, PackageError
from webhook.packages.images.habitat.hart import Hart, open_verified
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.keys import PinnedKeys, PublicKey, parse_key_name
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.habitat.unpack import SizeLimit
from webhook.packages.images.parallel import map_in_parallel
from webhook.packages.images.progress import Advance, Progress, no_progress

_MAX_PARALLEL_DOWNLOADS = 4

_MAX_KEY_BYTES = 64 * 1024


def download_folder(cache: Path, builder_url: str) -> Path:
    """Return the folder in `cache` that has the packages and keys of a Builder."""
    return cache / quote(builder_url.rstrip("/").partition("://")[2], safe="")


class Depot:
    """The packages and keys of one Builder. Its methods raise BuilderError if Builder fails.

    Each Builder has its own folder in `cache`, because two Builders can have different keys and packages under the same
    names. Only verified files enter the cache. Downloaded bytes count against `limit`.
    """

    def __init__(
        self, builder: BuilderClient, cache: Path, pins: PinnedKeys, limit: SizeLimit, progress: Progress = no_progress
    ) -> None:
        self.builder = builder
        self._cache = download_folder(cache, builder.url)
        self._pins = pins
        self._limit = limit
        self._progress = progress
        self._downloader = Downloader(builder)

    def latest(self, package: Package, channels: Sequence[str]) -> Ident:
        """Return the latest release in the first of these channels that has one."""
        for channel in channels:
            with suppress(NoReleaseError):
                release = self.builder.latest(package, channel)
                return Ident(package.origin, package.name, release.version, release.number)
        raise self.builder.no_release_error(package, *channels)

    def fetch(self, idents: Iterable[Ident]) -> Mapping[Ident, Hart]:
        """Return the verified archive of each package, and download those that are not cached."""
        unique = sorted(set(idents))
        is_cached = all(self._cache_file(ident).exists() for ident in unique)
        with self._progress("Downloading", 0 if is_cached else None) as advance:
            harts = map_in_parallel(
                partial(self._fetch_one, advance=advance), unique, _MAX_PARALLEL_DOWNLOADS, self._downloader.stop
            )
        return dict(zip(unique, harts, strict=True))

    def key(self, name: str) -> PublicKey:
        """Return a public key, given its name with the revision. Raises NotFoundError."""
        origin, revision = parse_key_name(name)
        file = self._cache / f"{name}.pub"
        if file.exists():
            with suppress(PackageError):
                return PublicKey.read(file, name)
        size = 0.0

        def enforce_limit(size_delta: float) -> None:
            nonlocal size
            size += size_delta
            if size > _MAX_KEY_BYTES:
                raise PackageError(f"{self.builder.url} sent something other than the key {name}; check the address")

        path = ("origins", origin, "keys", revision)
        key = self._downloader.save(file, path, partial(PublicKey.read, name=name), enforce_limit)
        if key is None:
            raise NotFoundError(
                f"{self.builder.url} has no key {name}, which signed a package; request it from the origin's owners"
            )
        return key

    def _cache_file(self, ident: Ident) -> Path:
        return self._cache / ident.file_name(self.builder.target)

    def _fetch_one(self, ident: Ident, advance: Advance) -> Hart:
        file = self._cache_file(ident)
        if file.exists():
            with suppress(CorruptFileError):
                return open_verified(file, ident, self.key, self._pins)
            file.unlink(missing_ok=True)

        def on_progress(size_delta: float) -> None:
            self._limit.reserve(int(size_delta), ident)
            advance(size_delta)

        def verify(download: Path) -> Hart:
            return open_verified(download, ident, self.key, self._pins, name=f"{ident} from {self.builder.url}")

        hart = self._downloader.save(file, ("pkgs", *str(ident).split("/"), "download"), verify, on_progress)
        if hart is None:
            raise NotFoundError(
                f"{self.builder.url} has no {ident} for {self.builder.target}; {self.builder.not_found_advice}"
            )
        return replace(hart, file=file)
