"""Build the image of `testbed.simulation.container`: a simulated Supervisor that runs this machine's Redis."""

import shutil
import tempfile
from pathlib import Path

from testbed import ROOT
from testbed.image.base import shared_libraries
from testbed.image.product import precompiled_image
from testbed.node import busybox
from webhook.packages.images.oci import archive
from webhook.packages.images.oci.image import Image

NAME = "localhost/simulated-redis:test"
PROGRAMS = ("redis-server", "redis-cli", "redis-check-rdb")
PACKAGES = ("kubelet", "simulation", "supervisor")
"""The packages of the testbed that the Supervisor imports."""
_INIT = '#!/bin/sh\nPYTHONPATH=/opt exec python3 -m testbed.simulation.container "$@"\n'


def unmet_requirement() -> str | None:
    """Return why the image cannot be built on this machine, or None if it can."""
    return None if all(map(shutil.which, PROGRAMS)) else "the tests need Redis: apt-get install redis-server"


def image_name() -> str:
    return NAME


def write_archive(path: Path) -> None:
    """Write the image. It adds a layer to the product's image, which has Python and the libraries of the model."""
    programs = {f"bin/{name}": Path(shutil.which(name) or name) for name in PROGRAMS}
    sources = [ROOT / "testbed" / "__init__.py"]
    sources += [source for package in PACKAGES for source in sorted((ROOT / "testbed" / package).rglob("*.py"))]
    files = programs | shared_libraries(list(programs.values()))
    files |= {f"opt/{source.relative_to(ROOT)}": source for source in sources}
    contents = {name: file.read_bytes() for name, file in files.items()} | {"init.sh": _INIT.encode()}
    base = precompiled_image()
    environment = [f"{entry}:/bin" if entry.startswith("PATH=") else entry for entry in base.config["config"]["Env"]]
    settings = {"Env": environment, "Entrypoint": ["/init.sh"], "Cmd": ["run", "core/redis"], "WorkingDir": "/tmp"}
    with tempfile.TemporaryDirectory(prefix="habitat-node-") as folder, path.open("wb") as output:
        layer = busybox.write_layer(Path(folder, "layer.tar"), {"tmp": 0o1777}, contents)
        archive.write_archive(Image([*base.layers, layer], {**base.config, "config": settings}), NAME, output)
