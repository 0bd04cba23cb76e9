"""Provide one installation for all tests of this folder, whose pods run simulated Supervisors."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.processes.controller import ControllerProcess
from testbed.rings.observing import leading
from testbed.rings.simulated import Simulated, simulated
from testbed.servers.builder import FakeBuilder, fake_builder


@pytest.fixture(scope="package")
def installation(programs: dict[str, Path], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Simulated]:
    with simulated(tmp_path_factory.mktemp("standin")) as running:
        yield running


@pytest.fixture(scope="package")
def builder() -> Iterator[FakeBuilder]:
    with fake_builder() as server:
        yield server


@pytest.fixture(scope="package")
def healer(installation: Simulated, builder: FakeBuilder) -> Iterator[ControllerProcess]:
    """Run the leading controller for all tests, with gossip and the following of channels enabled."""
    follow = ("--follow", "--follow-interval=1", "--follow-unchecked", f"--follow-builder={builder.url}")
    with leading(installation[0], "--gossip=managed", *follow) as process:
        yield process
