"""Restrict requests to allowed registries, and check whether images exist in them.

Anyone who can create a workload chooses its image name. To keep them from directing requests to arbitrary hosts, only
registries that the administrator lists are contacted, and the check follows no redirects.

The protocol is described in https://distribution.github.io/distribution/spec/api/
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from http import HTTPStatus
from pathlib import Path
from typing import Any

import orjson

from webhook.common.objects.image_reference import DOCKER_HUB, ImageReference, is_registry, registry_name
from webhook.common.text import quote_value
from webhook.packages.images.http import HttpClient, HttpRequestError
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.image import DOCKER_INDEX, DOCKER_MANIFEST, INDEX, MANIFEST
from webhook.packages.images.oci.session import IDENTITY_TOKEN_USER, RegistrySession, encode_credential

_DOCKER_HUB_API_URL = "https://registry-1.docker.io"
ACCEPT_MANIFESTS = f"{DOCKER_MANIFEST}, {DOCKER_INDEX}, {MANIFEST}, {INDEX}"
"""The Accept header for manifest requests. A registry hides manifests whose media type is not listed."""

_POSSIBLY_MISSING_STATUSES = (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND)


@dataclass(frozen=True, slots=True)
class RegistryEndpoint:
    """The API URL of a registry, and the encoded credential for one repository ("" for anonymous access)."""

    url: str
    credential: str = field(default="", repr=False)


@dataclass(frozen=True, slots=True)
class AllowedRegistries:
    """The registries that may be contacted: the listed ones, and those that have a credential."""

    urls: Mapping[str, str]
    """The API URL of each listed registry, by the host name that images use."""

    credentials: Mapping[str, str] = field(default_factory=dict, repr=False)
    """The encoded credentials. Each key is a host, which may have wildcards, with an optional path prefix."""

    def find(self, host: str, path: str) -> RegistryEndpoint | None:
        """Return the endpoint for a repository with its most specific credential, or None if it is not allowed."""
        # Reverse order puts longer paths before shorter ones, and exact names before wildcards.
        keys = (key for key in sorted(self.credentials, reverse=True) if _covers(key, host, path))
        key = next((key for key in keys if self.credentials[key]), None)
        url = self.urls.get(host)
        if url is None and any(_covers(key.partition("/")[0], host, "") for key in self.credentials):
            url = api_url(host)
        return RegistryEndpoint(url, self.credentials[key] if key else "") if url else None

    def session(self, endpoint: RegistryEndpoint, http: HttpClient, setting: str) -> RegistrySession:
        """Return a session for a registry. Any listed registry is trusted as its token service."""
        trusted, trust_advice = self.urls.values(), "add its host to follow.registries"
        return RegistrySession(
            http, endpoint.url, lambda: endpoint.credential, trusted, setting=setting, trust_advice=trust_advice
        )

    def __str__(self) -> str:
        return ", ".join(sorted({*self.urls, *(key.partition("/")[0] for key in self.credentials)})) or "none"


def _covers(key: str, host: str, path: str) -> bool:
    """Return whether a credential's key matches a repository. Host labels may have wildcards, but the port may not."""
    pattern, _, path_prefix = key.partition("/")
    (name, _, port), (host_name, _, host_port) = pattern.partition(":"), host.partition(":")
    parts, host_parts = name.split("."), host_name.split(".")
    return (
        (port, len(parts)) == (host_port, len(host_parts))
        and (not path_prefix or f"{path}/".startswith(f"{path_prefix}/"))
        and is_registry(host)
        and all(map(fnmatchcase, host_parts, parts, strict=True))
    )


