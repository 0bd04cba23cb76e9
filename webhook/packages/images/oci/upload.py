"""Upload a blob to a repository, or mount it from one that is known to have it.

A blob is normally sent in one PUT, as containerd does. An upload that was interrupted, or that is too large for one
request, continues with PATCH. The distribution project's registry, which Harbor uses, discards interrupted uploads, so
they restart there.

Some registries accept only the sequence that Docker and go-containerregistry use: the content by PATCH, and then an
empty PUT. The upload switches to that sequence after the first PUT is rejected.

The protocol is described in https://github.com/opencontainers/distribution-spec/blob/v1.1.1/spec.md#push
"""

import io
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import BinaryIO
from urllib.parse import urlencode, urlsplit

from webhook.packages.images.http import Response
from webhook.packages.images.oci.errors import RegistryError, error_codes
from webhook.packages.images.oci.image import digest
from webhook.packages.images.oci.repository import Repository

_CHUNK_BYTES = 256 * 1024
_MIN_REQUEST_BYTES = 1024 * 1024
"""The upload fails if the registry rejects even a request of this size as too large."""

_BINARY_HEADERS = {"Content-Type": "application/octet-stream"}
_IN_PROGRESS_STATUSES = (HTTPStatus.CREATED, HTTPStatus.ACCEPTED, HTTPStatus.NO_CONTENT)
_PUT_REJECTED_STATUSES = frozenset({400, 404, 405, 411, 416, 501})
_UPLOAD_LOST_CODES = frozenset({"BLOB_UPLOAD_INVALID", "BLOB_UPLOAD_UNKNOWN"})
_MAX_RESTARTS = 2
_STORED_STATUSES = (HTTPStatus.OK, HTTPStatus.CREATED, HTTPStatus.NO_CONTENT)


@dataclass(frozen=True, slots=True)
class Blob:
    """The content to upload. Each call of `open` returns a new file that is positioned at the start."""

    digest: str
    size: int
    open: Callable[[], BinaryIO]


