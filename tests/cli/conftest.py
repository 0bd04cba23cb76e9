"""Fixtures for a stand-in API server, and for an address that refuses connections."""

import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.servers.apiserver import FakeApiServer, fake_api_server


@pytest.fixture
def api(tmp_path: Path) -> Iterator[FakeApiServer]:
    with fake_api_server(tmp_path) as server:
        yield server


@pytest.fixture(autouse=True)
def nowhere(monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """Reserve an address that refuses connections, and use it instead of the public Builder.

    The port stays bound during the test, so no other program can take it.
    """
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{reserved.getsockname()[1]}"
        monkeypatch.setenv("HAB_BLDR_URL", f"https://{address}")
        yield address
