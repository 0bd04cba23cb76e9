"""A fake clock for unit tests, and one control plane with a controller for the live tests."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.processes.controller import ControllerProcess
from tests.controller.follow.clock import Clock
from tests.controller.follow.lab import Lab, running_lab
from webhook.controller.follow import channels, clients, controller, images, schedule, stalls
from webhook.packages.images.habitat import builder_client as client


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    fake = Clock()
    for module in (client, channels, clients, controller, images, schedule, stalls):
        monkeypatch.setattr(module, "time", fake)
    return fake


@pytest.fixture(scope="package")
def lab(programs: dict[str, Path], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    with running_lab(tmp_path_factory.mktemp("follow")) as running:
        yield running


@pytest.fixture(scope="module")
def leader(lab: Lab) -> Iterator[ControllerProcess]:
    """Yield a controller that leads, and assert at the end that it has logged no errors."""
    with lab.controller("leader") as process:
        lab.cluster.wait("the controller to lead", lambda: process.leads)
        yield process
        assert process.stop() == 0
        assert [line for line in process.lines() if line["level"] == "error"] == []


@pytest.fixture
def lab_namespace(lab: Lab) -> Iterator[str]:
    """Yield a new namespace."""
    with lab.cluster.namespace() as name:
        yield name
