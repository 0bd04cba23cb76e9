"""A real API server, one with fixed answers, and an address without any."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.cli.api import Api, answering
from tests.cli.running import refusing
from tests.controlplane.client import Cluster
from tests.support.ring_on_server import Place


@pytest.fixture
def place(cluster: Cluster, namespace: str) -> Place:
    return Place(cluster, namespace)


@pytest.fixture
def api(tmp_path: Path) -> Iterator[Api]:
    with answering(tmp_path) as running:
        yield running


@pytest.fixture(autouse=True)
def nowhere(monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """An address that refuses connections. It also stands in for the public Builder."""
    with refusing() as address:
        monkeypatch.setenv("HAB_BLDR_URL", f"https://{address}")
        yield address
