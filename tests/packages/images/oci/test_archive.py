"""The content of an image archive, and whether skopeo can read it."""

import io
import json
import os
import shutil
import subprocess
import tarfile
import threading
from pathlib import Path

import pytest

from tests.packages.images.random_images import random_image
from webhook.packages.images.oci.archive import write_archive
from webhook.packages.images.oci.image import Image, digest

NAME = "registry.example.com/core/redis:8.2.1-20261102120000"


@pytest.fixture
def image(tmp_path: Path) -> Image:
    return random_image(tmp_path, 1, 2, 1)  # a layer can be in an image twice


def test_archive_goes_through_a_pipe_and_has_everything_that_it_lists(image: Image) -> None:
    end, start = os.pipe()

    def send() -> None:
        with os.fdopen(start, "wb") as pipe:
            write_archive(image, "redis:8", pipe)

    sender = threading.Thread(target=send)
    sender.start()
    with os.fdopen(end, "rb") as pipe, tarfile.open(fileobj=pipe, mode="r|") as archive:
        files = {entry.name: archive.extractfile(entry).read() for entry in archive}
    sender.join()
    blobs = {name: content for name, content in files.items() if name.startswith("blobs/")}
    assert all(name == f"blobs/{digest(content).replace(':', '/')}" for name, content in blobs.items())
    [manifest] = json.loads(files["index.json"])["manifests"]
    assert set(manifest["annotations"].values()) == {"docker.io/library/redis:8"}
    content = json.loads(blobs[f"blobs/{manifest['digest'].replace(':', '/')}"])
    [for_docker] = json.loads(files["manifest.json"])
    listed = [f"blobs/{blob['digest'].replace(':', '/')}" for blob in (content["config"], *content["layers"])]
    assert [for_docker["Config"], *for_docker["Layers"]] == listed
    assert set(listed) < set(blobs)


def test_layer_that_has_changed_is_reported(image: Image) -> None:
    image.layers[1].file.write_bytes(b"short")
    with pytest.raises(OSError, match=r"2\.tar has changed: it has 5 bytes instead of 100000"):
        write_archive(image, NAME, io.BytesIO())


@pytest.mark.parametrize("kind", ["oci-archive", "docker-archive"])
@pytest.mark.skipif(not shutil.which("skopeo"), reason="skopeo not found: apt-get install skopeo")
def test_skopeo_finds_the_image_by_its_name(kind: str, image: Image, tmp_path: Path) -> None:
    with (tmp_path / "image.archive").open("wb") as file:
        write_archive(image, NAME, file)
    inspected = subprocess.run(
        ["skopeo", "inspect", f"{kind}:{file.name}:{NAME}"], check=True, stdout=subprocess.PIPE, timeout=60
    )
    assert json.loads(inspected.stdout)["Layers"] == [layer.digest for layer in image.layers]
