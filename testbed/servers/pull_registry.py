"""A fake container registry for existence checks, with its token service on the same port.

It follows https://distribution.github.io/distribution/spec/api/ and
https://distribution.github.io/distribution/spec/auth/token/
"""

from __future__ import annotations

import contextlib
from base64 import b64encode
from collections.abc import Iterator
from dataclasses import dataclass, field
from urllib.parse import parse_qs, urlsplit

from testbed.servers.scripted import Request, ScriptedServer, scripted

USER, PASSWORD = "robot", "s3cret"
BASIC = "Basic " + b64encode(f"{USER}:{PASSWORD}".encode()).decode()


@dataclass
class FakePullRegistry:
    """The state of the registry. `images` are written as path:tag."""

    server: ScriptedServer = field(init=False)
    images: set[str] = field(default_factory=set)
    private: set[str] = field(default_factory=set)
    """The repositories that require USER and PASSWORD."""

    realm: str = ""
    """The URL of another token service, or "" for the built-in one."""

    @property
    def host(self) -> str:
        """The registry's name in image references."""
        return f"127.0.0.1:{self.server.server_port}"

    @property
    def asked(self) -> list[str]:
        """The images that clients have requested with a token."""
        paths = (request.path for request in self.server.requests if "Authorization" in request.headers)
        return [path.removeprefix("/v2/").replace("/manifests/", ":") for path in paths if "/manifests/" in path]

    def answer(self, request: Request) -> None:
        url = urlsplit(request.path)
        if url.path == "/token":
            self._token(request, parse_qs(url.query))
            return
        path, _, tag = url.path.removeprefix("/v2/").partition("/manifests/")
        if request.headers.get("Authorization") != f"Bearer for-{path}":
            realm = self.realm or f"{self.server.url}/token"
            challenge = f'Bearer realm="{realm}",service="stand-in",scope="repository:{path}:pull"'
            request.send(401, b"", **{"WWW-Authenticate": challenge})
        elif "application/vnd.oci.image.index.v1+json" not in request.headers.get("Accept", ""):
            request.send(404, b"")  # a registry finds only the kinds of manifests that the client accepts
        else:
            request.send(200 if f"{path}:{tag}" in self.images else 404, b"")

    def _token(self, request: Request, query: dict[str, list[str]]) -> None:
        kind, path, action = query["scope"][0].split(":")
        allowed = path not in self.private or request.headers.get("Authorization") == BASIC
        if query["service"] == ["stand-in"] and (kind, action) == ("repository", "pull") and allowed:
            request.send(200, {"token": f"for-{path}", "expires_in": 300})
        else:
            request.send(401, {"errors": [{"code": "DENIED"}]})


@contextlib.contextmanager
def fake_pull_registry() -> Iterator[FakePullRegistry]:
    registry = FakePullRegistry()
    with scripted(registry.answer) as server:
        registry.server = server
        yield registry
