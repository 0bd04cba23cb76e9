"""A fake Builder that also serves package and key downloads.

It follows habitat-sh/builder: components/builder-api (server/resources/pkgs.rs and origins.rs).
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from urllib.parse import parse_qs, urlsplit

from testbed.samples.harts import BUSYBOX, CACERTS, HAB, LAUNCHER, REDIS, SUP, Origins
from testbed.servers.builder import TOKEN, FakeBuilder
from testbed.servers.scripted import Request, scripted


@dataclass
class FakeDepot(FakeBuilder):
    """Serves the files of `origins`. Each of `download_faults` handles one download request instead."""

    origins: Origins = field(kw_only=True)
    download_faults: list[Callable[[Request], None]] = field(default_factory=list)

    def handle(self, request: Request) -> None:
        url = urlsplit(request.path)
        match url.path.split("/"):
            case ["", "v1", "depot", "pkgs", origin, name, version, release, "download"]:
                target = parse_qs(url.query)["target"][0]
                self._send(request, origin, f"{origin}-{name}-{version}-{release}-{target}.hart")
            case ["", "v1", "depot", "origins", origin, "keys", revision]:
                self._send(request, "", f"{origin}-{revision}.pub")
            case _:
                super().handle(request)

    def _send(self, request: Request, origin: str, name: str) -> None:
        if self.download_faults:
            self.download_faults.pop(0)(request)
            return
        file = self.origins.folder / name
        hidden = origin in self.private and request.headers.get("Authorization") != f"Bearer {TOKEN}"
        if hidden or not file.exists():
            request.send(404, b"")
        else:
            request.send(200, file.read_bytes(), **{"Content-Type": "application/octet-stream"})


@contextlib.contextmanager
def fake_depot(origins: Origins) -> Iterator[FakeDepot]:
    depot = FakeDepot(origins=origins)
    for ident in (HAB, SUP, LAUNCHER, BUSYBOX, CACERTS):
        depot.promote(ident, "base")
    depot.promote(REDIS)
    with scripted(depot.handle) as server:
        depot.server = server
        yield depot
