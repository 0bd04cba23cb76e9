"""Rings on the API server that the tests share, and an address without a server."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.cli.running import refusing
from tests.controlplane.client import Cluster
from tests.support.ring_on_server import Place


@pytest.fixture
def place(cluster: Cluster, namespace: str) -> Place:
    return Place(cluster, namespace)


@pytest.fixture
def pair(place: Place) -> dict[str, str]:
    """A ring of two that is well: name -> address."""
    pods = place.pods("web-0", "web-1")
    place.tell_everybody(pods)
    place.service()
    return pods


@pytest.fixture(autouse=True)
def nowhere(monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """An address that refuses connections. It also stands in for the public Builder."""
    with refusing() as address:
        monkeypatch.setenv("HAB_BLDR_URL", f"https://{address}")
        yield address
