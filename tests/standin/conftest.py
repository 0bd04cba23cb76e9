"""One installation for all tests of this folder, whose pods run stand-ins for the Supervisor."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.controller.rings.live.installation import Installation
from tests.controller.rings.live.observing import leading
from tests.standin.installation import simulated
from tests.standin.nodes import SupervisorNodes
from tests.standin.trials import Ring
from tests.support.controller import ControllerProcess


@pytest.fixture(scope="package")
def installation(
    programs: dict[str, Path], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[tuple[Installation, SupervisorNodes]]:
    with simulated(tmp_path_factory.mktemp("standin")) as made:
        yield made


@pytest.fixture(scope="package")
def rings(installation: tuple[Installation, SupervisorNodes]) -> Installation:
    return installation[0]


@pytest.fixture(scope="package")
def nodes(installation: tuple[Installation, SupervisorNodes]) -> SupervisorNodes:
    return installation[1]


@pytest.fixture(scope="package")
def healer(rings: Installation) -> Iterator[ControllerProcess]:
    """The controller of all tests, which leads and speaks the ring's protocol."""
    with leading(rings, "--gossip=managed") as process:
        yield process


@pytest.fixture
def ring(rings: Installation, nodes: SupervisorNodes) -> Iterator[Ring]:
    """A ring that has no pods yet."""
    with rings.namespace() as namespace:
        yield Ring(rings, nodes, namespace, "redis")
