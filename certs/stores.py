"""Store the CA and the webhook's certificate in Secrets.

Each update carries the resourceVersion that was read. If another process has written since, the update fails with
ConflictError, and the caller reads again. So if several processes start at the same time, one creates the CA and all of
them use it.
"""

import base64
import contextlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

MANAGED_BY = ("app.kubernetes.io/managed-by", "habitat-webhook")
RENEWAL_ANNOTATION = "habitat.sh/renewal-requested"
"""The annotation with which a user requests a new CA or a new certificate. Its value does not matter."""

_TIMEOUT_SECONDS = 10.0
_FIELD_MANAGER = "habitat-webhook-certificates"
_NOT_FOUND, _CONFLICT = 404, 409


class ConflictError(Exception):
    """Another process has changed the Secret since it was read. The caller reads it again."""


@dataclass(frozen=True, slots=True)
class SecretContent:
    """The decoded data of a Secret, and the metadata that matters for writing it."""

    data: Mapping[str, bytes] = field(repr=False)
    ours: bool
    """Whether habitat-webhook created the Secret. No other Secret is ever overwritten."""

    requested: bool
    """Whether a user has requested a new certificate."""

    version: str
    raw: Mapping[str, Any] = field(default_factory=dict, repr=False)
    """The object as the API server returned it, so that an update preserves its metadata."""


class Api(Protocol):
    """The part of a Kubernetes API client that this module needs.

    If a request is refused, the exception has the HTTP status in its attribute `status`.
    """

    def get(self, path: str, *, seconds: float) -> dict[str, Any]: ...

    def create(self, path: str, body: dict[str, Any], *, manager: str, seconds: float) -> dict[str, Any]: ...

    def replace(self, path: str, body: dict[str, Any], *, manager: str, seconds: float) -> dict[str, Any]: ...


class SecretStore:
    """Reads and writes one Secret. All methods can raise the errors of the client.

    `secret_type` is "Opaque" or "kubernetes.io/tls".
    """

    def __init__(self, api: Api, namespace: str, name: str, secret_type: str) -> None:
        self.name = f"Secret {namespace}/{name}"
        self.reference = {"apiVersion": "v1", "kind": "Secret", "namespace": namespace, "name": name}
        self._api = api
        self._collection = f"/api/v1/namespaces/{namespace}/secrets"
        self.path = f"{self._collection}/{name}"
        self._metadata = {"name": name, "namespace": namespace, "labels": dict([MANAGED_BY])}
        self._type = secret_type

    def read(self) -> SecretContent | None:
        """Return the content of the Secret, or None if it does not exist."""
        try:
            secret = self._api.get(self.path, seconds=_TIMEOUT_SECONDS)
        except Exception as error:
            if getattr(error, "status", None) == _NOT_FOUND:
                return None
            raise
        metadata, (key, value) = secret["metadata"], MANAGED_BY
        return SecretContent(
            {name: from_base64(text) for name, text in (secret.get("data") or {}).items()},
            ours=(metadata.get("labels") or {}).get(key) == value,
            requested=RENEWAL_ANNOTATION in (metadata.get("annotations") or {}),
            version=metadata["resourceVersion"],
            raw=secret,
        )

    def create(self, data: Mapping[str, bytes]) -> None:
        """Create the Secret. Raises ConflictError if it exists."""
        with _conflict_on_status(_CONFLICT):
            body = self._manifest(self._metadata, data, self._type)
            self._api.create(self._collection, body, manager=_FIELD_MANAGER, seconds=_TIMEOUT_SECONDS)

    def replace(self, previous: SecretContent, data: Mapping[str, bytes], *, clear_request: bool) -> None:
        """Replace the data of the Secret. Raises ConflictError if it has changed since `previous` was read.

        `clear_request` also removes the annotation with which a user has requested a new certificate.
        """
        metadata = {key: value for key, value in previous.raw["metadata"].items() if key != "managedFields"}
        if clear_request:
            annotations = metadata.get("annotations") or {}
            metadata["annotations"] = {key: value for key, value in annotations.items() if key != RENEWAL_ANNOTATION}
        with _conflict_on_status(_CONFLICT, _NOT_FOUND):  # A 404 means that it was deleted in the meantime.
            body = self._manifest(metadata, data, previous.raw.get("type") or self._type)
            self._api.replace(self.path, body, manager=_FIELD_MANAGER, seconds=_TIMEOUT_SECONDS)

    def _manifest(self, metadata: Mapping[str, Any], data: Mapping[str, bytes], secret_type: str) -> dict[str, Any]:
        return {
            "apiVersion": "v1",
            "kind": "Secret",
            "type": secret_type,
            "metadata": dict(metadata),
            "data": {key: base64.b64encode(value).decode() for key, value in data.items()},
        }


def from_base64(text: str) -> bytes:
    """Decode a base64 field of an API object. An invalid value counts as empty."""
    try:
        return base64.b64decode(text, validate=True)
    except ValueError:
        return b""


@contextlib.contextmanager
def _conflict_on_status(*statuses: int) -> Iterator[None]:
    try:
        yield
    except Exception as error:
        if getattr(error, "status", None) in statuses:
            raise ConflictError from None
        raise