class ImageChecker:
    """Checks each image once, and skips a registry after it has failed. Create a new instance for fresh results."""

    def __init__(self, allowed: AllowedRegistries, http: HttpClient) -> None:
        self._allowed = allowed
        self._http = http
        self._problems: dict[str, str] = {}
        self._possibly_missing: set[str] = set()
        self._failed_registries: dict[str, str] = {}

    def problem(self, reference: str) -> str:
        """Return the reason why an image cannot be used, or "" if it exists."""
        if reference not in self._problems:
            try:
                self._check(ImageReference.parse(reference))
                self._problems[reference] = ""
            except RegistryError as error:
                self._problems[reference] = str(error)
        return self._problems[reference]

    def is_possibly_missing(self, reference: str) -> bool:
        """Return whether the registry reported an image as missing, or denied access to it.

        Some registries deny access to a repository that does not exist yet.
        """
        return reference in self._possibly_missing

    def _check(self, image: ImageReference) -> None:
        name, path = image.registry, image.repository
        endpoint = self._allowed.find(name, path)
        if endpoint is None:
            raise RegistryError(
                f"the registry {quote_value(name)} is not allowed (follow.registries has {self._allowed})"
            )
        if not image.has_valid_name:
            raise RegistryError(f"{quote_value(image.name)} is not the name of an image")
        if name in self._failed_registries:
            raise RegistryError(self._failed_registries[name])
        session = self._allowed.session(endpoint, self._http, "follow.registrySecret")
        url = f"{endpoint.url}/v2/{path}/manifests/{image.tag}"
        try:
            response = session.send(url, {"Accept": ACCEPT_MANIFESTS}, "HEAD", (f"repository:{path}:pull",))
        except HttpRequestError as error:
            self._failed_registries[name] = f"the registry {name} {error}" + (
                f"; {error.advice}" if error.advice else ""
            )
            raise RegistryError(self._failed_registries[name]) from None
        if response.status == HTTPStatus.TOO_MANY_REQUESTS or response.status >= 500:
            self._failed_registries[name] = f"the registry {name} returned {response.status_line}"
            raise RegistryError(self._failed_registries[name])
        if response.status in _POSSIBLY_MISSING_STATUSES:
            self._possibly_missing.add(f"{image.name}:{image.tag}")
        if response.status == HTTPStatus.NOT_FOUND:
            raise RegistryError(f"{name} has no image {path}:{image.tag}")
        if response.status != HTTPStatus.OK:
            advice = "; check follow.registrySecret" if response.status in (401, 403) else ""
            raise RegistryError(f"{name} returned {response.status_line} for {path}{advice}")


def load_allowed_registries(names: Iterable[str], config: str = "") -> AllowedRegistries:
    """Return the registries in `names`, plus those in a Docker config file. Raises ValueError and OSError.

    Each name is host or host:port, or http://host:port for a registry without TLS. `config` is the path of a file in
    the format of ~/.docker/config.json, or "".
    """
    urls = {}
    for name in names:
        host = registry_name(name.removeprefix("http://"))
        urls[host] = api_url(host, "http" if name.startswith("http://") else "https")
    match orjson.loads(Path(config).read_bytes()) if config else {"auths": {}}:
        case {"auths": dict(auths)}:
            return AllowedRegistries(urls, parse_auths(auths))
    raise ValueError("the file has no `auths`")


def api_url(host: str, scheme: str = "https") -> str:
    """Return the API URL of a registry, given the host name that images use."""
    return _DOCKER_HUB_API_URL if host == DOCKER_HUB else f"{scheme}://{host}"


def parse_auths(auths: Mapping[str, Any]) -> Mapping[str, str]:
    """Convert the `auths` section of a Docker config file into the credentials of `AllowedRegistries`."""
    by_key: dict[str, str] = {}
    # An exact key overrides a legacy key with a scheme (docker/cli, cli/config/credentials/file_store.go).
    for server, entry in sorted(auths.items(), key=lambda item: "://" in item[0]):
        # The key for Docker Hub is "https://index.docker.io/v1/".
        host, _, path = re.sub(r"^https?://", "", server).partition("/")
        path = re.sub(r"^v[12](/|$)", "", path).rstrip("/")
        key = registry_name(host) + (f"/{path}" if path else "")
        by_key[key] = by_key.get(key) or _entry_credential(entry)
    return by_key


def _entry_credential(entry: Any) -> str:
    fields = entry if isinstance(entry, dict) else {}
    if identity := fields.get("identitytoken"):
        return encode_credential(IDENTITY_TOKEN_USER, str(identity))
    encoded = "".join(str(fields.get("auth") or "").split())  # `base64` wraps lines, which Go's decoder ignores.
    if re.fullmatch(r"[A-Za-z0-9+/_=-]+", encoded, re.ASCII):
        return encoded
    user, password = fields.get("username"), fields.get("password")
    return encode_credential(str(user), str(password)) if user and password else ""
