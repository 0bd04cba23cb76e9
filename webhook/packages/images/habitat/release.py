"""Packages and their releases, and the image tags that `hab pkg export container` derives from them."""

import re
from dataclasses import dataclass
from typing import Any

from webhook.common.objects.image_reference import TAG
from webhook.common.text import quote_value
from webhook.inject.annotations.kinds import IDENT

_VERSION = re.compile(r"(?:[^0-9.]+(?=[0-9]))?([0-9]+(?:\.[0-9]+)*)?-?(.*)", re.DOTALL)
_DIGITS_AND_DOTS = re.compile(r"[0-9.]+")


class TagError(ValueError):
    """The version of a release cannot be used in an image tag. The message is a predicate about the release."""


@dataclass(frozen=True, slots=True, order=True)
class Package:
    """A package without a release. If `version` is set, only releases of that version match."""

    origin: str
    name: str
    version: str = ""

    def __str__(self) -> str:
        return "/".join(filter(None, (self.origin, self.name, self.version)))


@dataclass(frozen=True, slots=True)
class Release:
    """A version and its release number, which is a timestamp such as 20261102120000."""

    version: str
    number: str

    @property
    def tag(self) -> str:
        """The image tag, in lowercase as `hab pkg export container` writes it."""
        return f"{self.version}-{self.number}".lower()

    @classmethod
    def read(cls, metadata: Any, package: Package) -> Release:
        """Parse Builder's metadata for a package.

        Raises ValueError, whose message is a predicate about the metadata, such as "names no release".
        """
        ident = metadata.get("ident") if isinstance(metadata, dict) else None
        fields = ident if isinstance(ident, dict) else {}
        text = "/".join(str(fields.get(key, "")) for key in ("origin", "name", "version", "release"))
        try:
            origin, name, version, number = IDENT.parse(text).split("/")
        except ValueError:
            raise ValueError("names no release") from None
        if (origin, name) != (package.origin, package.name) or package.version not in ("", version):
            raise ValueError(f"is about {quote_value(text)}")
        return cls(version, number).validated()

    def validated(self) -> Release:
        """Return the release. Raises TagError if it does not form a valid image tag."""
        if not TAG.fullmatch(self.tag):
            allowed = 'at most 113 letters, digits, ".", "_" and "-"'
            raise TagError(f"is {quote_value(self.tag)}, which cannot be an image tag; use a version of {allowed}")
        return self


def is_sortable(version: str) -> bool:
    """Return whether Builder can sort a version.

    Its database splits the first number at the dots, and fails for an empty part, as in RELEASE.2026-01-01
    (habitat-sh/builder, components/builder-db: `version_array` in the migrations, and src/models/channel.rs).
    """
    numbers = (text.rstrip(".") for text in _DIGITS_AND_DOTS.findall(version))
    return all(next(filter(None, numbers), "0").split("."))


def release_sort_key(tag: str) -> tuple[list[int], bool, str, str]:
    """Return a key that sorts tags as Builder sorts releases: by version, and then by release number.

    Numeric parts are compared as numbers, a prefix such as "v" is ignored, and 1.0 is newer than 1.0-beta.
    """
    version, _, number = tag.rpartition("-")
    match = _VERSION.fullmatch(version)
    numbers, extension = match.groups() if match else (None, version)
    parts = [int(part) for part in (numbers or "0").split(".")]
    while parts and parts[-1] == 0:
        parts.pop()
    return parts, not extension, extension, number
