from typing import TYPE_CHECKING

import pytest

from testbed.controlplane.cluster import ControlPlane
from testbed.processes.server import WebhookServer
from tests.admission.server.audited import Audited, flags

if TYPE_CHECKING:
    from collections.abc import Iterator


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WebhookServer]:
    """Run one server for all tests of a module. They must leave it in a usable state."""
    with WebhookServer(tmp_path_factory.mktemp("server")) as running:
        yield running


@pytest.fixture(scope="module")
def faulty(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WebhookServer]:
    """Run one server with the faults of `faulty_serve` for all tests of a module."""
    with WebhookServer(tmp_path_factory.mktemp("faulty"), faulty=True) as running:
        yield running


@pytest.fixture(scope="package")
def audited(programs: object, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Audited]:
    directory = tmp_path_factory.mktemp("audited")
    with ControlPlane(nodes=1, apiserver_flags=flags(directory)) as cluster:
        yield Audited(cluster, directory)
