"""Take packages and keys from Builder, and keep them in the user's cache."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from urllib.parse import quote

from webhook.builder.client import Builder
from webhook.builder.download import Advance, Downloads, Progress, unseen
from webhook.builder.release import Package
from webhook.images.hart import Hart
from webhook.images.keys import Key, Pins, parts
from webhook.images.packages import DamagedError, Ident, PackageError
from webhook.images.parallel import each
from webhook.images.source import verified

_TOGETHER = 4
"""How many packages are downloaded at the same time."""


class Depot:
    """The packages of one Builder. Raises BuilderError where Builder fails.

    cache: a folder, in which each Builder has its own, because another one may have other keys and packages under the
    same names.
    """

    def __init__(self, builder: Builder, cache: Path, pins: Pins, progress: Progress = unseen) -> None:
        self._builder = builder
        self._cache = cache / quote(builder.url.partition("://")[2], safe="")
        self._pins = pins
        self._progress = progress
        self._downloads = Downloads(builder)

    def latest(self, package: Package, channel: str) -> Ident:
        release = self._builder.latest(package, channel)
        return Ident(package.origin, package.name, release.version, release.number)

    def get(self, idents: Iterable[Ident]) -> Mapping[Ident, Hart]:
        self._cache.mkdir(mode=0o700, parents=True, exist_ok=True)
        wanted = sorted(set(idents))
        missing = sum(not self._file(ident).exists() for ident in wanted)
        with self._progress("Downloading", missing) as advance:
            found = each(partial(self._get, advance=advance), wanted, _TOGETHER, self._downloads.stop.set)
        return dict(zip(wanted, found, strict=True))

    def _file(self, ident: Ident) -> Path:
        return self._cache / ident.file_name(self._builder.target)

    def _get(self, ident: Ident, advance: Advance) -> Hart:
        file = self._file(ident)
        if file.exists():
            with suppress(DamagedError):
                return verified(file, ident, self._key, self._pins)
        if not self._downloads.save(file, "pkgs", *str(ident).split("/"), "download", advance=advance):
            where = f"{self._builder.url} has no {ident} for {self._builder.target}"
            raise PackageError(f"{where}; {self._builder.advice}")
        return verified(file, ident, self._key, self._pins)

    def _key(self, name: str) -> Key:
        file = self._cache / f"{name}.pub"
        if file.exists():
            with suppress(PackageError):
                return Key.read(file, name)
        origin, revision = parts(name)
        if not self._downloads.save(file, "origins", origin, "keys", revision):
            raise PackageError(f"{self._builder.url} has no key {name}, which signed a package; ask its origin for it")
        return Key.read(file, name)
