"""Fetch packages and keys from Builder, and cache them on disk."""

import os
import random
import socket
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from pathlib import Path
from urllib.parse import quote
from weakref import WeakSet

from webhook.packages.images.habitat.builder_client import BuilderClient, BuilderError, NoReleaseError, is_transient
from webhook.packages.images.habitat.errors import CorruptFileError, NotFoundError, PackageError
from webhook.packages.images.habitat.hart import Hart, open_verified
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.keys import PinnedKeys, PublicKey, parse_key_name
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.habitat.unpack import SizeLimit
from webhook.packages.images.http import HttpRequestError, Response
from webhook.packages.images.parallel import map_in_parallel
from webhook.packages.images.progress import Advance, Progress, no_progress
from webhook.packages.images.retry import RetryPolicy

_MAX_PARALLEL_DOWNLOADS = 4

_MAX_KEY_BYTES = 64 * 1024


RETRY_POLICY = RetryPolicy(retries=6, initial_seconds=0.5, max_seconds=30.0)
"""Downloads are retried more often than queries, because parallel downloads can exceed Builder's rate limit."""

_READ_TIMEOUT_SECONDS = 300.0
"""How long to wait for more data. `hab` waits as long (habitat-sh/habitat, components/http-client/src/api_client.rs).

Builder loads a whole package from its storage before it sends the first byte, and it sends no Content-Length
(habitat-sh/builder, components/builder-api/src/server/resources/pkgs.rs, `download_package`).
"""


def download_folder(cache: Path, builder_url: str) -> Path:
    """Return the folder in `cache` that has the packages and keys of a Builder."""
    return cache / quote(builder_url.rstrip("/").partition("://")[2], safe="")


class Depot:
    """The packages and keys of one Builder. Its methods raise BuilderError if Builder fails.

    Each Builder has its own folder in `cache`, because two Builders can have different keys and packages under the same
    names. Only verified files enter the cache. Downloaded bytes count against `limit`.
    """

    def __init__(
        self, builder: BuilderClient, cache: Path, pins: PinnedKeys, limit: SizeLimit, progress: Progress = no_progress
    ) -> None:
        self.builder = builder
        self._cache = download_folder(cache, builder.url)
        self._pins = pins
        self._limit = limit
        self._progress = progress
        self._downloader = Downloader(builder)

    def latest(self, package: Package, channels: Sequence[str]) -> Ident:
        """Return the latest release in the first of these channels that has one."""
        for channel in channels:
            with suppress(NoReleaseError):
                release = self.builder.latest(package, channel)
                return Ident(package.origin, package.name, release.version, release.number)
        raise self.builder.no_release_error(package, *channels)

    def fetch(self, idents: Iterable[Ident]) -> Mapping[Ident, Hart]:
        """Return the verified archive of each package, and download those that are not cached."""
        unique = sorted(set(idents))
        is_cached = all(self._cache_file(ident).exists() for ident in unique)
        with self._progress("Downloading", 0 if is_cached else None) as advance:
            harts = map_in_parallel(
                partial(self._fetch_one, advance=advance), unique, _MAX_PARALLEL_DOWNLOADS, self._downloader.stop
            )
        return dict(zip(unique, harts, strict=True))

    def key(self, name: str) -> PublicKey:
        """Return a public key, given its name with the revision. Raises NotFoundError."""
        origin, revision = parse_key_name(name)
        file = self._cache / f"{name}.pub"
        if file.exists():
            with suppress(PackageError):
                return PublicKey.read(file, name)
        size = 0.0

        def enforce_limit(size_delta: float) -> None:
            nonlocal size
            size += size_delta
            if size > _MAX_KEY_BYTES:
                raise PackageError(f"{self.builder.url} sent something other than the key {name}; check the address")

        path = ("origins", origin, "keys", revision)
        key = self._downloader.save(file, path, partial(PublicKey.read, name=name), enforce_limit)
        if key is None:
            raise NotFoundError(
                f"{self.builder.url} has no key {name}, which signed a package; request it from the origin's owners"
            )
        return key

    def _cache_file(self, ident: Ident) -> Path:
        return self._cache / ident.file_name(self.builder.target)

    def _fetch_one(self, ident: Ident, advance: Advance) -> Hart:
        file = self._cache_file(ident)
        if file.exists():
            with suppress(CorruptFileError):
                return open_verified(file, ident, self.key, self._pins)
            file.unlink(missing_ok=True)

        def on_progress(size_delta: float) -> None:
            self._limit.reserve(int(size_delta), ident)
            advance(size_delta)

        def verify(download: Path) -> Hart:
            return open_verified(download, ident, self.key, self._pins, name=f"{ident} from {self.builder.url}")

        hart = self._downloader.save(file, ("pkgs", *str(ident).split("/"), "download"), verify, on_progress)
        if hart is None:
            raise NotFoundError(
                f"{self.builder.url} has no {ident} for {self.builder.target}; {self.builder.not_found_advice}"
            )
        return replace(hart, file=file)


