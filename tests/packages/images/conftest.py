"""Fixtures for all image tests: an isolated cache, fast retries, sample packages, and fake Builders."""

import os
import socket
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from testbed.samples.harts import GLIBC, REDIS, SERVICE, Origins, supervisor
from testbed.servers.builder import FakeBuilder, fake_builder
from testbed.servers.depot import FakeDepot, fake_depot
from webhook.packages.images.habitat import builder_client as client
from webhook.packages.images.habitat import builder_download
from webhook.packages.images.oci import repository


@pytest.fixture(autouse=True)
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Isolate the test from this machine's proxies, CAs, and `hab` installation, and return its cache folder."""
    for name in ("HAB_AUTH_TOKEN", "HAB_BLDR_CHANNEL", "HAB_CACHE_KEY_PATH", "ARTIFACT_PATH"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.setenv("FS_ROOT", str(tmp_path / "root"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("NO_PROXY", "*")
    monkeypatch.setenv("SSL_CERT_FILE", os.devnull)  # Otherwise, each client would load all system CAs.
    return tmp_path / "cache" / "habitat-webhook"


@pytest.fixture(autouse=True)
def _fast_retries(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (client, builder_download, repository):
        monkeypatch.setattr(module, "RETRY_POLICY", replace(module.RETRY_POLICY, retries=2, initial_seconds=0.01))


@pytest.fixture
def builder() -> Iterator[FakeBuilder]:
    with fake_builder() as fake:
        yield fake


@pytest.fixture
def unreachable_builder() -> Iterator[str]:
    """The URL of a port that refuses connections."""
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{unused.getsockname()[1]}"


@pytest.fixture(autouse=True)
def _empty_builder(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Keep commands that do not name a Builder from contacting the public one."""
    with fake_builder() as builder:
        monkeypatch.setenv("HAB_BLDR_URL", builder.url)
        yield


@pytest.fixture
def origins(tmp_path: Path) -> Origins:
    """A folder with Redis and the packages of the Supervisor."""
    folder = tmp_path / "packages"
    folder.mkdir()
    origins = Origins(folder)
    supervisor(origins)
    origins.package(REDIS, SERVICE, GLIBC, EXPOSES="6379")
    return origins


@pytest.fixture
def depot(origins: Origins) -> Iterator[FakeDepot]:
    """A fake Builder that serves the packages of `origins`."""
    with fake_depot(origins) as fake:
        yield fake
