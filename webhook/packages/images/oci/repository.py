"""Read and write the blobs and manifests of one repository, with retries and redirects.

The protocol is described in https://github.com/opencontainers/distribution-spec/blob/v1.1.1/spec.md
"""

import re
import threading
from collections.abc import Callable, Collection, Iterable
from functools import partial
from http import HTTPStatus
from typing import BinaryIO
from urllib.parse import quote, urljoin

from tenacity import RetryCallState

from webhook.common.text import quote_value
from webhook.packages.images.http import HttpRequestError, Response
from webhook.packages.images.oci.errors import RegistryError, RejectedRequestError, error_reason
from webhook.packages.images.oci.registry import ACCEPT_MANIFESTS
from webhook.packages.images.oci.session import RegistrySession, Scopes, url_origin
from webhook.packages.images.retry import RetryPolicy

RETRY_POLICY = RetryPolicy(retries=5, initial_seconds=1.0, max_seconds=60.0)

TRANSFER_TIMEOUT_SECONDS = 300.0
"""The timeout for sending or storing a layer. Registries that are backed by S3 copy each blob after its upload."""

_TRANSIENT_STATUSES = frozenset({408, 429, 499, 500, 502, 503, 504, 522})
"""499 and 522 are timeouts of nginx and Cloudflare (go-containerregistry, pkg/v1/remote/options.go)."""

_READ_STATUSES = frozenset({HTTPStatus.OK, HTTPStatus.NOT_FOUND})
_STORED_STATUSES = frozenset({HTTPStatus.OK, HTTPStatus.CREATED, HTTPStatus.ACCEPTED})
_MAX_REDIRECTS = 10
_REDIRECT_STATUSES = frozenset({301, 302, 303, 307, 308})
_DIGEST = re.compile(r"[a-z0-9+._-]+:[A-Za-z0-9=_-]+")


class StoppedError(Exception):
    """The transfer was aborted, because another upload failed or the user interrupted the program."""


