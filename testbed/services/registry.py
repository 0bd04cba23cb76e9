"""Run a registry that the nodes pull from, and push the image of habitat-webhook to it."""

import contextlib
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import urllib3

from testbed.controlplane.cache import cache_root
from testbed.image.product import content_tag
from testbed.servers.registry import docker_registry
from webhook.packages.images.oci.image import DOCKER_MANIFEST, MANIFEST, Image
from webhook.packages.images.oci.push import push


@dataclass(frozen=True, slots=True)
class Registry:
    """A registry on the loopback interface."""

    host: str

    def has(self, repository: str, tag: str) -> bool:
        url = f"http://{self.host}/v2/{repository}/manifests/{tag}"
        headers = {"Accept": f"{MANIFEST}, {DOCKER_MANIFEST}"}
        return urllib3.request("HEAD", url, headers=headers, timeout=60).status == 200

    def push_product(self, image: Image) -> str:
        """Push our own image under its content tag, and return its repository."""
        repository = f"{self.host}/habitat-webhook"
        push(image, f"{repository}:{content_tag(image)}")
        return repository


def storage() -> Path:
    """Return the folder that keeps the registry's content from run to run."""
    folder = cache_root().with_name("services-registry")
    folder.mkdir(exist_ok=True)
    return folder


@contextlib.contextmanager
def running_registry() -> Iterator[Registry]:
    """Start a registry on a free port, for a cluster that has none."""
    settings = {"filesystem": {"rootdirectory": str(storage())}}
    with tempfile.TemporaryDirectory() as folder, docker_registry(Path(folder), storage=settings) as host:
        yield Registry(host)
