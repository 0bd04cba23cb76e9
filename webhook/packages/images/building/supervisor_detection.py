"""Detect which Supervisor an image in a registry contains."""

import re
import tarfile
import tempfile
import zlib
from contextlib import suppress
from http import HTTPStatus
from pathlib import Path

from webhook.common.objects.raw import mapping, string
from webhook.packages.images.building.build import SUPERVISOR_LABEL
from webhook.packages.images.habitat.supervisors import SUPERVISORS, Supervisor
from webhook.packages.images.oci.repository import Repository
from webhook.packages.images.oci.tags import RemoteImage

_HAB_LINK_TARGET = re.compile(r"/?hab/pkgs/(?P<origin>core|chef)/hab/")


def detect_supervisor(repository: Repository, image: RemoteImage, folder: Path, max_bytes: int) -> Supervisor | None:
    """Return the Supervisor of an image, or None if it cannot be determined. Raises RegistryError and OSError.

    If the image lacks the Supervisor label, its layers are searched for the /bin/hab link, starting with the smallest.
    They are downloaded into `folder` one at a time. Layers larger than `max_bytes` are skipped.
    """
    labels = mapping(mapping(image.config, "config"), "Labels")
    if labeled := SUPERVISORS.get(string(labels, SUPERVISOR_LABEL)):
        return labeled
    sizes = {string(layer, "digest"): layer["size"] for layer in image.layers if isinstance(layer.get("size"), int)}
    for digest in sorted((digest for digest, size in sizes.items() if size <= max_bytes), key=sizes.__getitem__):
        with tempfile.TemporaryFile(dir=folder) as file:
            if repository.get_blob(digest, file).status != HTTPStatus.OK:
                continue
            file.seek(0)
            with suppress(tarfile.TarError, EOFError, zlib.error), tarfile.open(fileobj=file) as tar:
                while member := tar.next():
                    if member.name.lstrip("./") == "bin/hab" and (link := _HAB_LINK_TARGET.match(member.linkname)):
                        return next(sup for sup in SUPERVISORS.values() if sup.origin == link["origin"])
                    vars(tar)["members"].clear()  # `tarfile` would keep every member in memory.
    return None
