"""A fake Habitat Builder: an HTTP server that responds like Builder's API and the proxy in front of it.

It follows habitat-sh/builder: components/builder-api (server/resources/channels.rs and pkgs.rs) and
components/builder-api-proxy (config/nginx.conf).
"""

import contextlib
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from testbed.samples.harts import manifest
from testbed.servers.scripted import Request, ScriptedServer, scripted
from webhook.packages.images.cache import user_cache
from webhook.packages.images.habitat.builder_depot import download_folder

TARGET = "x86_64-linux"
TOKEN = "_Qk9YLTEKYmxkci0yMDE3"
_PAGE_SIZE = 50


@dataclass
class FakeBuilder:
    """The state of the fake Builder, which tests can change while it runs."""

    server: ScriptedServer = field(init=False)
    metadata: dict[str, dict[str, Any]] = field(default_factory=dict)
    """The metadata of each package that `publish` has added, by identifier."""

    channels: dict[tuple[str, str], set[str]] = field(default_factory=dict)
    """The releases in each channel, such as ("acme", "stable") -> {"web/1.4.0/20261201101500"}."""

    private: set[str] = field(default_factory=set)
    """The packages that are visible only with TOKEN, such as "acme/web"."""

    faults: list[Callable[[Request], None]] = field(default_factory=list)
    """Each of these handles one request before normal handling resumes."""

    broken: set[str] = field(default_factory=set)
    """The origins whose channel requests fail with status 500."""

    supports_listing: bool = True
    """Whether the `_latest` endpoint exists. Builder added it in 2020."""

    _cache: dict[str, dict[object, tuple[int, Any]]] = field(default_factory=dict)
    """The cached responses about each package. The real Builder keeps them for 15 minutes."""

    @property
    def url(self) -> str:
        return self.server.url

    @property
    def requested_paths(self) -> list[str]:
        """The path of each request that has been received."""
        return [urlsplit(request.path).path for request in self.server.requests]

    def publish(
        self,
        ident: str,
        plan: str = "",
        config: str = "",
        exposes: tuple[int, ...] = (),
        *,
        target: str = TARGET,
        channel: str = "stable",
    ) -> None:
        """Upload a package, which puts it into `unstable`, and promote it."""
        self.store(ident, manifest(ident, plan), config, exposes, target)
        self.promote(ident, channel)

    def store(self, ident: str, manifest: str, config: str, exposes: Sequence[int], target: str) -> None:
        self.metadata[ident] = _metadata(ident, manifest, config, exposes, target)
        self.promote(ident, "unstable")

    def promote(self, ident: str, channel: str = "stable", *, with_whole_channel: bool = False) -> None:
        """Add a release to a channel. Only the promotion of a whole channel leaves the cache as it is."""
        origin, _, release = ident.partition("/")
        self.channels.setdefault((origin, channel), set()).add(release)
        if not with_whole_channel:
            self._cache.pop(_package_of(ident), None)

    def demote(self, ident: str, channel: str = "stable") -> None:
        origin, _, release = ident.partition("/")
        self.channels[origin, channel].remove(release)
        self._cache.pop(_package_of(ident), None)

    def handle(self, request: Request) -> None:
        if self.faults:
            self.faults.pop(0)(request)
        elif request.headers.get("Authorization") not in (None, f"Bearer {TOKEN}"):
            request.send(401, b"")  # This precedes all routes, so it also applies to public packages.
        else:
            url = urlsplit(request.path)
            self.route(request, url.path.split("/"), dict(parse_qsl(url.query)))

    def route(self, request: Request, path: list[str], query: dict[str, str]) -> None:
        target = query.get("target", "")
        match path:
            case ["", "v1", "depot", "channels", origin, *_] if origin in self.broken:
                request.send(500, b"")
            case ["", "v1", "depot", "channels", _, _, "pkgs", "_latest"] if not self.supports_listing:
                request.send(200, {"range_start": 0, "range_end": 0, "total_count": 0, "data": []})
            case ["", "v1", "depot", "channels", origin, channel, "pkgs", "_latest"]:
                newest = self._newest(self._releases(request, origin, channel), target)
                content = {"channel": channel, "target": target, "data": list(map(_fields, newest or ()))}
                request.send(*((500, b"") if newest is None else (200, content)))
            case ["", "v1", "depot", "pkgs", *ident]:
                self._describe(request, "/".join(ident).removesuffix("/latest"), "", target)
            case ["", "v1", "depot", "channels", origin, channel, "pkgs", *ident] if (
                len(ident) == 3 or ident[-1] == "latest"
            ):
                self._describe(request, "/".join([origin, *ident]).removesuffix("/latest"), channel, target)
            case ["", "v1", "depot", "channels", origin, channel, "pkgs", *ident]:
                releases, start = self._releases(request, "/".join([origin, *ident]), channel), int(query["range"])
                page = list(map(_fields, releases[start : start + _PAGE_SIZE]))
                request.send(206 if len(releases) > start + _PAGE_SIZE else 200, {"data": page})
            case _:
                request.send(404, b"")

    def _describe(self, request: Request, ident: str, channel: str, target: str) -> None:
        """Send the metadata of the latest release that matches. Without a channel, it is cached as that of unstable."""
        cache = self._cache.setdefault(_package_of(ident), {})
        key = ident, channel or "unstable", target, request.headers.get("Authorization")
        if key not in cache:
            releases = self._releases(request, ident, channel or "unstable")
            # The route for a release without a channel neither sorts nor regards the target.
            newest = releases if ident.count("/") == 3 and not channel else self._newest(releases, target)
            if newest is None:
                request.send(500, b"")
                return
            cache[key] = (200, self._metadata_of(newest[0], is_complete=bool(channel))) if newest else (404, b"")
        request.send(*cache[key])

    def _metadata_of(self, ident: str, *, is_complete: bool) -> dict[str, Any]:
        origin, _, release = ident.partition("/")
        channels = [
            name for (owner, name), known in list(self.channels.items()) if owner == origin and release in known
        ]
        omitted = {} if is_complete else {"config": "", "manifest": ""}
        return (self.metadata.get(ident) or _metadata(ident)) | omitted | {"channels": sorted(channels, reverse=True)}

    def _releases(self, request: Request, prefix: str, channel: str) -> list[str]:
        """Return the visible releases in a channel that begin with an origin, a package, or more, in text order."""
        origin = prefix.partition("/")[0]
        idents = (f"{origin}/{release}" for release in sorted(self.channels.get((origin, channel), ())))
        return [ident for ident in idents if f"{ident}/".startswith(f"{prefix}/") and self.is_visible(request, ident)]

    def _newest(self, releases: list[str], target: str) -> list[str] | None:
        """Return the newest release of each package, or None if a version cannot be sorted.

        See `version_array` in the migrations of builder-db. It has no row for a version without a digit.
        """
        keys = {}
        for ident in releases:
            *_, version, release = ident.split("/")
            if target == self._target(ident) and (match := re.search(r"([\d.]*\d+)(.+)?", version)):
                if not all(numbers := match[1].split(".")):
                    return None
                keys[ident] = list(map(int, numbers)), not match[2], match[2] or "", release
        return list({_package_of(ident): ident for ident in sorted(keys, key=keys.__getitem__)}.values())

    def is_visible(self, request: Request, ident: str) -> bool:
        return _package_of(ident) not in self.private or "Authorization" in request.headers

    def _target(self, ident: str) -> str:
        return str(self.metadata[ident]["target"]) if ident in self.metadata else TARGET


