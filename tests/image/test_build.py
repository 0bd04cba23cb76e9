"""A build without docker, podman, or buildah is reproducible, and refuses an image that cannot start."""

import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from testbed import ROOT
from testbed.image.base import write_base_image
from testbed.image.product import REVISION, VERSION
from testbed.servers.registry import docker_registry as run_registry
from tools.image import dockerfile
from tools.image.base import PLATFORMS, ImageBuildError, Platform, host_platform, read_image
from tools.image.build import DOCKERFILE, build_image, run_smoke_tests
from tools.image.interpreter import Interpreter
from tools.image.sources import open_source
from webhook.packages.images.oci.image import Image
from webhook.packages.images.oci.push import push


def read(name: str | Path, folder: Path) -> Image:
    return read_image(open_source(str(name)), host_platform(), folder)


@pytest.fixture(scope="module")
def docker_registry(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    folder = tmp_path_factory.mktemp("registry")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CACHE_HOME", str(folder / "cache"))
        with run_registry(folder) as host:
            yield host


@pytest.fixture(scope="module")
def written_image(docker_registry: str, tmp_path_factory: pytest.TempPathFactory) -> Image:
    """The image in the archive that the command writes. The command also pulls its base and pushes the result."""
    folder = tmp_path_factory.mktemp("command")
    push(read(write_base_image(folder / "base.tar"), folder), f"{docker_registry}/python:3")
    command = [sys.executable, "-m", "tools.image", f"{docker_registry}/habitat-webhook:test", "--push"]
    command += [f"--version={VERSION}", f"--revision={REVISION}", f"--base={docker_registry}/python:3"]
    result = subprocess.run([*command, f"--output={folder}/image.tar"], capture_output=True, text=True, cwd=ROOT)
    assert result.returncode == 0, result.stderr
    assert f"  built {docker_registry}/habitat-webhook:test for {host_platform()}\n" in result.stdout
    return read(folder / "image.tar", folder)


@pytest.mark.nightly
def test_command_pushes_the_image_that_it_writes(written_image: Image, docker_registry: str, tmp_path: Path) -> None:
    assert read(f"{docker_registry}/habitat-webhook:test", tmp_path).manifest() == written_image.manifest()


@pytest.mark.nightly
def test_build_gives_the_same_image_at_another_time_and_path(image: Image, written_image: Image) -> None:
    assert written_image.configuration() == image.configuration()
    assert written_image.layers[-1].digest == image.layers[-1].digest


def test_build_refuses_a_base_without_python(image: Image, tmp_path: Path) -> None:
    with pytest.raises(ImageBuildError, match="the base image has no python3 on its PATH"):
        Interpreter(replace(image, layers=[]), host_platform(), tmp_path)


def test_build_refuses_a_base_with_another_python(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    base = open_source(str(write_base_image(tmp_path / "base.tar")))
    monkeypatch.setattr("sysconfig.get_python_version", lambda: "3.99")
    with pytest.raises(ImageBuildError, match=r"the base image has Python 3\.\d+; choose a BASE with Python 3\.99"):
        build_image(base, host_platform(), tmp_path, version="1", revision="")


@pytest.mark.parametrize("platform", PLATFORMS, ids=str)
def test_build_names_a_platform_that_this_machine_cannot_run(platform: Platform, tmp_path: Path) -> None:
    for program in (tmp_path / platform.loader, tmp_path / "bin/python3"):
        program.parent.mkdir(parents=True, exist_ok=True)
        program.write_bytes(b"in no format that the kernel knows")
        program.chmod(0o755)
    with pytest.raises(ImageBuildError, match=f"cannot run the base image's Python for {platform}. Install an emul"):
        Interpreter(Image([], {"config": {"Env": ["PATH=/bin"]}}), platform, tmp_path)


@pytest.mark.nightly
def test_build_refuses_an_application_that_cannot_start(
    image: Image, layer_folders: list[Path], tmp_path: Path
) -> None:
    python = Interpreter(replace(image, layers=image.layers[:-1]), host_platform(), tmp_path / "root")
    without_flask = shutil.ignore_patterns("flask", "kubernetes")  # the second only takes long to copy
    app = shutil.copytree(layer_folders[-1] / "app", tmp_path / "app", symlinks=True, ignore=without_flask)
    with pytest.raises(ImageBuildError, match="No module named 'flask'"):
        run_smoke_tests(dockerfile.read(DOCKERFILE).stages[-1].all("RUN"), python, app)
