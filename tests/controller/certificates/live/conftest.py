"""One installation for all tests in this folder. test_afterwards.py runs last and checks what the others did."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.processes.controller import ControllerProcess
from tests.controller.certificates.live.installation import Installation, installed
from tests.support.lookback import LookBack

_look_back = LookBack(Path(__file__).parent / "test_afterwards.py")
pytest_collection_modifyitems, pytest_deselected = _look_back.order, _look_back.deselected


@pytest.fixture
def all_tests_ran() -> None:
    """Skip a test that examines the effects of all other tests, unless all of them run."""
    _look_back.skip_unless_all_run()


@pytest.fixture(scope="package")
def installation(programs: dict[str, Path], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Installation]:
    with installed(tmp_path_factory.mktemp("certificates")) as running:
        yield running


@pytest.fixture(scope="module")
def leader(installation: Installation) -> Iterator[ControllerProcess]:
    """Yield a controller that leads, after the certificates have settled."""
    with installation.controller() as process:
        installation.wait("the controller to lead", lambda: process.leads)
        installation.wait_until_settled()
        yield process
        assert process.stop() == 0
