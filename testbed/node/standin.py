"""Build the stand-in image: busybox and scripts that imitate an exported image, `hab`, and the gateway."""

import tempfile
from dataclasses import replace
from pathlib import Path

from testbed.controlplane.cache import content_key
from testbed.node import busybox
from webhook.packages.images.oci import archive
from webhook.packages.images.oci.image import Layer

SCRIPTS = sorted((Path(__file__).parent / "image").glob("*.sh"))

# As in an image from `hab pkg export` (testbed/supervisor.md#images), group 0 may write below /hab, and the
# service's user is 42.
FOLDERS = {"hab": 0o775, "hab/cache": 0o775, "hab/cache/keys": 0o755, "etc": 0o755, "tmp": 0o1777}
FOLDERS |= dict.fromkeys((".hab", ".hab/cache", ".hab/cache/keys"), 0o770)
FILES = {
    "etc/passwd": b"root:x:0:0:root:/:/bin/sh\nhab:x:42:42:hab:/:/bin/false\n",
    "etc/group": b"root:x:0:\nhab:x:42:hab\n",
}

unmet_requirement = busybox.unmet_requirement


def image_name() -> str:
    """Return a name whose tag changes with the content, so that a cluster never runs a stale image."""
    return f"localhost/habitat-stand-in:{content_key([], [busybox.BUSYBOX, *SCRIPTS, Path(__file__)])}"


def write_archive(path: Path, name: str = "", *more_layers: Layer) -> None:
    """Write the image as an archive that docker, kind, minikube and ctr load."""
    files = FILES | {script.name: script.read_bytes() for script in SCRIPTS}
    files["bin/hab"] = files.pop("hab.sh")
    with tempfile.TemporaryDirectory(prefix="habitat-node-") as folder, path.open("wb") as output:
        layer = busybox.write_layer(Path(folder, "layer.tar"), FOLDERS, files)
        image = busybox.image(layer, ["/init.sh"], ["run", "acme/web"])
        archive.write_archive(replace(image, layers=[layer, *more_layers]), name or image_name(), output)
