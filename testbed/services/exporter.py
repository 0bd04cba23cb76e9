"""Make images with Habitat's own exporter, which runs install hooks while it builds."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from testbed.controlplane.cache import content_key
from testbed.node.machine import NodeError
from testbed.samples.harts import Origins
from testbed.servers.depot import empty_depot
from testbed.services.product import Product

_PROGRAM = "hab-pkg-export-container"


def exported_image(product: Product, ident: str, more_packages: Path) -> str:
    """Return the image of a package, and export it unless the registry has it. Raises NodeError."""
    exporter, packages = product.packages.programs / _PROGRAM, product.packages
    if not (exporter.is_file() and shutil.which("buildah")):
        raise NodeError(f"this needs {_PROGRAM} in the folder of the Supervisor, and: apt-get install buildah")
    package, version, release = ident.rsplit("/", 2)
    repository = f"{content_key([packages.folder.name, more_packages.name], [exporter])}/{package}"
    image = f"{product.registry.host}/{repository}:{version}-{release}"
    if product.registry.has(repository, f"{version}-{release}"):
        return image
    with tempfile.TemporaryDirectory() as directory:
        scratch = Path(directory)
        for folder in ("packages", "hab/cache/artifacts", "hab/cache/keys"):
            (scratch / folder).mkdir(parents=True)
        for file in (*packages.folder.iterdir(), *more_packages.iterdir()):
            (scratch / "packages" / file.name).symlink_to(file)
        storage = f'[storage]\ndriver = "overlay"\ngraphroot = "{scratch}/images"\nrunroot = "{scratch}/run"\n'
        (scratch / "storage.conf").write_text(storage)
        variables = {"CONTAINERS_STORAGE_CONF": f"{scratch}/storage.conf", "BUILDAH_ISOLATION": "chroot"}
        variables |= {"HAB_LICENSE": "accept-no-persist", "FS_ROOT": directory, "HOME": directory, "TMPDIR": directory}

        def run(*command: str | Path) -> None:
            result = subprocess.run(command, env=os.environ | variables, cwd=scratch, capture_output=True, text=True)
            if result.returncode:
                raise NodeError(f"{command[0]} failed: {result.stdout[-2000:]}{result.stderr[-2000:]}")

        with empty_depot(Origins(scratch / "packages")) as builder:
            for file in (scratch / "packages").glob("*.hart"):
                builder.upload(file, "base")
            variables["HAB_BLDR_URL"] = builder.url
            sources = (f"--url={builder.url}", f"--base-pkgs-url={builder.url}")
            run(exporter, ident, "--engine=buildah", *sources, "--channel=base", "--base-pkgs-channel=base")
        run("buildah", "push", "--tls-verify=false", f"{package}:{version}-{release}", f"docker://{image}")
    return image