class Repository:
    """A repository at `path` in the registry whose API is at `url`. It is safe for concurrent use.

    Setting the `stop` event aborts transfers. `actions` are the permissions that tokens are requested for. Error
    messages call the registry `host`, and include `login_advice` if access is denied.
    """

    def __init__(
        self,
        session: RegistrySession,
        host: str,
        url: str,
        path: str,
        stop: threading.Event,
        actions: str = "pull,push",
        *,
        login_advice: str,
    ) -> None:
        self.host = host
        self.path = path
        self.url = f"{url}/v2/{path}"
        self.max_request_bytes = 0
        """The largest request body that the registry and its proxies accept, or 0 if no limit has been seen."""

        self.needs_patch = False
        """Whether the registry accepts blob content only by PATCH, and not in the PUT that completes the upload."""

        self._session = session
        self._scopes: Scopes = (f"repository:{path}:{actions}",)
        self.stop = stop
        self._login_advice = login_advice

    def send(
        self,
        method: str,
        url: str,
        headers: dict[str, str] | None = None,
        body: bytes | Iterable[bytes] | None = None,
        extra_scopes: Scopes = (),
        output: BinaryIO | None = None,
    ) -> Response:
        """Send a request, and follow redirects. Other servers receive no credentials. Raises HttpRequestError.

        `extra_scopes` are permissions that are needed in addition to those for this repository. If a file is given, the
        response body is written to it.
        """
        timeout = TRANSFER_TIMEOUT_SECONDS if body or output else None
        for _ in range(_MAX_REDIRECTS):
            response = self._session.send(
                url, headers or {}, method, self._scopes + extra_scopes, body, timeout, output
            )
            if response.status not in _REDIRECT_STATUSES or "Location" not in response.headers:
                return response
            url = self.resolve_location(response.headers["Location"], url)
        raise RegistryError(f"{self.host} redirects more than {_MAX_REDIRECTS} times; check the proxy in front of it")

    def resolve_location(self, location: str, base: str) -> str:
        """Resolve a Location header against the URL of its request. Raises RegistryError if it drops TLS."""
        try:
            url = urljoin(base, location)
            scheme, *_ = url_origin(url)
        except ValueError:
            raise RegistryError(f"{self.host} refers to {quote_value(location)}, which is not a valid URL") from None
        if scheme not in {"https", url_origin(self.url)[0]}:
            raise RegistryError(
                f"{self.host} refers to {quote_value(url)}, which is not encrypted; correct the external URL "
                "in the registry's configuration"
            )
        return url

    def has_blob(self, digest: str) -> bool:
        """Return whether the registry confirms that it has a blob. After an error, the upload reports the cause."""
        response = self.with_retries(partial(self.send, "HEAD", f"{self.url}/blobs/{digest}"))
        return response.status == HTTPStatus.OK

    def has_image(self, tag: str) -> bool:
        """Return whether a tag exists, regardless of its content."""
        return self.get_manifest(tag, ACCEPT_MANIFESTS).status == HTTPStatus.OK

    def get_blob(self, digest: str, output: BinaryIO | None = None) -> Response:
        """Return a 200 or 404 response for a blob. If a file is given, the blob is written to it."""
        if not _DIGEST.fullmatch(digest):
            raise RegistryError(
                f"{self.host} has a manifest in {self.path} with the invalid digest {quote_value(digest)}"
            )

        def attempt() -> Response:
            if output:
                output.seek(0)
                output.truncate()
            return self.send("GET", f"{self.url}/blobs/{digest}", output=output)

        return self._expect(_READ_STATUSES, attempt)

    def get_manifest(self, tag: str, media_type: str) -> Response:
        """Return a 200 or 404 response for a manifest."""
        return self._expect(_READ_STATUSES, partial(self.send, "GET", self._manifest_url(tag), {"Accept": media_type}))

    def put_manifest(self, tag: str, manifest: bytes, media_type: str) -> Response:
        """Store a manifest under a tag or under its digest."""
        attempt = partial(self.send, "PUT", self._manifest_url(tag), {"Content-Type": media_type}, manifest)
        return self._expect(_STORED_STATUSES, attempt)

    def _expect(self, statuses: Collection[int], attempt: Callable[[], Response]) -> Response:
        """Return the response of an attempt after its retries. Raises RegistryError for any other status."""
        response = self.with_retries(attempt)
        if response.status not in statuses:
            raise self.status_error(response)
        return response

    def raise_if_stopped(self) -> None:
        if self.stop.is_set():
            raise StoppedError

    def with_retries(self, attempt: Callable[[], Response], position: Callable[[], int] = lambda: 0) -> Response:
        """Repeat an attempt after transient errors. Raises RegistryError.

        `position` returns the number of bytes that have been transferred. An attempt that makes progress resets the
        backoff.
        """
        positions = [position()]

        def restart_after_progress(state: RetryCallState) -> None:
            if position() > positions[-1]:
                positions.append(position())
                state.attempt_number = 1

        try:
            return RETRY_POLICY.retrying(_is_transient, after=restart_after_progress, sleep=self._sleep)(attempt)
        except HttpRequestError as error:
            raise RegistryError(f"{self.host} {error}; {error.advice or 'try again later'}") from None

    def _sleep(self, seconds: float) -> None:
        self.stop.wait(seconds)
        self.raise_if_stopped()

    def status_error(self, response: Response) -> RejectedRequestError:
        """Return the error for an unexpected status, including the registry's explanation."""
        reason = error_reason(response)
        if response.status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN):
            message = f"does not let you push to {self.path} ({reason}); {self._login_advice}"
        elif response.status == HTTPStatus.NOT_FOUND:
            # https://docs.aws.amazon.com/AmazonECR/latest/userguide/docker-push-ecr-image.html
            message = f"has no repository {self.path} ({reason}); create it first"
        else:
            message = f"did not store the image in {self.path} ({reason})"
        return RejectedRequestError(f"{self.host} {message}", response)

    def _manifest_url(self, tag: str) -> str:
        return f"{self.url}/manifests/{quote(tag, safe=':')}"


def _is_transient(outcome: object) -> bool:
    if isinstance(outcome, Response):
        return outcome.status in _TRANSIENT_STATUSES
    return isinstance(outcome, HttpRequestError) and not outcome.advice
