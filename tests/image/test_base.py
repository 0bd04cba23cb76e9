"""The base image is read from archives and registries that have it for two platforms."""

import gzip
import json
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest

from testbed.image.base import tar_archive
from testbed.servers.scripted import Request, scripted
from tools.image.base import PLATFORMS, ImageBuildError, read_image
from tools.image.interpreter import unpack_layer
from tools.image.sources import open_source
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.image import Layer, digest

AMD64, ARM64 = PLATFORMS
TOKEN = "Bearer for-repository:library/python:pull"


@pytest.fixture(scope="module")
def blobs() -> dict[str, bytes]:
    """All blobs of an image by digest. The key "" has its index."""
    stored: dict[str, bytes] = {}

    def store_blob(content: Any) -> dict[str, Any]:
        text = content if isinstance(content, bytes) else json.dumps(content).encode()
        stored[digest(text)] = text
        return {"digest": digest(text), "size": len(text)}

    manifests = []
    for platform in PLATFORMS:
        layer = tar_archive({"name": platform.architecture.encode()})
        config = {
            "os": "linux",
            "architecture": platform.architecture,
            "config": {},
            "rootfs": {"diff_ids": [digest(layer)]},
        }
        manifest = store_blob({"config": store_blob(config), "layers": [store_blob(gzip.compress(layer, mtime=0))]})
        manifests.append(manifest | {"platform": {"os": "linux", "architecture": platform.architecture}})
    manifests.append(store_blob({}) | {"platform": {"os": "unknown", "architecture": "unknown"}})  # of provenance
    return stored | {"": json.dumps({"manifests": manifests}).encode()}


@pytest.fixture
def archive(blobs: dict[str, bytes], tmp_path: Path) -> str:
    """An OCI image layout, as `skopeo copy --all` writes it."""
    files = {f"blobs/{name.replace(':', '/')}" if name else "index.json": content for name, content in blobs.items()}
    (tmp_path / "python.tar").write_bytes(tar_archive(files))
    return str(tmp_path / "python.tar")


@pytest.fixture
def registry(blobs: dict[str, bytes]) -> Iterator[str]:
    """A registry that requires a token, and redirects to another server for its layers."""

    def serve_storage(request: Request) -> None:
        assert "Authorization" not in request.headers
        request.send(200, blobs[request.path[1:]])

    def serve_registry(request: Request) -> None:
        url = urlsplit(request.path)
        if url.path == "/token":
            request.send(200, {"token": f"for-{parse_qs(url.query)['scope'][0]}"})
        elif request.headers.get("Authorization") != TOKEN:
            request.send(401, b"", **{"WWW-Authenticate": f'Bearer realm="{server.url}/token",service="test"'})
        elif "/blobs/" in url.path:
            request.send(307, b"", Location=f"{storage.url}/{url.path.rpartition('/')[2]}")
        else:
            name = url.path.removeprefix("/v2/library/python/manifests/").removeprefix("3.11")
            request.send(200 if name in blobs else 404, blobs.get(name, b""))

    with scripted(serve_storage) as storage, scripted(serve_registry) as server:
        yield f"127.0.0.1:{server.server_port}/library/python:3.11"


@pytest.fixture(params=["archive", "registry"])
def source_name(request: pytest.FixtureRequest) -> str:
    name: str = request.getfixturevalue(request.param)
    return name


@pytest.mark.parametrize("platform", PLATFORMS, ids=str)
def test_image_for_a_platform_is_found_with_its_layers(source_name: str, platform: Any, tmp_path: Path) -> None:
    image = read_image(open_source(source_name), platform, tmp_path)
    assert image.config == {"os": "linux", "architecture": platform.architecture, "config": {}}
    [layer] = image.layers
    assert layer.media_type.endswith("+gzip")
    assert digest(gzip.decompress(layer.file.read_bytes())) == layer.diff_id
    unpack_layer(layer, tmp_path)
    assert (tmp_path / "name").read_text() == platform.architecture


def test_missing_images_are_reported(archive: str, registry: str, tmp_path: Path) -> None:
    with pytest.raises(
        RegistryError, match=r"^127\.0\.0\.1:\d+ does not send .+:3\.10 \(404 Not Found\); check the name"
    ):
        read_image(open_source(registry.replace("3.11", "3.10")), AMD64, tmp_path)
    with pytest.raises(ImageBuildError, match=r"^No/Such is neither a file nor the name of an image$"):
        open_source("No/Such")
    Path(archive).write_bytes(b"text")
    with pytest.raises(ImageBuildError, match=r"python\.tar is not an archive of an image"):
        read_image(open_source(archive), AMD64, tmp_path)


def test_damaged_layer_is_refused(archive: str, blobs: dict[str, bytes], tmp_path: Path) -> None:
    layer = next(content for content in blobs.values() if content.startswith(b"\x1f\x8b"))
    Path(archive).write_bytes(Path(archive).read_bytes().replace(layer, bytes(len(layer))))
    with pytest.raises(ImageBuildError, match=r"python\.tar is damaged: sha256:"):
        read_image(open_source(archive), AMD64, tmp_path)


def test_archive_for_another_platform_lists_its_platforms(
    archive: str, blobs: dict[str, bytes], tmp_path: Path
) -> None:
    only = json.loads(blobs[""])["manifests"][1:]
    Path(archive).write_bytes(tar_archive({"index.json": json.dumps({"manifests": only}).encode()}))
    with pytest.raises(ImageBuildError, match=r"has 0 images for linux/amd64 instead of one; it has linux/arm64$"):
        read_image(open_source(archive), AMD64, tmp_path)


@pytest.fixture
def unpack_next(tmp_path: Path) -> Callable[[bytes], Path]:
    """Return a function that unpacks one layer after the other into the same root."""
    root = tmp_path / "root"
    root.mkdir()

    def unpack_one(content: bytes) -> Path:
        file = tmp_path / "layer.tar"
        file.write_bytes(content)
        unpack_layer(Layer(file, "", "", 0), root)
        return root

    return unpack_one


def test_layers_replace_and_remove_files_and_links_stay_below_the_root(unpack_next: Callable[[bytes], Path]) -> None:
    unpack_next(tar_archive({"usr/lib/a": b"1", "usr/lib/b": b"1", "old/c": b"1"}, lib="/usr/lib"))
    root = unpack_next(tar_archive({"lib/a": b"2", "usr/lib/.wh.b": b"", "old/.wh..wh..opq": b""}))
    assert {str(path.relative_to(root)) for path in root.rglob("*")} == {"usr", "usr/lib", "usr/lib/a", "lib", "old"}
    assert (root / "lib/a").read_text() == "2"


@pytest.mark.parametrize("name", ["../outside", "up/outside"])
def test_file_outside_of_the_root_is_refused(name: str, unpack_next: Callable[[bytes], Path], tmp_path: Path) -> None:
    unpack_next(tar_archive({}, up=".."))
    with pytest.raises(ImageBuildError, match=re.escape(f"has {name!r}, which is not below its root")):
        unpack_next(tar_archive({name: b"1"}))
    assert not (tmp_path / "outside").exists()
