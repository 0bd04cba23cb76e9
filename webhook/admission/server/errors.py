"""Define the HTTP errors of the webhook, their response bodies, and their labels in the metrics."""

from enum import Enum
from http import HTTPStatus
from typing import Any

import orjson

JSON = "application/json"


class ErrorKind(Enum):
    """Why a request or a connection failed: the usual HTTP status, and the description for the metrics."""

    INTERNAL = 500, "A bug in the webhook: 500, so the failure policy decides. Worth an alert."
    BAD_REQUEST = 400, "The request was not an AdmissionReview or not valid HTTP: 400, 431."
    NOT_FOUND = 404, "The path does not exist: 404."
    METHOD = 405, "The path does not support the method: 405."
    LENGTH = 411, "The request had no Content-Length: 411."
    TOO_LARGE = 413, "The body had more than 7 MiB (413), or more than 100,000 values (refused)."
    MEDIA_TYPE = 415, "The Content-Type was not application/json: 415."
    TRUNCATED = 400, "The client disconnected during a request or a response."
    TIMEOUT = 408, "The client was too slow: 408, or the connection was closed during the handshake."
    TLS = 400, "The TLS handshake failed, usually because the caBundle does not match the certificate."
    OVERLOADED = 503, "There were too many connections or too many large requests: 503."
    NAMESPACE = 503, "A new namespace could not be read from the API: 503."

    def __init__(self, status: int, meaning: str) -> None:
        self.label = self.name.lower()
        self.status = status
        self.meaning = meaning


class RequestError(Exception):
    """A request that gets an HTTP error.

    `status` overrides the status of the kind. `log_fields` are logged, but not sent to the client.
    """

    def __init__(self, kind: ErrorKind, message: str, status: int | None = None, **log_fields: Any) -> None:
        super().__init__(message)
        self.kind = kind
        self.status = status or kind.status
        self.log_fields = log_fields

    def body(self) -> bytes:
        """Return a metav1.Status. The API server shows its message to the user; any other body would be "unknown"."""
        failure = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure"}
        reason = HTTPStatus(self.status).phrase.replace(" ", "")
        return orjson.dumps({**failure, "reason": reason, "message": str(self), "code": self.status})
