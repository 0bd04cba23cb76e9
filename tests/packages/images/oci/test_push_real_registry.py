"""Push to a real registry."""

from dataclasses import replace
from pathlib import Path

from tests.packages.images.random_images import random_image
from webhook.packages.images.http import HttpClient
from webhook.packages.images.oci.push import push
from webhook.packages.images.oci.registry import ImageChecker, load_allowed_registries


def test_registry_gets_only_the_layers_that_it_does_not_have(docker_registry: str, home: Path, tmp_path: Path) -> None:
    first = push(random_image(tmp_path, 1, 2, 3), f"{docker_registry}/core/redis:1")
    assert (first.layers, first.present) == (3, 0)
    arrived = []
    next_release = push(random_image(tmp_path, 1, 2, 4), f"{docker_registry}/core/redis:2", advance=arrived.append)
    assert (next_release.layers, next_release.present, sum(arrived)) == (3, 2, 300_000)
    other = push(random_image(tmp_path, 1, 5), f"{docker_registry}/core/nginx:1")  # it mounts a layer of redis
    assert (other.layers, other.present) == (2, 1)
    assert push(random_image(tmp_path, 1, 5), f"{docker_registry}/core/nginx:1") == replace(other, present=2)
    images = ImageChecker(
        load_allowed_registries([f"http://{docker_registry}"], str(home / ".docker/config.json")),
        HttpClient(direct=True),
    )
    for name in ("core/redis:1", "core/redis:2", "core/nginx:1"):
        assert images.problem(f"{docker_registry}/{name}") == ""
