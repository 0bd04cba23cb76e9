"""Build the stand-in image with what an install hook and a Dockerfile's `COPY sup.toml` leave in a real export.

Its service is this machine's nginx, with a Unix socket.
"""

import hashlib
import io
import shutil
import tarfile
import tempfile
from pathlib import Path

from testbed.controlplane.cache import content_key
from testbed.image.base import shared_libraries
from testbed.node import comparison, standin
from webhook.packages.images.oci.image import Layer

# These owners and modes were listed in an image of the exporter 2.1.78 (testbed/supervisor.md#images).
_ROOTS_FOLDERS = ("sup", "sup/default", "sup/default/config", "svc", "svc/web", "svc/web/hooks", "svc/web/logs")
_SERVICES_FOLDERS = ("config", "config_install", "data", "files", "static", "var")
FILE_OWNERS = {"/hab/sup/default/config/sup.toml": 0, "/hab/svc/web/var/installed": 42}

_PACKAGE = "hab/pkgs/acme/web"
_RUN = f"#!/bin/sh\n{comparison.OBSERVE}\nexec nginx -e stderr -g 'user hab;' -c /{_PACKAGE}/nginx.conf\n"


def unmet_requirement() -> str | None:
    return standin.unmet_requirement() if shutil.which("nginx") else "the tests need nginx: apt-get install nginx-light"


def image_name() -> str:
    key = content_key([standin.image_name(), _RUN, comparison.NGINX_CONFIG], [Path(__file__)])
    return f"localhost/habitat-install-hook:{key}"


def write_archive(path: Path) -> None:
    nginx = Path(shutil.which("nginx") or "nginx")
    files = {name: file.read_bytes() for name, file in ({"bin/nginx": nginx} | shared_libraries([nginx])).items()}
    files |= {f"{_PACKAGE}/run": _RUN.encode(), f"{_PACKAGE}/nginx.conf": comparison.NGINX_CONFIG.encode()}
    entries = [(f"hab/{name}", tarfile.DIRTYPE, 0o755, 0) for name in _ROOTS_FOLDERS]
    entries += [(f"hab/svc/web/{name}", tarfile.DIRTYPE, 0o770, 42) for name in _SERVICES_FOLDERS]
    entries += [(name[1:], tarfile.REGTYPE, 0o644, owner) for name, owner in FILE_OWNERS.items()]
    entries += [(name, tarfile.REGTYPE, 0o755, 0) for name in files]
    with tempfile.TemporaryDirectory(prefix="habitat-node-") as folder:
        file = Path(folder, "layer.tar")
        with tarfile.open(file, "w") as layer:
            for name, kind, mode, owner in entries:
                entry = tarfile.TarInfo(name)
                entry.type, entry.mode, entry.uid, entry.gid = kind, mode, owner, owner
                entry.size = len(files.get(name, b""))
                layer.addfile(entry, io.BytesIO(files.get(name, b"")))
        digest = f"sha256:{hashlib.sha256(file.read_bytes()).hexdigest()}"
        standin.write_archive(path, image_name(), Layer(file, digest, digest, file.stat().st_size, ()))
