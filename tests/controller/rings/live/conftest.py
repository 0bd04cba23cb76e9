"""Provide one installation for all tests of this folder, on its own control plane whose API server may be stopped.

One worker runs these tests in sequence (tests/support/scheduling.py). Each test has its own namespace, and starts the
controllers that it needs. test_rights.py runs last, because it checks what all the others have done.
"""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.processes.controller import ControllerProcess
from testbed.rings.installation import Installation, installed
from testbed.rings.observing import Leader, leading
from tests.support.lookback import LookBack
from webhook.common.kube.client import Client

_look_back = LookBack(Path(__file__).parent / "test_rights.py")
pytest_collection_modifyitems, pytest_deselected = _look_back.order, _look_back.deselected


@pytest.fixture
def whole() -> None:
    """Skip a test that checks what the other tests have done, unless all of them run."""
    _look_back.skip_unless_all_run()


@pytest.fixture(scope="package")
def rings(programs: dict[str, Path], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Installation]:
    with installed(tmp_path_factory.mktemp("rings")) as installation:
        yield installation


@pytest.fixture
def namespace(rings: Installation) -> Iterator[str]:
    """Create a namespace whose pods share a ring, and delete it after the test."""
    with rings.namespace(ring="default") as name:
        yield name


@pytest.fixture
def controller(rings: Installation) -> Iterator[ControllerProcess]:
    """Run a leading controller for one test, which may disrupt it or read all of its metrics."""
    with leading(rings) as process:
        yield process


@pytest.fixture(scope="module")
def leader(rings: Installation, request: pytest.FixtureRequest) -> Iterator[Leader]:
    """Run one controller for all tests of a module, with that module's FLAGS."""
    with contextlib.ExitStack() as stack:
        yield Leader(rings, stack, *getattr(request.module, "FLAGS", ()))


@pytest.fixture
def admin(rings: Installation) -> Iterator[Client]:
    with contextlib.closing(Client.connect(rings.cluster.kubeconfig)) as client:
        yield client