def upload_blob(repository: Repository, blob: Blob, mount_source: str, advance: Callable[[int], None]) -> bool:
    """Upload a blob, and return whether it was mounted instead. Raises RegistryError.

    `mount_source` is another repository of the registry that may have the blob, or "". `advance` receives the number of
    bytes sent, which is negative if data must be sent again.
    """
    upload = _Upload(repository, blob, mount_source, advance)
    restarts = 0
    while True:
        response = repository.with_retries(upload.attempt, lambda: upload.offset)
        status = response.status
        # 202 is ambiguous: the registry either expects more data, or is storing the blob in the background.
        if status in _STORED_STATUSES or (status == HTTPStatus.ACCEPTED and repository.has_blob(blob.digest)):
            return upload.mounted
        min_bytes = max(_MIN_REQUEST_BYTES, upload.min_chunk_bytes)
        is_lost = status == HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE or _UPLOAD_LOST_CODES & error_codes(response)
        if status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE and upload.request_bytes > min_bytes:
            repository.max_request_bytes = max(upload.request_bytes // 4, min_bytes)
        elif upload.sent_in_one_put and status in _PUT_REJECTED_STATUSES | {HTTPStatus.ACCEPTED}:
            repository.needs_patch = True
            upload.restart()
        elif is_lost and restarts < _MAX_RESTARTS:
            restarts += 1
            upload.restart()
        else:
            raise repository.status_error(response)


def upload_bytes(repository: Repository, content: bytes) -> None:
    """Upload a small blob, such as a configuration, unless the repository already has it."""
    blob = Blob(digest(content), len(content), partial(io.BytesIO, content))
    if not repository.has_blob(blob.digest):
        upload_blob(repository, blob, "", lambda _: None)


@dataclass(frozen=True, slots=True)
class _BlobRange:
    """A request body with the bytes of a blob from `start` to `stop`. It can be iterated again for a retry."""

    blob: Blob
    start: int
    stop: int
    on_position: Callable[[int], None]

    def __iter__(self) -> Iterator[bytes]:
        try:
            yield from self._chunks()
        except OSError as error:  # The HTTP client would report this as a connection error.
            raise RegistryError(f"{error.filename or self.blob.digest} cannot be read: {error.strerror}") from None

    def _chunks(self) -> Iterator[bytes]:
        self.on_position(self.start)
        with self.blob.open() as content:
            content.seek(self.start)
            while (position := content.tell()) < self.stop:
                chunk = content.read(min(_CHUNK_BYTES, self.stop - position))
                if not chunk:
                    raise RegistryError(f"the file of {self.blob.digest} has changed: it ends after {position} bytes")
                yield chunk
                self.on_position(position + len(chunk))


class _Upload:
    """The state of one blob upload across retries."""

    def __init__(self, repository: Repository, blob: Blob, mount_source: str, advance: Callable[[int], None]) -> None:
        self.mounted = False
        """Whether the blob was mounted from another repository."""

        self.offset = 0
        """The number of bytes that the registry has confirmed."""

        self.request_bytes = 0
        """The size of the last request body."""

        self.min_chunk_bytes = 0
        """The smallest PATCH that the registry accepts, except for the last one."""

        self.sent_in_one_put = False
        """Whether the last attempt ended with a PUT that carried the whole blob."""

        self._repository = repository
        self._blob = blob
        self._mount_source = mount_source
        self._advance = advance
        self._upload_url = ""
        self._reported_position = 0

    def restart(self) -> None:
        """Discard the upload session, so that the next attempt starts a new one."""
        self._upload_url = ""

    def attempt(self) -> Response:
        """Continue where the last attempt ended, and return the final response, which reports success or an error."""
        self.sent_in_one_put = False
        if self._upload_url:
            response = self._repository.send("HEAD", f"{self._repository.url}/blobs/{self._blob.digest}")
            if response.status == HTTPStatus.OK:  # The upload succeeded, and only its response was lost.
                self._report_position(self._blob.size)
                return response
            self._resume()
        if not self._upload_url:
            response = self._begin()
            if response.status != HTTPStatus.ACCEPTED:
                return response
        return self._send_remainder()

    def _begin(self) -> Response:
        """Start an upload session, or mount the blob."""
        self.offset = 0
        url = f"{self._repository.url}/blobs/uploads/"
        response = self._mount(url) if self._mount_source else None
        response = response or self._repository.send("POST", url, _BINARY_HEADERS, b"")
        if response.status == HTTPStatus.ACCEPTED:
            if not response.headers.get("Location"):
                raise RegistryError(
                    f"{self._repository.host} starts an upload without a Location header; check its proxy"
                )
            self._upload_url = self._next_upload_url(response, url)
            length = response.headers.get("OCI-Chunk-Min-Length", "")
            self.min_chunk_bytes = int(length) if length.isascii() and length.isdigit() else 0
        return response

    def _mount(self, url: str) -> Response | None:
        """Try to mount the blob. Return the response if it succeeded, or if the registry started an upload."""
        mount_source, self._mount_source = self._mount_source, ""
        query = urlencode({"mount": self._blob.digest, "from": mount_source})
        try:
            response = self._repository.send(
                "POST", f"{url}?{query}", _BINARY_HEADERS, b"", (f"repository:{mount_source}:pull",)
            )
        except RegistryError:  # No token is available for the other repository.
            return None
        self.mounted = response.status == HTTPStatus.CREATED
        if self.mounted:
            self._report_position(self._blob.size)
        return response if self.mounted or response.status == HTTPStatus.ACCEPTED else None

    def _resume(self) -> None:
        """Query how many bytes the registry has received. If it does not report that, restart the upload."""
        response = self._repository.send("GET", self._upload_url)
        last = response.headers.get("Range", "").rpartition("-")[2]
        if response.status in _IN_PROGRESS_STATUSES and last.isdecimal():
            self._upload_url = self._next_upload_url(response, self._upload_url)
            self.offset = int(last) + 1 if int(last) else 0  # Registries report an empty upload as "0-0".
        else:
            self._upload_url = ""

    def _send_remainder(self) -> Response:
        """Send the bytes from the current offset to the end, and complete the upload."""
        size, max_bytes = self._blob.size, self._repository.max_request_bytes or self._blob.size
        max_bytes = max(max_bytes, self.min_chunk_bytes)
        if self.offset == 0 and size <= max_bytes and not self._repository.needs_patch:
            self.sent_in_one_put = True
            return self._finish(size)
        while self.offset < size:
            stop = min(size, self.offset + max_bytes)
            headers = {"Content-Range": f"{self.offset}-{stop - 1}"} if stop - self.offset < size else {}
            response = self._send_range("PATCH", self._upload_url, headers, stop)
            if response.status not in _IN_PROGRESS_STATUSES:
                return response
            self._upload_url, self.offset = self._next_upload_url(response, self._upload_url), stop
        return self._finish(size)

    def _finish(self, stop: int) -> Response:
        separator = "&" if urlsplit(self._upload_url).query else "?"
        query = urlencode({"digest": self._blob.digest})
        return self._send_range("PUT", f"{self._upload_url}{separator}{query}", {}, stop)

    def _send_range(self, method: str, url: str, headers: dict[str, str], stop: int) -> Response:
        """Send the bytes from the current offset to `stop`."""
        self.request_bytes = stop - self.offset
        headers = _BINARY_HEADERS | headers | {"Content-Length": str(self.request_bytes)}
        body = _BlobRange(self._blob, self.offset, stop, self._report_position)
        return self._repository.send(method, url, headers, body)

    def _next_upload_url(self, response: Response, current_url: str) -> str:
        """Return the URL at which the upload continues."""
        location = response.headers.get("Location") or current_url
        return self._repository.resolve_location(location, response.url or current_url)

    def _report_position(self, position: int) -> None:
        self._repository.raise_if_stopped()
        self._advance(position - self._reported_position)
        self._reported_position = position
