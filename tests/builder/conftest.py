"""A Builder for each test, and no long pauses."""

from __future__ import annotations

import os
from collections.abc import Iterator

import pytest

from tests.builder.standin import StandIn, standin
from webhook.builder import client

OLD, NEW = "1.3.2-20261020083000", "1.4.0-20261201101500"
BEFORE, LATEST = "acme/web/1.3.2/20261020083000", "acme/web/1.4.0/20261201101500"


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client, "PAUSES", (0.01, 0.01))
    monkeypatch.setenv("NO_PROXY", "*")
    monkeypatch.setenv("SSL_CERT_FILE", os.devnull)  # each client would read all CAs of the system
    monkeypatch.delenv("HAB_AUTH_TOKEN", raising=False)


@pytest.fixture
def builder() -> Iterator[StandIn]:
    with standin() as made:
        yield made


@pytest.fixture
def promoted(builder: StandIn) -> None:
    builder.promote(BEFORE)
    builder.promote(LATEST)
