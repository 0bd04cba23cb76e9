"""The fully qualified identifier of a Habitat package."""

import re
from dataclasses import dataclass

from webhook.common.text import quote_value
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.release import Package

_IDENT = re.compile(
    r"(?P<origin>[a-z0-9][a-z0-9_-]*)/(?P<name>[A-Za-z0-9_-][A-Za-z0-9._+-]*)"
    r"/(?P<version>[A-Za-z0-9][A-Za-z0-9._+~-]*)/(?P<release>[0-9]{14})",
    re.ASCII,
)


@dataclass(frozen=True, slots=True, order=True)
class Ident:
    """Identifies exactly one build of a package, as origin/name/version/release."""

    origin: str
    name: str
    version: str
    release: str

    def __str__(self) -> str:
        return f"{self.origin}/{self.name}/{self.version}/{self.release}"

    @classmethod
    def parse(cls, text: str) -> Ident:
        """Parse origin/name/version/release. Raises PackageError."""
        match = _IDENT.fullmatch(text)
        if not match:
            raise PackageError(
                f"{quote_value(text)} is not a release of a package; allowed: origin/name/version/release"
            )
        return cls(**match.groupdict())

    @property
    def folder(self) -> str:
        """The path of the package in an archive and in an image, without a leading slash."""
        return f"hab/pkgs/{self}"

    @property
    def package(self) -> Package:
        return Package(self.origin, self.name)

    def is_release_of(self, package: Package) -> bool:
        return (self.origin, self.name) == (package.origin, package.name) and package.version in ("", self.version)

    def file_name(self, target: str) -> str:
        """Return the standard name of the package's .hart file."""
        return f"{self.origin}-{self.name}-{self.version}-{self.release}-{target}.hart"
