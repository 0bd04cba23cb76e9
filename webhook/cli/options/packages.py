"""The argument and options with which `image` and `new` find a package, first in local files and then in Builder."""

import contextlib
import errno
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import click
from click.core import ParameterSource

from webhook.cli.options.builder import builder_client, builder_options, builder_url, checked_as
from webhook.cli.options.common import combine_options, parsed_by
from webhook.cli.output.progress import progress
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import note
from webhook.inject.annotations.kinds import CHANNEL, IDENT
from webhook.packages.images.cache import user_cache
from webhook.packages.images.habitat.builder_client import BuilderClient, BuilderError, UnreachableError
from webhook.packages.images.habitat.builder_depot import Depot, download_folder
from webhook.packages.images.habitat.builder_lookup import find_latest
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.keys import PinnedKeys
from webhook.packages.images.habitat.local_build import LocalBuild, find_build, is_build_output
from webhook.packages.images.habitat.local_folder import LocalFolder
from webhook.packages.images.habitat.local_hab import hab_cache
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.habitat.sources import Sources
from webhook.packages.images.habitat.unpack import SizeLimit

DEFAULT_MAX_GIB = 50

_WITHOUT_THIS_BUILDER = (
    "To use another Builder, set HAB_BLDR_URL. To work without one, name a .hart file, or a directory with --from"
)


def _parse_package(text: str) -> str | Path:
    """Return a package identifier, or the path of a local build."""
    path = Path(text)
    try:
        return path if is_build_output(path) or path.suffix == ".hart" else IDENT.parse(text)
    except ValueError as error:
        if text and path.exists():
            return path
        raise ValueError(
            f"{error}, and there is no such file; {IDENT.allowed}; or a .hart file, a results directory, or its "
            "last_build.env"
        ) from None
    except OSError as error:
        raise ValueError(f"{text} cannot be read: {error.strerror}") from None


package_options = combine_options(
    click.argument("package", metavar="PACKAGE", type=click.Path(readable=False), callback=parsed_by(_parse_package)),
    click.option(
        "--channel",
        default="",
        envvar="HAB_BLDR_CHANNEL",
        show_envvar=True,
        callback=checked_as(CHANNEL),
        help="Builder channel to take the package from.  [default: stable, or else base]",
    ),
    builder_options,
    click.option(
        "--from",
        "folders",
        multiple=True,
        type=click.Path(exists=True, file_okay=False, path_type=Path),
        metavar="DIRECTORY",
        help="Look for .hart files and keys in this directory first. Can be repeated.",
    ),
)

PACKAGE_HELP = (
    "PACKAGE is ORIGIN/NAME[/VERSION[/RELEASE]], a .hart file, the results directory of `hab pkg build`, or its "
    "last_build.env."
)


@dataclass(frozen=True, slots=True)
class PackageOptions:
    """The values of `package_options`."""

    package: str | Path
    channel: str
    builder: str
    target: str
    folders: Sequence[Path]

    @property
    def is_local(self) -> bool:
        """Whether the user named local files."""
        return isinstance(self.package, Path) or bool(self.folders)

    def client(self, target: str = "") -> BuilderClient:
        return builder_client(self.builder, target or self.target)

    def find(self, pins: PinnedKeys, download_limit: SizeLimit | None) -> tuple[Ident, Sources]:
        """Resolve the package to a release, and return it with the sources to read packages from.

        If `download_limit` is None, earlier downloads take the place of Builder. Raises PackageError, BuilderError, and
        OSError.
        """
        build = find_build(self.package) if isinstance(self.package, Path) else None
        sources = self.sources(pins, download_limit, build, _note_unreadable)
        if not download_limit:
            cache = cache_directory()
            with self._builder_is_optional():
                folder = download_folder(cache, builder_url(self.builder))
                sources = replace(sources, downloads=LocalFolder(str(folder), folder.glob("*"), is_cache=True))
        if build:
            note(*filter(None, [build.warning]))
            return build.ident, sources
        origin, name, *version_and_release = str(self.package).split("/")
        if len(version_and_release) > 1:
            return Ident.parse(str(self.package)), sources
        package = Package(origin, name, *version_and_release)
        if sources.depot and not sources.local_releases(package):
            with sources.explain_builder_errors(f"a release of {package}"):
                return Ident.parse(find_latest(sources.depot.builder, package, self.channel)[0]), sources
        return sources.latest(package, self.channel), sources

    def sources(
        self,
        pins: PinnedKeys,
        download_limit: SizeLimit | None,
        build: LocalBuild | None = None,
        on_unreadable: Callable[[Path], None] = lambda _: None,
    ) -> Sources:
        """Return the sources of packages in search order: the local build, --from, hab's cache, and Builder."""
        target_is_default = click.get_current_context().get_parameter_source("target") is ParameterSource.DEFAULT
        target = build.target if build and build.target and target_is_default else self.target
        results = [build.file.parent] if build else []
        folders = [LocalFolder(str(path), sorted(path.iterdir()), on_unreadable=on_unreadable) for path in results]
        folders += [LocalFolder.below(self.folders, on_unreadable)] if self.folders else []
        # hab's cache is searched only for local or offline builds. Otherwise, the same command would build different
        # images on different machines.
        folders += [hab_cache()] if self.is_local or not download_limit else []
        depot = None
        if download_limit:
            cache = cache_directory()
            with self._builder_is_optional():
                depot = Depot(self.client(target), cache, pins, download_limit, progress)
        return Sources(target, pins, folders, depot, {build.ident: build.file} if build else {})

    @contextlib.contextmanager
    def _builder_is_optional(self) -> Iterator[None]:
        """Continue without Builder if its settings cannot be used, but the user has named local files."""
        try:
            yield
        except CommandError as error:
            if not self.is_local:
                raise
            note(f"only local files are used: {error.message}")


def _note_unreadable(file: Path) -> None:
    note(f"{file} cannot be read as a package, and is ignored unless it is needed")


def cache_directory() -> Path:
    try:
        return user_cache()
    except RuntimeError:
        raise CommandError("you have no home folder; set XDG_CACHE_HOME to a folder for downloads and layers") from None


@contextlib.contextmanager
def package_errors() -> Iterator[None]:
    """Turn errors from packages, Builder, and the file system into a CommandError."""
    try:
        yield
    except BrokenPipeError:  # The reader of standard output has exited, and click handles that quietly.
        raise
    except OSError as error:
        advice = "; free some, or set XDG_CACHE_HOME to a folder that has more" if error.errno == errno.ENOSPC else ""
        raise CommandError(f"{error}{advice}") from None
    except UnreachableError as error:
        raise CommandError(f"{error}. {_WITHOUT_THIS_BUILDER}") from None
    except (PackageError, BuilderError) as error:
        raise CommandError(str(error)) from None
