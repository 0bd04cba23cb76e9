"""Index the packages and public keys in local folders."""

import os
import re
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.hart import Hart
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.release import Package, release_sort_key


class LocalFolder:
    """A set of local .hart files and public keys, indexed by their standard file names.

    `name` identifies the folder in messages. `is_cache` marks a cache of `hab`, whose unusable files are skipped
    instead of reported. Otherwise, `on_unreadable` is called once for each such file that a search comes across.
    """

    def __init__(
        self,
        name: str,
        files: Iterable[Path],
        *,
        is_cache: bool = False,
        on_unreadable: Callable[[Path], None] = lambda _: None,
    ) -> None:
        self.name = name
        self.is_cache = is_cache
        self._on_unreadable = on_unreadable
        self._unreadable: set[Path] = set()
        self._files: dict[str, Path] = {}
        for file in files:
            if file.suffix in {".hart", ".pub"} and (not is_cache or os.access(file, os.R_OK)):
                self._files.setdefault(file.name, file)

    @classmethod
    def below(cls, folders: Sequence[Path], on_unreadable: Callable[[Path], None] = lambda _: None) -> LocalFolder:
        """Index the files in these folders and all of their subfolders."""
        files = (file for folder in folders for file in sorted(folder.rglob("*"), reverse=True))
        return cls(", ".join(map(str, folders)), files, on_unreadable=on_unreadable)

    def file(self, name: str) -> Path | None:
        return self._files.get(name)

    def releases(self, package: Package, target: str) -> list[Ident]:
        """Return the releases of a package, newest first.

        A file that cannot be read counts as the release in its name. So it causes an error if that release is needed,
        instead of being replaced by an older one.
        """
        prefix = re.escape(f"{package.origin}-{package.name}")
        pattern = re.compile(rf"{prefix}-(?P<version>.+)-(?P<release>[0-9]{{14}})-{target}\.hart")
        releases = []
        for name, file in self._files.items():
            if match := pattern.fullmatch(name):
                ident = self._read_ident(file, Ident(package.origin, package.name, **match.groupdict()), package)
                if ident and ident.is_release_of(package):
                    releases.append(ident)
        return sorted(releases, key=lambda ident: release_sort_key(f"{ident.version}-{ident.release}"), reverse=True)

    def _read_ident(self, file: Path, named: Ident, package: Package) -> Ident | None:
        """Return the release in a file. Names and versions can both contain dashes, so `named` is only a guess."""
        try:
            return Hart.open(file).ident()
        except PackageError, OSError:
            if self.is_cache:
                return None
        if file not in self._unreadable:
            self._unreadable.add(file)
            self._on_unreadable(file)
        # The "version" of core-redis-sentinel-9.0 would be sentinel-9.0.
        return named if package.version or re.match(r"v?[0-9]", named.version) else None
