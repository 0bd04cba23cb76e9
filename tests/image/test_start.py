"""The image's commands start as in a pod: as its user, without capabilities or a shell, on a read-only root."""

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.image.container import VOLUME_PATH, Container, unmet_requirement
from testbed.image.product import REVISION, USER_ID
from testbed.installation.tls import CertificateFiles
from testbed.processes.server import WebhookServer
from testbed.samples.reviews import encode_json, review
from tools.image.base import environment_of
from webhook import __version__
from webhook.packages.images.oci.image import Image


@pytest.fixture
def container(image: Image, layer_folders: list[Path]) -> Container:
    if reason := unmet_requirement():
        pytest.skip(f"a container cannot be started here: {reason}")
    assert [path for folder in layer_folders for path in folder.glob("**/bin/*sh")] == []
    return Container(layer_folders, environment_of(image), image.config["config"]["WorkingDir"])


@pytest.fixture
def entrypoint(image: Image) -> list[str]:
    return list(image.config["config"]["Entrypoint"])


def test_image_prints_its_version_and_commit(container: Container, entrypoint: list[str]) -> None:
    result = container.run(*entrypoint, "version", "--client")
    assert result.returncode == 0, result.stderr
    assert result.stdout == f"client: {__version__}\ncommit: {REVISION[:12]}\n"


def test_controller_finds_all_its_imports(container: Container, entrypoint: list[str]) -> None:
    """The controller gets as far as looking for a cluster, so it needs none of the files that the build removes."""
    result = container.run(*entrypoint, "controller")
    assert (result.returncode, result.stdout) == (2, "")
    assert "kubeconfig" in result.stderr


def test_image_user_is_unprivileged_and_cannot_write_its_files(image: Image, container: Container) -> None:
    assert image.config["config"]["User"] == f"{USER_ID}:{USER_ID}"
    probe = (
        "import os, pathlib\n"
        "print(os.getuid())\n"
        "for path in ('/app/x', '/app/lib/x', '/tmp/x', '/x'):\n"
        "    try: pathlib.Path(path).touch()\n"
        "    except OSError as error: print(error.strerror)\n"
    )
    result = container.run("python3", "-c", probe)
    user = USER_ID if os.geteuid() == 0 else 0
    assert result.stdout.splitlines() == [str(user), *["Read-only file system"] * 4], result.stderr


@pytest.fixture
def server(image: Image, container: Container, entrypoint: list[str], tmp_path: Path) -> Iterator[WebhookServer]:
    """`serve`, with a key that only its group can read, as when the kubelet mounts a Secret."""
    tls = tmp_path / "tls"
    tls.mkdir()
    files = CertificateFiles(tls)
    files.issue()
    if os.geteuid() == 0:
        os.chown(files.key, 0, USER_ID)
    files.key.chmod(0o440)
    assert image.config["config"]["Cmd"] == ["serve"]
    program = container.command(tmp_path, *entrypoint, volume=tls)
    flags = ("--tls-cert", f"{VOLUME_PATH}/{files.certificate.name}", "--tls-key", f"{VOLUME_PATH}/{files.key.name}")
    server = WebhookServer(tmp_path, *flags, files=files, program=program)
    try:
        yield server
    finally:
        server.stop()


def test_serve_is_ready_and_responds_with_a_read_only_root(server: WebhookServer) -> None:
    assert server.get("/readyz")[0] == 200, server.lines()
    status, body = server.post(encode_json(review()))
    assert (status, body["response"]["allowed"], "patch" in body["response"]) == (200, True, True)
    assert server.stop() == 0
