"""A build worker that reads from a fake Builder and pushes to a real registry with a password."""

from pathlib import Path

import pytest

from testbed.servers.depot import FakeDepot
from tests.packages.images.oci.conftest import docker_registry, home
from webhook.common.runtime.log import Log
from webhook.packages.images.service.settings import ImageBuilderSettings
from webhook.packages.images.service.worker import ImageBuildWorker

__all__ = ["docker_registry", "home"]


@pytest.fixture
def worker(depot: FakeDepot, docker_registry: str, home: Path, tmp_path: Path) -> ImageBuildWorker:
    """A worker that may build packages of the origin core."""
    settings = ImageBuilderSettings(
        origins="core",
        registries=f"http://{docker_registry}",
        registry_config=str(home / ".docker/config.json"),
        builder=depot.url,
    )
    settings.validate()
    return ImageBuildWorker(settings, tmp_path / "images", Log("error"))
