"""Build small images from this machine's static busybox."""

import io
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from tools.image.base import host_platform
from webhook.packages.images.oci.archive import write_archive
from webhook.packages.images.oci.image import Image, Layer
from webhook.packages.images.oci.tarball import FILE, FOLDER, SYMBOLIC_LINK, Tarball

BUSYBOX = Path("/bin/busybox")
SANDBOX_IMAGE = "localhost/pause:1"
"""The image whose only process holds the namespaces of a pod."""


def unmet_requirement() -> str | None:
    """Return why the images cannot be built on this machine, or None if they can."""
    if BUSYBOX.is_file() and b"/ld-" not in BUSYBOX.read_bytes():
        return None
    return f"the test images need a static {BUSYBOX}: apt-get install busybox-static"


def write_layer(path: Path, folders: Mapping[str, int], files: Mapping[str, bytes]) -> Layer:
    """Write a layer with busybox in /bin, `folders` with their modes, and `files`, which are executable."""
    applets = subprocess.run([BUSYBOX, "--list"], capture_output=True, text=True, check=True).stdout.split()
    with path.open("wb") as output:
        tarball = Tarball(output)
        for name, mode in sorted({"bin": 0o755, **folders}.items()):
            tarball.add(name, FOLDER, mode)
        for name, content in {"bin/busybox": BUSYBOX.read_bytes(), **files}.items():
            tarball.add(name, FILE, 0o755, size=len(content), content=io.BytesIO(content))
        for applet in sorted(set(applets) - {"busybox"}):
            tarball.add(f"bin/{applet}", SYMBOLIC_LINK, 0o777, link="busybox")
        return tarball.finish(path)


def image(layer: Layer, entrypoint: Sequence[str], command: Sequence[str] = ()) -> Image:
    settings = {"Env": ["PATH=/bin"], "Entrypoint": list(entrypoint), "Cmd": list(command)}
    return Image([layer], {"os": "linux", "architecture": host_platform().architecture, "config": settings})


def write_sandbox_archive(path: Path) -> None:
    layer = write_layer(path.with_suffix(".layer"), {}, {})
    with path.open("wb") as output:
        write_archive(image(layer, ["/bin/sleep", "365d"]), SANDBOX_IMAGE, output)
