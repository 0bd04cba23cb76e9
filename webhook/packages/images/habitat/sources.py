"""Find packages and keys in local folders first, and in Builder otherwise."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from webhook.common.commands import command
from webhook.common.text import list_names
from webhook.packages.images.habitat.builder_client import BuilderError, NoReleaseError
from webhook.packages.images.habitat.builder_depot import Depot
from webhook.packages.images.habitat.errors import CorruptFileError, NotFoundError
from webhook.packages.images.habitat.hart import Hart, open_verified
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.keys import PinnedKeys, PublicKey, parse_key_name
from webhook.packages.images.habitat.local_folder import LocalFolder
from webhook.packages.images.habitat.release import Package

_OFFLINE_ADVICE = "copy the files from /hab/cache/artifacts of a machine that has them, or leave out --offline"


@dataclass(frozen=True, slots=True)
class Sources:
    """The sources of packages for one platform."""

    target: str
    pins: PinnedKeys
    folders: Sequence[LocalFolder] = ()
    """The local folders, in search order."""

    depot: Depot | None = None
    """The packages in Builder, or None to work offline."""

    explicit_files: Mapping[Ident, Path] = field(default_factory=dict)
    """The .hart files that the user named. They do not need their standard file names."""

    override_advice: str = "add --supervisor"
    """How the user can select a Supervisor. Error messages append the version to this text."""

    downloads: LocalFolder | None = None
    """The earlier downloads from Builder, which take its place offline."""

    def local_releases(self, package: Package) -> list[Ident]:
        """Return the local releases of a package, in folder order and newest first within each folder."""
        return [ident for folder in self.folders for ident in folder.releases(package, self.target)]

    def latest(self, package: Package, *channels: str) -> Ident:
        """Return the latest local release, or else that of the first channel that has one.

        Raises NotFoundError and BuilderError.
        """
        if releases := self.local_releases(package):
            return releases[0]
        if self.depot:
            with self.explain_builder_errors(f"a release of {package}"):
                return self.depot.latest(package, channels)
        if self.downloads and (releases := self.downloads.releases(package, self.target)):
            return releases[0]
        raise NotFoundError(
            f"{self._local_store_name} has no release of {package} for {self.target}; {_OFFLINE_ADVICE}"
        )

    def get(self, idents: Iterable[Ident]) -> Mapping[Ident, Hart]:
        """Return the verified archive of each package. Raises PackageError and BuilderError."""
        local = {ident: self._open_local(ident) for ident in sorted(set(idents))}
        harts = {ident: hart for ident, hart in local.items() if hart}
        missing = [ident for ident in local if ident not in harts]
        if not missing:
            return harts
        names = list_names([ident.file_name(self.target) for ident in missing])
        if not self.depot:
            raise NotFoundError(f"{self._local_store_name} lacks {names}; {_OFFLINE_ADVICE}")
        with self.explain_builder_errors(names):
            return {**harts, **self.depot.fetch(missing)}

    @contextmanager
    def explain_builder_errors(self, missing: str) -> Iterator[None]:
        """If there are local folders, add to an error of Builder what they lack. A user may not expect a request."""
        try:
            yield
        except BuilderError as error:
            if self.folders and not isinstance(error, NoReleaseError):
                error.args = (f"{self._local_store_name} lacks {missing}, and {error}",)
            raise

    @property
    def _folders_and_downloads(self) -> Sequence[LocalFolder]:
        return [*self.folders, self.downloads] if self.downloads else self.folders

    @property
    def _local_store_name(self) -> str:
        return f"the local package store ({', '.join(folder.name for folder in self._folders_and_downloads)})"

    def _open_local(self, ident: Ident) -> Hart | None:
        if ident in self.explicit_files:
            return open_verified(self.explicit_files[ident], ident, self._load_key, self.pins)
        for folder in self._folders_and_downloads:
            if file := folder.file(ident.file_name(self.target)):
                # An interrupted `hab` can leave a corrupt file in its cache. Builder has another copy.
                with suppress(*([CorruptFileError] if folder.is_cache and self.depot else [])):
                    return open_verified(file, ident, self._load_key, self.pins)
        return None

    def _load_key(self, name: str) -> PublicKey:
        for folder in self._folders_and_downloads:
            if file := folder.file(f"{name}.pub"):
                return PublicKey.read(file, name)
        cause = ""
        if self.depot:
            try:
                return self.depot.key(name)
            except (NotFoundError, BuilderError) as error:
                cause = f", and Builder did not send it ({error})"
        export = command("hab origin key export {} --type public", parse_key_name(name)[0])
        raise NotFoundError(
            f"{self._local_store_name} lacks {name}.pub, the key that signed a package{cause}; save the output of "
            f"`{export}` under that name next to the package"
        )
