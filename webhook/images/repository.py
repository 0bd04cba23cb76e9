"""Ask for the blobs and manifests of one repository in a registry, and store manifests.

The protocol: https://github.com/opencontainers/distribution-spec/blob/v1.1.1/spec.md
"""

from __future__ import annotations

import random
import threading
from collections.abc import Callable, Iterable
from functools import partial
from http import HTTPStatus
from typing import BinaryIO

from webhook.annotations.problems import one_line
from webhook.builder.authorization import Authorized, RegistryError, Scopes
from webhook.builder.registry import MANIFESTS
from webhook.builder.web import Answer, NoAnswerError
from webhook.images.image import digest

PAUSES = (1.0, 2.0, 4.0, 8.0, 16.0)
"""Seconds between attempts."""

LONGEST_PAUSE = 60.0
"""However long a registry asks to wait."""

SECONDS = 300.0
"""How long a registry may take to send or store a layer. Those that keep blobs in S3 copy each when it is complete."""

_TEMPORARY = frozenset({408, 429, 500, 502, 503, 504})
_STORED = frozenset({HTTPStatus.OK, HTTPStatus.CREATED, HTTPStatus.ACCEPTED})
_MOST_SHOWN = 200


class StoppedError(Exception):
    """Another upload has failed, or the user has interrupted the program."""


class Repository:
    """A repository. Several threads may use it.

    host: the name of its registry, for messages. url: the address of the API. path: of the repository.
    stop: set to end what is going on. actions: what the requests need, as tokens name it.
    login: what to do if it may not be written to, for messages.
    """

    def __init__(
        self,
        authorized: Authorized,
        host: str,
        url: str,
        path: str,
        stop: threading.Event,
        actions: str = "pull,push",
        *,
        login: str,
    ) -> None:
        self.host = host
        self.path = path
        self.url = f"{url}/v2/{path}"
        self.most = 0
        """The number of bytes that the registry, or a proxy before it, takes in one request; 0 for any."""

        self._authorized = authorized
        self._scopes: Scopes = (f"repository:{path}:{actions}",)
        self.stop = stop
        self._login = login

    def send(
        self,
        method: str,
        url: str,
        headers: dict[str, str] | None = None,
        body: bytes | Iterable[bytes] | None = None,
        more: Scopes = (),
        to: BinaryIO | None = None,
    ) -> Answer:
        """Return the answer. Raises NoAnswerError.

        more: what is needed beside the right to use this repository. to: takes the body of the answer.
        """
        seconds = SECONDS if body or to else None
        return self._authorized.send(url, headers or {}, method, self._scopes + more, body, seconds, to)

    def has(self, digest: str) -> bool:
        """Return whether there is a blob."""
        answer = self.with_retries(partial(self.send, "HEAD", f"{self.url}/blobs/{digest}"))
        # Registries that redirect to their storage check first that the blob exists.
        if answer.status == HTTPStatus.OK or answer.status in range(300, 400):
            return True
        if answer.status == HTTPStatus.NOT_FOUND:
            return False
        raise self.refused(answer)

    def has_image(self, tag: str) -> bool:
        """Return whether a tag names an image, whatever is in it."""
        return self.manifest(tag, MANIFESTS, "HEAD").status == HTTPStatus.OK

    def names(self, tag: str, manifest: bytes, kind: str) -> bool:
        """Return whether a tag already names a manifest.

        Where tags are immutable, such as in ECR, Harbor and Docker Hub if the user wants it, it cannot be stored again.
        """
        answer = self.with_retries(partial(self.send, "HEAD", self._manifest(tag), {"Accept": kind}))
        return answer.status == HTTPStatus.OK and answer.headers.get("Docker-Content-Digest") == digest(manifest)

    def manifest(self, tag: str, kind: str, method: str = "GET") -> Answer:
        """Return an answer with a manifest, or one that there is none."""
        answer = self.with_retries(partial(self.send, method, self._manifest(tag), {"Accept": kind}))
        if answer.status not in (HTTPStatus.OK, HTTPStatus.NOT_FOUND):
            raise self.refused(answer)
        return answer

    def store(self, tag: str, manifest: bytes, kind: str) -> Answer:
        """Store a manifest. tag: its name, or its digest."""
        answer = self.with_retries(partial(self.send, "PUT", self._manifest(tag), {"Content-Type": kind}, manifest))
        if answer.status not in _STORED:
            raise self.refused(answer)
        return answer

    def check_running(self) -> None:
        if self.stop.is_set():
            raise StoppedError

    def with_retries(self, attempt: Callable[[], Answer], position: Callable[[], int] = lambda: 0) -> Answer:
        """Repeat an attempt while the registry cannot answer. Raises RegistryError.

        position: how much has arrived. An attempt that sent something new is followed by the first pause.
        """
        failures, before = 0, position()
        while True:
            try:
                answer = attempt()
            except NoAnswerError as error:
                if error.advice or failures == len(PAUSES):
                    raise RegistryError(f"{self.host} {error}; {error.advice or 'try again later'}") from None
                asked = 0.0
            else:
                if answer.status not in _TEMPORARY or failures == len(PAUSES):
                    return answer
                asked = answer.retry_after
            if position() > before:
                failures, before = 0, position()
            pause = min(max(PAUSES[failures], asked), LONGEST_PAUSE) * random.uniform(1, 1.5)  # noqa: S311
            if self.stop.wait(pause):
                raise StoppedError
            failures += 1

    def refused(self, answer: Answer) -> RegistryError:
        """Return an error with the reason of the registry."""
        said = _message(answer)
        what = f"({answer.meaning}{': ' if said else ''}{said})"
        if answer.status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN):
            return RegistryError(f"{self.host} does not let you push to {self.path} {what}; {self._login}")
        if answer.status == HTTPStatus.NOT_FOUND:
            # https://docs.aws.amazon.com/AmazonECR/latest/userguide/docker-push-ecr-image.html
            return RegistryError(f"{self.host} has no repository {self.path} {what}; create it first")
        return RegistryError(f"{self.host} did not store the image in {self.path} {what}")

    def _manifest(self, tag: str) -> str:
        return f"{self.url}/manifests/{tag}"


def _message(answer: Answer) -> str:
    """Return what a registry says about an error."""
    try:
        error = answer.json()["errors"][0]
        return one_line(str(error.get("message") or error["code"])[:_MOST_SHOWN])
    except (ValueError, LookupError, TypeError, AttributeError):
        return ""
