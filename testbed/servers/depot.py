"""A fake Builder that also serves package and key downloads.

It follows habitat-sh/builder: components/builder-api (server/resources/pkgs.rs and origins.rs).
"""

import contextlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from testbed.installation.tls import CertificateFiles
from testbed.samples.harts import BASE_PACKAGES, REDIS, SUPERVISOR_NAMES, Origins, name_of
from testbed.servers.builder import FakeBuilder
from testbed.servers.scripted import LOOPBACK, Request, scripted
from webhook.packages.images.habitat.defaults import TARGETS
from webhook.packages.images.habitat.hart import Hart

_READ_AT_UPLOAD = ("MANIFEST", "TARGET", "EXPOSES", "default.toml")


@dataclass
class FakeDepot(FakeBuilder):
    """Serves the files of `origins`. Each of `download_faults` handles one download request instead."""

    origins: Origins = field(kw_only=True)
    download_faults: list[Callable[[Request], None]] = field(default_factory=list)
    targets: tuple[str, ...] = TARGETS
    """The platforms that are enabled."""

    def upload(self, file: Path, channel: str = "stable") -> None:
        """Take the metadata from a package of `origins`, and promote it. Like Builder, fail without a MANIFEST."""
        hart, texts = Hart.open(file), {}
        ident = hart.ident()
        with hart.archive() as archive:
            for member in archive:
                if (name := member.name.removeprefix(f"{ident.folder}/")) in _READ_AT_UPLOAD:
                    texts[name] = archive.read(member.size).decode()
        ports = list(map(int, texts.get("EXPOSES", "").split()))
        self.store(str(ident), texts["MANIFEST"], texts.get("default.toml", ""), ports, texts["TARGET"].strip())
        self.promote(str(ident), channel)

    def promote_supervisor(self, origin: str, channel: str, others: str = "") -> None:
        """Promote the three packages of a Supervisor, and its other base packages to the same channel or `others`."""
        for ident in BASE_PACKAGES[origin]:
            self.promote(ident, channel if name_of(ident) in SUPERVISOR_NAMES else others or channel)

    def route(self, request: Request, path: list[str], query: dict[str, str]) -> None:
        match path:
            case ["", "v1", "depot", "pkgs", *_, "download"] if query["target"] not in self.targets:
                request.send(422, f"Invalid package target '{query['target']}'".encode())
            case ["", "v1", "depot", "pkgs", *ident, "download"]:
                is_visible = self.is_visible(request, "/".join(ident))
                self._send(request, f"{'-'.join(ident)}-{query['target']}.hart", is_visible=is_visible)
            case ["", "v1", "depot", "origins", origin, "keys", revision]:
                self._send(request, f"{origin}-{revision}.pub")
            case _:
                super().route(request, path, query)

    def _send(self, request: Request, name: str, *, is_visible: bool = True) -> None:
        file = self.origins.folder / name
        if self.download_faults:
            self.download_faults.pop(0)(request)
        elif is_visible and file.exists():
            request.send(200, file.read_bytes(), **{"Content-Type": "application/octet-stream", "X-Filename": name})
        else:
            request.send(404, b"")


@contextlib.contextmanager
def empty_depot(origins: Origins, tls: CertificateFiles | None = None, host: str = LOOPBACK) -> Iterator[FakeDepot]:
    """Start a Builder whose channels are empty."""
    depot = FakeDepot(origins=origins)
    with scripted(depot.handle, tls, host) as server:
        depot.server = server
        yield depot


@contextlib.contextmanager
def fake_depot(origins: Origins, tls: CertificateFiles | None = None) -> Iterator[FakeDepot]:
    """Start a Builder that has Supervisor 2 in `base`, as the public one has, and Redis in `stable`."""
    with empty_depot(origins, tls) as depot:
        depot.promote_supervisor("chef", "base")
        depot.promote(REDIS)
        yield depot
