"""Two releases of a package in the stable channel."""

import pytest

from testbed.servers.builder import FakeBuilder

OLD, NEW = "1.3.2-20261020083000", "1.4.0-20261201101500"
BEFORE, LATEST = "acme/web/1.3.2/20261020083000", "acme/web/1.4.0/20261201101500"


@pytest.fixture
def promoted(builder: FakeBuilder) -> None:
    builder.promote(BEFORE)
    builder.promote(LATEST)
