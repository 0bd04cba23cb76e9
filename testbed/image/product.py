"""Build the image of a source tree on the local base image."""

import atexit
import functools
import os
import pickle
import shutil
import sys
import tempfile
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.locks import exclusive
from testbed.controlplane.progress import Progress
from testbed.image.base import write_base_image, write_bytecode_layer
from tools.image.base import ImageBuildError, host_platform
from tools.image.build import build_image
from tools.image.sources import Archive
from webhook.packages.images.oci import archive
from webhook.packages.images.oci.image import Image, digest

USER_ID = 65532
"""The user and group that the Dockerfile names."""

VERSION, REVISION = "0.0.0-test", "0123456789" * 4
"""The build arguments of `shared_image`."""

FOLDER_VARIABLE = "HABITAT_TESTS_IMAGE"
"""Names a private folder in which the suites of one run keep `shared_image`. Without it, each builds its own."""


def unmet_requirement() -> str | None:
    """Return why the image cannot be built on this machine, or None if it can."""
    if sys.platform != "linux" or shutil.which("ldd") is None:
        return "the base image for tests is made from this machine's Python, which needs Linux and ldd"
    return None


def build(folder: Path, tree: Path = ROOT, *, version: str = "unknown", revision: str = "unknown") -> Image:
    """Build the image in an empty folder, which must exist for as long as the image is used. Raises ImageBuildError."""
    if reason := unmet_requirement():
        raise ImageBuildError(reason)
    base = Archive(write_base_image(folder / "base.tar"))
    return build_image(base, host_platform(), folder, version=version, revision=revision, tree=tree)


@functools.cache
def cached_image(tree: Path, /) -> Image:
    """Return the image of a source tree. The first call builds it, and its files are deleted when the process ends."""
    print(f"building the image of {tree}", flush=True)
    return build(_temporary_folder(), tree)


@functools.cache
def shared_image() -> Image:
    """Return the image of this source tree for tests. The first suite that needs it builds it."""
    folder = Path(os.environ.get(FOLDER_VARIABLE) or _temporary_folder())
    description = folder / "image.pickle"
    with exclusive(folder / "image.lock", Progress("waiting for another suite that builds the image", None)):
        if not description.exists():
            print("building the image", flush=True)
            image = build(Path(tempfile.mkdtemp(dir=folder)), version=VERSION, revision=REVISION)
            description.write_bytes(pickle.dumps(image))
    return pickle.loads(description.read_bytes())


@functools.cache
def precompiled_image() -> Image:
    """Return the shared image with a compiled standard library, for tests that start many containers."""
    image = shared_image()
    return Image([*image.layers, write_bytecode_layer(_temporary_folder() / "bytecode.tar")], image.config)


def _temporary_folder() -> Path:
    folder = Path(tempfile.mkdtemp(prefix="habitat-image-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return folder


def content_tag(image: Image) -> str:
    """Return a tag that changes with the content, so that a cluster never runs a stale image."""
    return digest(image.manifest()).removeprefix("sha256:")[:16]


def image_name() -> str:
    return f"localhost/habitat-webhook:{content_tag(precompiled_image())}"


def write_archive(path: Path) -> None:
    """Write the precompiled image as an archive that docker, kind, minikube, and ctr load."""
    with path.open("wb") as file:
        archive.write_archive(precompiled_image(), image_name(), file)