def _package_of(ident: str) -> str:
    return "/".join(ident.split("/")[:2])


def _fields(ident: str) -> dict[str, str]:
    return dict(zip(("origin", "name", "version", "release"), ident.split("/"), strict=True))


def _metadata(
    ident: str, manifest: str = "", config: str = "", exposes: Sequence[int] = (), target: str = TARGET
) -> dict[str, Any]:
    return {
        "ident": _fields(ident),
        "target": target,
        "config": config,
        "manifest": manifest,
        "exposes": list(exposes),
        "checksum": "",
        "deps": [],
        "tdeps": [],
        "is_a_service": any(word in manifest for word in ("pkg_exposes", "pkg_binds", "pkg_exports")),
    }


@contextlib.contextmanager
def fake_builder() -> Iterator[FakeBuilder]:
    builder = FakeBuilder()
    with scripted(builder.handle) as server:
        builder.server = server
        try:
            yield builder
        finally:
            # `new` tries a download, which leaves an empty folder that is named after the port in the user's cache.
            with contextlib.suppress(OSError):
                download_folder(user_cache(), builder.url).rmdir()


def busy(request: Request) -> None:
    """Respond as nginx does when a client exceeds the rate limit."""
    request.send(429, b"<html><title>429 Too Many Requests</title></html>", **{"Content-Type": "text/html"})
