"""Parse and validate container image references, and read the Habitat release in their tags."""

import re
from dataclasses import dataclass

DOCKER_HUB = "docker.io"
TAG = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}", re.ASCII)
_DOCKER_HUB_ALIASES = frozenset({"index.docker.io", "registry-1.docker.io"})
_PATH = re.compile(r"[a-z0-9]+(?:[._-]+[a-z0-9]+)*(?:/[a-z0-9]+(?:[._-]+[a-z0-9]+)*)*", re.ASCII)
_MAX_PATH_LENGTH = 255
_HOST = re.compile(r"(?:[A-Za-z0-9.-]+|\[[0-9a-fA-F:.]+\])(?::(?P<port>[0-9]+))?")
_RELEASE_TAG = re.compile(r"[^-].*-(?P<release>[0-9]{14})")
_MAJOR_VERSION = re.compile(r"[0-9]{1,9}")


def registry_name(host: str) -> str:
    """Return the canonical name of a registry. Docker Hub has several aliases."""
    return DOCKER_HUB if host in _DOCKER_HUB_ALIASES else host


def is_registry(host: str) -> bool:
    """Return whether a text is a valid registry host, with or without a port."""
    match = _HOST.fullmatch(host)
    return match is not None and int(match["port"] or 0) <= 65535


@dataclass(frozen=True, slots=True)
class ImageReference:
    """An image reference: `[registry[:port]/]path[:tag][@digest]`. `name` is the part before the tag."""

    name: str
    tag: str
    digest: str

    @classmethod
    def parse(cls, text: str) -> ImageReference:
        rest, _, digest = text.partition("@")
        folder, slash, last = rest.rpartition("/")
        last, _, tag = last.partition(":")  # A colon before the last slash belongs to the registry's port.
        return cls(folder + slash + last, tag, digest)

    @property
    def registry(self) -> str:
        """The registry with its port, such as "registry.example.com:5000". The default is "docker.io"."""
        return registry_name(self._host or DOCKER_HUB)

    @property
    def path(self) -> str:
        """The name without the registry."""
        return self.name.removeprefix(f"{self._host}/")

    @property
    def repository(self) -> str:
        """The repository path in the registry's API. Docker Hub keeps its official images in `library`."""
        return self.path if "/" in self.path or self.registry != DOCKER_HUB else f"library/{self.path}"

    @property
    def has_valid_name(self) -> bool:
        path = self.repository
        return is_registry(self.registry) and len(path) <= _MAX_PATH_LENGTH and _PATH.fullmatch(path) is not None

    @property
    def full_name(self) -> str:
        """The name and tag as container runtimes store them, which always includes the registry."""
        return f"{self.registry}/{self.repository}:{self.tag}"

    @property
    def _host(self) -> str:
        first, slash, _ = self.name.partition("/")
        return first if slash and (set(".:") & set(first) or first == "localhost") else ""

    @property
    def package(self) -> str | None:
        """The last two path segments, or None. In a default image name, they are the package's `origin/name`."""
        path = self.path.split("/")
        return "/".join(path[-2:]) if len(path) > 1 else None

    def with_tag(self, tag: str) -> str:
        return f"{self.name}:{tag}"


def major_version(version: str) -> int | None:
    """Return the number with which a version or an image tag begins, or None if there is none."""
    match = _MAJOR_VERSION.match(version)
    return int(match[0]) if match else None


def release_number(tag: str) -> str:
    """Return the release number in a `<version>-<release>` tag, or "" if the tag has another form."""
    match = _RELEASE_TAG.fullmatch(tag)
    return match["release"] if match else ""
