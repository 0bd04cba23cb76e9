"""Make images with Habitat's own exporter, which runs install hooks while it builds."""

import contextlib
import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

from testbed.controlplane.cache import content_key
from testbed.node.machine import NodeError
from testbed.samples.harts import Origins
from testbed.servers.depot import empty_depot
from testbed.services.product import Product

_PROGRAM = "hab-pkg-export-container"


@contextlib.contextmanager
def _workshop() -> Iterator[tuple[Path, Callable[..., None]]]:
    """Yield a temporary folder, and a function that runs a command there, with its own storage for images."""
    if not shutil.which("buildah"):
        raise NodeError("this needs: apt-get install buildah")
    with tempfile.TemporaryDirectory() as directory:
        scratch = Path(directory)
        storage = f'[storage]\ndriver = "overlay"\ngraphroot = "{scratch}/images"\nrunroot = "{scratch}/run"\n'
        (scratch / "storage.conf").write_text(storage)
        variables = {"CONTAINERS_STORAGE_CONF": f"{scratch}/storage.conf", "BUILDAH_ISOLATION": "chroot"}
        variables |= {"HAB_LICENSE": "accept-no-persist", "FS_ROOT": directory, "HOME": directory, "TMPDIR": directory}

        def run(*command: str | Path, **more: str) -> None:
            environment = os.environ | variables | more
            result = subprocess.run(command, env=environment, cwd=scratch, capture_output=True, text=True)
            if result.returncode:
                raise NodeError(f"{command[0]} failed: {result.stdout[-2000:]}{result.stderr[-2000:]}")

        yield scratch, run


def exported_image(product: Product, ident: str, *more_packages: Path) -> str:
    """Return the image of a package, and export it unless the registry has it. Raises NodeError."""
    exporter, folders = product.packages.programs / _PROGRAM, (product.packages.folder, *more_packages)
    if not exporter.is_file():
        raise NodeError(f"this needs {_PROGRAM} in the folder of the Supervisor")
    package, version, release = ident.rsplit("/", 2)
    repository = f"{content_key([folder.name for folder in folders], [exporter])}/{package}"
    image = f"{product.registry.host}/{repository}:{version}-{release}"
    if product.registry.has(repository, f"{version}-{release}"):
        return image
    with _workshop() as (scratch, run):
        for name in ("packages", "hab/cache/artifacts", "hab/cache/keys"):
            (scratch / name).mkdir(parents=True)
        for file in (file for folder in folders for file in folder.iterdir()):
            (scratch / "packages" / file.name).symlink_to(file)
        with empty_depot(Origins(scratch / "packages")) as builder:
            for file in (scratch / "packages").glob("*.hart"):
                for channel in ("base", "stable"):  # The exporter of 1.6 has some packages' channel built in.
                    builder.upload(file, channel)
            sources = (f"--url={builder.url}", f"--base-pkgs-url={builder.url}")
            channels = ("--channel=base", "--base-pkgs-channel=base")
            run(exporter, ident, "--engine=buildah", *sources, *channels, HAB_BLDR_URL=builder.url)
        run("buildah", "push", "--tls-verify=false", f"{package}:{version}-{release}", f"docker://{image}")
    return image
