"""A fake registry with its token service. It can inject the errors and quirks that a real one shows only rarely.

It follows https://github.com/opencontainers/distribution-spec/blob/v1.1.1/spec.md#push and
https://distribution.github.io/distribution/spec/auth/token/
"""

import contextlib
import json
import math
import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from urllib.parse import parse_qs, urlsplit

from testbed.installation.tls import CertificateFiles
from testbed.servers.scripted import Request, ScriptedServer, scripted
from webhook.packages.images.oci.image import digest

USER, PASSWORD = "robot", "s3cret"
BASIC = "Basic " + b64encode(f"{USER}:{PASSWORD}".encode()).decode()

Fault = Callable[[Request], None]
"""Handles a request instead of the registry."""

_INDEX = "application/vnd.oci.image.index.v1+json"
_STORES = ("blobs", "manifests", "_by_digest")


@dataclass
class FakeRegistry:
    """A registry that requires a token, and for pushes USER and PASSWORD. The keys of `blobs` are repository/digest."""

    server: ScriptedServer = field(init=False)
    blobs: dict[str, bytes] = field(default_factory=dict)
    manifests: dict[str, bytes] = field(default_factory=dict)
    images: set[str] = field(default_factory=set)
    """The multi-platform images that exist without a push, as repository:tag."""

    private: set[str] = field(default_factory=set)
    """The repositories that require USER and PASSWORD for pulls, too."""

    realm: str = ""
    """The URL of another token service, or "" for the built-in one."""

    faults: list[tuple[str, str, Fault]] = field(default_factory=list)
    """Each fault handles the next request that has its method, and its text in the path."""

    upload_prefix: str = "/v2/"
    """The start of the upload URLs that the registry returns."""

    max_request_bytes: float = math.inf
    referrers: bool = True
    """Whether the registry supports the referrers API."""

    immutable: bool = False
    """Whether the registry refuses to change an existing tag."""

    quirk: Callable[[Request], bool] = lambda _: False
    """Sees each request first, and returns whether it has sent a response."""

    received: int = 0
    """The number of blob bytes that have been received."""

    _by_digest: dict[str, bytes] = field(default_factory=dict)
    _partial_uploads: dict[str, bytes] = field(default_factory=dict)

    @property
    def host(self) -> str:
        return f"127.0.0.1:{self.server.server_port}"

    @property
    def asked(self) -> list[str]:
        """The images that clients have requested with a token."""
        paths = (request.path for request in self.server.requests if "Authorization" in request.headers)
        return [path.removeprefix("/v2/").replace("/manifests/", ":") for path in paths if "/manifests/" in path]

    def dump(self) -> dict[str, dict[str, str]]:
        """Return the content of the registry as JSON values."""
        return {
            name: {key: b64encode(content).decode() for key, content in getattr(self, name).items()} for name in _STORES
        }

    def restore(self, dump: Mapping[str, Mapping[str, str]]) -> None:
        """Replace the content of the registry by a result of `dump`. An empty mapping empties the registry."""
        for name in _STORES:
            setattr(self, name, {key: b64decode(content) for key, content in dump.get(name, {}).items()})

    def blob(self, name: str) -> bytes:
        """Return the blob with this digest from any repository."""
        return next(content for key, content in self.blobs.items() if key.endswith(f"/{name}"))

    def requests_to(self, method: str, text: str = "") -> list[Request]:
        return [request for request in self.server.requests if request.command == method and text in request.path]

    def lose_half(self, request: Request) -> None:
        """Keep the first half of a body, and lose the connection."""
        name = urlsplit(request.path).path.rpartition("/")[2]
        self._append(name, request.body[: len(request.body) // 2])
        request.hang_up()

    def handle(self, request: Request) -> None:
        if not self.quirk(request):
            self._handle_normally(request)

    def _handle_normally(self, request: Request) -> None:
        for fault in self.faults:
            method, text, handle = fault
            if request.command == method and text in request.path:
                self.faults.remove(fault)
                handle(request)
                return
        url = urlsplit(request.path)
        query = {name: values[0] for name, values in parse_qs(url.query).items()}
        if url.path == "/token":
            scopes = parse_qs(url.query)["scope"]
            is_public = query.get("service") == "stand-in" and all(map(self._is_public, scopes))
            allowed = is_public or request.headers.get("Authorization") == BASIC
            request.send(200 if allowed else 401, {"token": "+".join(scopes), "expires_in": 300} if allowed else {})
            return
        if url.path == "/v2/":
            request.send(401, b"")
            return
        repository, kind, rest = re.split("/(blobs|manifests)/", url.path.removeprefix("/v2/"), maxsplit=1)
        only_reads = request.command in ("GET", "HEAD") and not rest.startswith("uploads/")
        scope = f"repository:{repository}:{'pull' if only_reads else 'pull,push'}"
        if scope not in request.headers.get("Authorization", ""):
            realm = self.realm or f"{self.server.url}/token"
            request.send(401, b"", **{"WWW-Authenticate": f'Bearer realm="{realm}",service="stand-in"'})
        elif kind == "manifests" and only_reads and f"{repository}:{rest}" in self.images:
            # A registry finds only the kinds of manifests that the client accepts.
            request.send(200 if _INDEX in request.headers.get("Accept", "") else 404, b"")
        elif kind == "manifests" and request.command != "PUT":
            self._read(request, self.manifests.get(f"{repository}:{rest}") or self._by_digest.get(rest))
        elif kind == "manifests" and self.immutable and ":" not in rest and f"{repository}:{rest}" in self.manifests:
            request.send(400, {"errors": [{"code": "TAG_INVALID", "message": "the tag is immutable"}]})
        elif kind == "manifests":
            self.manifests[f"{repository}:{rest}"] = self._by_digest[digest(request.body)] = request.body
            subject = json.loads(request.body).get("subject")
            request.send(201, b"", **({"OCI-Subject": subject["digest"]} if subject and self.referrers else {}))
        elif not rest.startswith("uploads/"):
            self._read(request, self.blobs.get(f"{repository}/{rest}"))
        else:
            self._upload(request, repository, rest.removeprefix("uploads/"), query)

    def _is_public(self, scope: str) -> bool:
        match = re.fullmatch("repository:(.+):pull", scope)
        return match is not None and match[1] not in self.private

    def _read(self, request: Request, content: bytes | None) -> None:
        request.send(404 if content is None else 200, content if content and request.command == "GET" else b"")

    def _upload(self, request: Request, repository: str, name: str, query: dict[str, str]) -> None:
        name = name or f"upload-{len(self._partial_uploads)}"
        if len(request.body) > self.max_request_bytes:
            request.send(413, b"")
            return
        content = self._append(name, request.body)
        location = {"Location": f"{self.upload_prefix}{repository}/blobs/uploads/{name}?state={len(content)}"}
        if request.command == "GET":
            request.send(204, b"", Range=f"0-{max(len(content) - 1, 0)}", **location)
        elif request.command != "PUT":
            request.send(202, b"", **location)
        elif digest(content) == query["digest"]:
            self.blobs[f"{repository}/{query['digest']}"] = content
            request.send(201, b"")
        else:
            request.send(400, {"errors": [{"code": "DIGEST_INVALID", "message": "the digest does not match"}]})

    def _append(self, name: str, part: bytes) -> bytes:
        self.received += len(part)
        self._partial_uploads[name] = self._partial_uploads.get(name, b"") + part
        return self._partial_uploads[name]


@contextlib.contextmanager
def fake_registry(tls: CertificateFiles | None = None) -> Iterator[FakeRegistry]:
    registry = FakeRegistry()
    with scripted(registry.handle, tls) as server:
        registry.server = server
        yield registry
