"""Build the stand-in image with what an install hook and a Dockerfile's `COPY sup.toml` leave in a real export."""

from __future__ import annotations

import hashlib
import tarfile
import tempfile
from pathlib import Path

from testbed.controlplane.cache import content_key
from testbed.node import standin
from webhook.packages.images.oci.image import Layer

# These owners and modes were listed in an image of the exporter 2.1.78 (testbed/supervisor.md#images).
_ROOTS_FOLDERS = ("sup", "sup/default", "sup/default/config", "svc", "svc/web", "svc/web/hooks", "svc/web/logs")
_SERVICES_FOLDERS = ("config", "config_install", "data", "files", "static", "var")
FILE_OWNERS = {"/hab/sup/default/config/sup.toml": 0, "/hab/svc/web/var/installed": 42}

unmet_requirement = standin.unmet_requirement


def image_name() -> str:
    return f"localhost/habitat-install-hook:{content_key([standin.image_name()], [Path(__file__)])}"


def write_archive(path: Path) -> None:
    entries = [(f"hab/{name}", tarfile.DIRTYPE, 0o755, 0) for name in _ROOTS_FOLDERS]
    entries += [(f"hab/svc/web/{name}", tarfile.DIRTYPE, 0o770, 42) for name in _SERVICES_FOLDERS]
    entries += [(name[1:], tarfile.REGTYPE, 0o644, owner) for name, owner in FILE_OWNERS.items()]
    with tempfile.TemporaryDirectory(prefix="habitat-node-") as folder:
        file = Path(folder, "layer.tar")
        with tarfile.open(file, "w") as layer:
            for name, kind, mode, owner in entries:
                entry = tarfile.TarInfo(name)
                entry.type, entry.mode, entry.uid, entry.gid = kind, mode, owner, owner
                layer.addfile(entry)
        digest = f"sha256:{hashlib.sha256(file.read_bytes()).hexdigest()}"
        standin.write_archive(path, image_name(), Layer(file, digest, digest, file.stat().st_size, ()))
