"""Build the Dockerfile with buildah on a base from debootstrap, and start the image. This is `make test-dockerfile`."""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from testbed import ROOT
from testbed.image import debian
from testbed.image.container import VOLUME_PATH, Container, unmet_requirement
from testbed.image.product import USER_ID
from testbed.installation.tls import CertificateFiles
from testbed.processes.server import WebhookServer
from testbed.samples.reviews import encode_json, review
from tools.image.base import ImageBuildError, environment_of, host_platform, read_image
from tools.image.interpreter import unpack_layer
from tools.image.sources import Archive
from webhook import __version__
from webhook.packages.images.oci.image import Image

_PROGRAMS = ("buildah", "debootstrap")
"""Debian has a package of the same name for each."""


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m testbed.image.with_buildah", description=__doc__)
    parser.add_argument("--mirror", metavar="URL", help="a mirror of Debian (default: the one that apt uses)")
    parser.add_argument(
        "--python",
        type=Path,
        metavar="PREFIX",
        default=Path(sys.base_prefix),
        help="a directory that has only a relocatable Python, such as one from conda or uv (default: this Python)",
    )
    arguments = parser.parse_args()
    try:
        _check_requirements(arguments.python)
        mirror = arguments.mirror or debian.configured_mirror()
        with tempfile.TemporaryDirectory(prefix="habitat-dockerfile-") as scratch:
            folder = Path(scratch)
            print(f"  bootstrapping Debian {debian.RELEASE}", flush=True)
            debian.bootstrap(folder / "base", mirror, arguments.python)
            python = _check_image(_build(folder / "base", folder), folder)
    except subprocess.CalledProcessError as error:
        print(f"{error.output or ''}make test-dockerfile: {error}", file=sys.stderr)
        return 1
    except ImageBuildError as error:
        print(f"make test-dockerfile: {error}", file=sys.stderr)
        return 1
    print(f"buildah built the image on Debian {debian.RELEASE} with {python}, and its webhook injects a pod.")
    return 0


def _check_requirements(python: Path) -> None:
    """Raise ImageBuildError if the test cannot run."""
    if os.geteuid() != 0:
        raise ImageBuildError("debootstrap needs root; run this command as root")
    if missing := [program for program in _PROGRAMS if not shutil.which(program)]:
        raise ImageBuildError(f"cannot find {' and '.join(missing)}; run: apt-get install {' '.join(missing)}")
    if python == Path("/usr") or not (python / "bin/python3").exists():
        raise ImageBuildError(f"{python} is not the directory of a relocatable Python; name one with --python")
    if reason := unmet_requirement():
        raise ImageBuildError(f"a container cannot be started here: {reason}")


def _build(base: Path, folder: Path) -> Image:
    """Run `make image` on a base with the files in `base`. buildah keeps its images and caches in `folder`."""
    storage, archive = folder / "storage.conf", folder / "image.tar"
    storage.write_text(f'[storage]\ndriver = "overlay"\ngraphroot = "{folder}/graph"\nrunroot = "{folder}/run"\n')
    # This isolation needs neither a container runtime nor a network of its own.
    variables = {"CONTAINERS_STORAGE_CONF": str(storage), "TMPDIR": str(folder), "BUILDAH_ISOLATION": "chroot"}
    environment = {name: value for name, value in os.environ.items() if name not in ("PUSH", "BUILD", "PLATFORM")}
    environment |= variables

    def buildah(*arguments: str | Path) -> str:
        return subprocess.check_output(
            ["unshare", "--mount", "buildah", *arguments], env=environment, text=True
        ).strip()

    container = buildah("from", "scratch")
    buildah("add", "--quiet", container, base, "/")
    buildah("config", f"--env=PATH={debian.PATH}", container)
    base_id = buildah("commit", "--quiet", "--rm", container)  # Unlike a name, an ID is never looked up in a registry.
    settings = {"BUILDER": "buildah", "BASE": base_id, "OUTPUT": str(archive)}
    subprocess.run(["unshare", "--mount", ROOT / ".ci/image"], env=environment | settings, check=True)
    return read_image(Archive(archive), host_platform(), folder)


def _check_image(image: Image, folder: Path) -> str:
    """Start the image as a pod would, and return the version of its Python. Raises ImageBuildError."""
    layers = [Path(tempfile.mkdtemp(dir=folder)) for _ in image.layers]
    for layer, files in zip(image.layers, layers, strict=True):
        files.chmod(0o755)
        unpack_layer(layer, files)
    config = image.config["config"]
    container = Container(layers, environment_of(image), config["WorkingDir"])
    result = container.run(*config["Entrypoint"], "version", "--client")
    if not result.stdout.startswith(f"client: {__version__}\n"):
        raise ImageBuildError(f"the image does not print the version {__version__}:\n{result.stdout}{result.stderr}")
    _check_webhook(container, config["Entrypoint"], folder)
    return container.run("python3", "--version").stdout.strip()


def _check_webhook(container: Container, entrypoint: list[str], folder: Path) -> None:
    """Raise ImageBuildError unless `serve` responds to a review with a patch, and stops cleanly."""
    tls = folder / "tls"
    tls.mkdir()
    files = CertificateFiles(tls)
    files.issue()
    os.chown(files.key, USER_ID, USER_ID)
    flags = ("--tls-cert", f"{VOLUME_PATH}/{files.certificate.name}", "--tls-key", f"{VOLUME_PATH}/{files.key.name}")
    server = WebhookServer(folder, *flags, files=files, program=container.command(folder, *entrypoint, volume=tls))
    try:
        _, body = server.post(encode_json(review()))
    finally:
        exit_code = server.stop()
    if "patch" not in body.get("response", {}):
        raise ImageBuildError(f"the webhook did not inject the pod: {body}")
    if exit_code:
        raise ImageBuildError(f"the webhook stopped with exit code {exit_code}: {server.lines()}")


if __name__ == "__main__":
    sys.exit(main())
