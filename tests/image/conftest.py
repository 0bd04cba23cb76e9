"""The image, built once by tools/image on this machine's Python."""

from pathlib import Path

import pytest

from testbed.image import product
from tools.image.interpreter import unpack_layer
from webhook.packages.images.oci.image import Image


@pytest.fixture(scope="session")
def image() -> Image:
    if reason := product.unmet_requirement():
        pytest.skip(reason)
    return product.shared_image()


@pytest.fixture(scope="session")
def layer_folders(image: Image, tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    """The files of each layer, lowest first."""
    folders = [tmp_path_factory.mktemp("layer") for _ in image.layers]
    for layer, folder in zip(image.layers, folders, strict=True):
        folder.chmod(0o755)
        unpack_layer(layer, folder)
    return folders