class Downloader:
    """Downloads files from one Builder. It is safe for concurrent use."""

    def __init__(self, builder: BuilderClient) -> None:
        self._builder = builder
        self._stopped = threading.Event()
        self._lock = threading.Lock()
        self._sockets: WeakSet[socket.socket] = WeakSet()

    def stop(self) -> None:
        """Abort all downloads, including those that are waiting for Builder to respond."""
        with self._lock:
            self._stopped.set()
            for connection in self._sockets:
                with suppress(OSError):
                    # Call the plain socket's method, because another thread is using the TLS layer.
                    socket.socket.shutdown(connection, socket.SHUT_RDWR)

    def save[T](self, file: Path, path: Sequence[str], verify: Callable[[Path], T], advance: Advance) -> T | None:
        """Download a file below /depot, and return the result of `verify`, or None if Builder has no such file.

        The file gets its final name only after `verify` has accepted it. Raises BuilderError and OSError.
        """
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        part = file.with_name(f"{file.name}.{random.getrandbits(64):x}.part")
        try:
            if not RETRY_POLICY.retrying(is_transient, sleep=self._stopped.wait)(self._attempt, part, path, advance):
                return None
            result = verify(part)
            part.replace(file)
            return result
        finally:
            part.unlink(missing_ok=True)

    def _attempt(self, part: Path, path: Sequence[str], advance: Advance) -> bool:
        """Try the download once, and return whether Builder has the file."""
        if self._stopped.is_set():
            raise BuilderError("the download was stopped")
        try:
            response = self._receive(part, path, advance)
        except HttpRequestError as error:
            advance(-part.stat().st_size)
            raise self._builder.connection_error(error) from None
        if response.status not in (HTTPStatus.OK, HTTPStatus.NOT_FOUND):
            raise self._builder.status_error(response)
        return response.status == HTTPStatus.OK

    def _receive(self, part: Path, path: Sequence[str], advance: Advance) -> Response:
        """Write the response body to a file. Raises HttpRequestError, and OSError if the file cannot be written."""
        url, headers = self._builder.download_request(*path)
        with part.open("wb") as file:

            def write(chunk: bytes) -> None:
                file.write(chunk)
                advance(len(chunk))

            response = self._builder.http.download(url, headers | {"Accept": "*/*"}, write, self._track_socket)
        # Without a Content-Length, an aborted download looks like a complete one.
        if response.status == HTTPStatus.OK and self._stopped.is_set():
            raise HttpRequestError("ended the connection before the end of a file")
        return response

    def _track_socket(self, connection: socket.socket) -> None:
        """Set the read timeout of a new connection, and remember its socket for `stop`."""
        connection.settimeout(_read_timeout())
        with self._lock:
            if self._stopped.is_set():
                raise ConnectionAbortedError
            self._sockets.add(connection)


def _read_timeout() -> float:
    seconds = os.environ.get("HAB_CLIENT_SOCKET_TIMEOUT", "")
    is_valid = seconds.isascii() and seconds.isdigit() and 0 < int(seconds) < 10**6
    return float(seconds) if is_valid else _READ_TIMEOUT_SECONDS
