"""Read the base image from a registry or from an archive."""

import io
import json
import shutil
import tarfile
import threading
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from http import HTTPStatus
from pathlib import Path
from posixpath import normpath
from typing import Any, BinaryIO
from urllib.parse import urljoin

from tools.image.base import ImageBuildError, ImageSource
from webhook.common.objects.image_reference import ImageReference
from webhook.packages.images.http import HttpRequestError, Response
from webhook.packages.images.oci.connection import connect
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.image import digest as digest_of
from webhook.packages.images.oci.registry import ACCEPT_MANIFESTS

_REDIRECTS = range(300, 400)
_MAX_REDIRECTS = 5


def open_source(name: str) -> ImageSource:
    """Return the source for a file name or an image name. Raises ImageBuildError, RegistryError, and OSError."""
    return Archive(Path(name)) if Path(name).is_file() else Registry(name)


class Registry:
    """An image in a registry, which the user may have to log in to.

    The protocol: https://github.com/opencontainers/distribution-spec/blob/v1.1.1/spec.md#pull
    """

    def __init__(self, name: str) -> None:
        reference = ImageReference.parse(name)
        if not reference.has_valid_name:
            raise ImageBuildError(f"{name} is neither a file nor the name of an image")
        self.name = name
        self._tag_or_digest = reference.digest or reference.tag or "latest"
        self._repository = connect(reference, threading.Event(), plain_http=False, actions="pull")

    def manifest(self, digest: str = "") -> bytes:
        tag_or_digest = digest or self._tag_or_digest
        url = f"{self._repository.url}/manifests/{tag_or_digest}"
        send = partial(self._repository.send, "GET", url, {"Accept": ACCEPT_MANIFESTS})
        content = self._fetch(send).body
        if tag_or_digest.startswith("sha256:") and tag_or_digest != digest_of(content):
            raise RegistryError(f"{self._repository.host} sends another manifest than {tag_or_digest}")
        return content

    def save(self, digest: str, file: BinaryIO) -> None:
        self._fetch(partial(self._download_blob, digest, file))

    def _download_blob(self, digest: str, file: BinaryIO) -> Response:
        url = f"{self._repository.url}/blobs/{digest}"
        for _ in range(_MAX_REDIRECTS):  # to the storage of the registry
            file.seek(0)
            file.truncate()
            response = self._repository.send("GET", url, output=file)
            if response.status not in _REDIRECTS:
                break
            url = urljoin(url, response.headers.get("Location", ""))
            if not url.startswith(("https://", "http://")):
                raise RegistryError(f"{self._repository.host} redirects to {url}, which is not an HTTP URL")
        expected = response.headers.get("Content-Length")
        if response.status == HTTPStatus.OK and expected and file.tell() != int(expected):
            raise HttpRequestError("ended the connection before the end of a layer")
        return response

    def _fetch(self, attempt: Callable[[], Response]) -> Response:
        """Send a request with retries, and return the successful response. Raises RegistryError."""
        host = self._repository.host
        try:
            response = self._repository.with_retries(attempt)
        except RegistryError as error:
            raise RegistryError(f"{error}, or name a mirror or an archive with BASE") from None
        if response.status == HTTPStatus.OK:
            return response
        advice = "check the name"
        if response.status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN):
            advice += f", or log in with `docker login {host}` or `podman login {host}`"
        raise RegistryError(f"{host} does not send {self.name} ({response.status_line}); {advice}")


class Archive:
    """An image in a file: an OCI image layout, or the older format that Docker, Podman, and Skopeo write."""

    def __init__(self, file: Path) -> None:
        self.name = str(file)
        self._file = file

    def manifest(self, digest: str = "") -> bytes:
        content = io.BytesIO()
        if digest:
            self.save(digest, content)
        elif not self._copy("index.json", content):
            self.save("manifest.json", content)
            return self._manifest_from_docker_format(json.loads(content.getvalue()))
        return content.getvalue()

    def save(self, digest: str, file: BinaryIO) -> None:
        if not self._copy(digest, file):
            raise ImageBuildError(f"{self.name} has no {digest}; write it again with `docker save` or `skopeo copy`")

    def _manifest_from_docker_format(self, images: Sequence[Mapping[str, Any]]) -> bytes:
        """Return a manifest for the image in a `manifest.json`, which names files instead of digests."""
        if len(images) != 1:
            raise ImageBuildError(f"{self.name} has {len(images)} images instead of one")
        layers = [{"digest": name} for name in images[0]["Layers"]]
        return json.dumps({"config": {"digest": images[0]["Config"]}, "layers": layers}).encode()

    def _copy(self, name: str, destination: BinaryIO) -> bool:
        """Copy a file, named by its path or digest, out of the archive. Return False if it is missing."""
        path = f"blobs/{name.replace(':', '/')}" if name.startswith("sha256:") else normpath(name)
        try:
            with tarfile.open(self._file) as archive:
                matches = (archive.extractfile(entry) for entry in archive if normpath(entry.name) == path)
                if content := next(matches, None):
                    shutil.copyfileobj(content, destination)
                return content is not None
        except tarfile.TarError as error:
            raise ImageBuildError(f"{self.name} is not an archive of an image: {error}") from None
