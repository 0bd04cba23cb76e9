"""Take packages and keys from a folder, without any network."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path

from webhook.annotations.problems import listed
from webhook.builder.release import Package, order
from webhook.images.hart import Hart
from webhook.images.keys import Key, Pins
from webhook.images.packages import Ident, PackageError
from webhook.images.source import verified

_ADVICE = "copy the files from /hab/cache/artifacts of a machine that has them, or leave out --from"


class Folder:
    """A folder with .hart files and keys under the names that Habitat gives them, also in folders below it.

    The folder /hab/cache of a machine with `hab` is one.
    """

    def __init__(self, folder: Path, target: str, pins: Pins) -> None:
        self._folder = folder
        self._target = target
        self._pins = pins
        self._files = {file.name: file for file in sorted(folder.rglob("*")) if file.suffix in {".hart", ".pub"}}

    def latest(self, package: Package, channel: str) -> Ident:
        """Return the latest release in the folder, which knows no channels."""
        del channel
        name = re.compile(rf"{re.escape(f'{package.origin}-{package.name}')}-.+-[0-9]{{14}}-{self._target}\.hart")
        found = [Hart.open(file).ident() for known, file in self._files.items() if name.fullmatch(known)]
        releases = [ident for ident in found if ident.is_of(package)]  # a name may also begin like that of another
        if not releases:
            raise PackageError(f"{self._folder} has no release of {package} for {self._target}; {_ADVICE}")
        return max(releases, key=lambda ident: order(f"{ident.version}-{ident.release}"))

    def get(self, idents: Iterable[Ident]) -> Mapping[Ident, Hart]:
        names = {ident: ident.file_name(self._target) for ident in sorted(set(idents))}
        missing = [name for name in names.values() if name not in self._files]
        if missing:
            raise PackageError(f"{self._folder} lacks {listed(missing)}; {_ADVICE}")
        return {ident: verified(self._files[name], ident, self._key, self._pins) for ident, name in names.items()}

    def _key(self, name: str) -> Key:
        file = self._files.get(f"{name}.pub")
        if file is None:
            raise PackageError(f"{self._folder} lacks {name}.pub, the key of a package; download it from Builder")
        return Key.read(file, name)
