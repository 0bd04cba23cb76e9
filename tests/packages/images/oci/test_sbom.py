"""The SBOM that is attached to a pushed image."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from testbed.servers.fake_registry import FakeRegistry
from tests.packages.images.random_images import random_image
from webhook.packages.images.oci.push import push


@pytest.mark.parametrize("has_referrers_api", [False, True], ids=["no-referrers", "referrers"])
def test_image_has_an_sbom(has_referrers_api: bool, registry: FakeRegistry, tmp_path: Path) -> None:
    """Registries that predate version 1.1 of the specification have no referrers API, so the client keeps an index."""
    registry.referrers = has_referrers_api
    image = random_image(tmp_path, 1, 2)
    assert push(image, f"{registry.host}/core/redis:1").sbom_problem == ""
    manifests = {name: json.loads(content) for name, content in registry.manifests.items()}
    [(name, attached)] = [(name, manifest) for name, manifest in manifests.items() if "subject" in manifest]
    image_digest = attached["subject"]["digest"]
    assert registry.manifests["core/redis:1"] == image.manifest()
    listed = manifests.get(f"core/redis:{image_digest.replace(':', '-')}", {"manifests": []})["manifests"]
    assert [f"core/redis:{manifest['digest']}" for manifest in listed] == ([] if has_referrers_api else [name])
    document = json.loads(registry.blobs[f"core/redis/{attached['layers'][0]['digest']}"])
    assert [package["name"] for package in document["packages"]] == ["core/redis", "p1", "p2"]


def test_image_is_pushed_even_if_its_sbom_is_rejected(registry: FakeRegistry, tmp_path: Path) -> None:
    body = {"errors": [{"code": "MANIFEST_INVALID"}]}
    registry.faults.append(("PUT", "/manifests/sha256:", lambda request: request.send(400, body)))
    assert (
        "400 Bad Request: MANIFEST_INVALID"
        in push(random_image(tmp_path, 1), f"{registry.host}/core/redis:1").sbom_problem
    )
    assert "core/redis:1" in registry.manifests


def test_image_without_known_packages_has_no_sbom(registry: FakeRegistry, tmp_path: Path) -> None:
    image = random_image(tmp_path, 1)
    unknown = replace(image, layers=[replace(layer, packages=()) for layer in image.layers])
    assert push(unknown, f"{registry.host}/core/redis:1").sbom_problem == ""
    assert list(registry.manifests) == ["core/redis:1"]
