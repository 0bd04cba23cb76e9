"""Errors from the Kubernetes API, with text that is safe to log."""

from collections.abc import Callable, Mapping
from dataclasses import KW_ONLY, dataclass, field
from http import HTTPStatus
from typing import Any, cast

import orjson

NO_RESPONSE = 0
"""The status if the connection failed. It is then unknown whether a write has succeeded."""

NO_CREDENTIAL = "Credential"
"""The reason if a request was not sent, because its credential could not be renewed."""

_FLOW_CONTROL_HEADERS = "x-kubernetes-pf-"
_STATUSES_THAT_QUOTE_VALUES = frozenset({HTTPStatus.BAD_REQUEST, HTTPStatus.UNPROCESSABLE_ENTITY})
"""With these statuses, the API server rejects values and may quote them in its message."""


class ConfigError(Exception):
    """No usable configuration for a cluster was found. The message says what was tried and what to do."""


@dataclass(eq=False)
class ApiError(Exception):
    """The API server refused a request or did not respond."""

    status: int
    """The HTTP status, or NO_RESPONSE."""

    reason: str
    """The reason in the response, such as "NotFound", or else the kind of failure, such as "ReadTimeoutError"."""

    message: str
    """The API server's message. It never contains the body of a request or values from a Secret."""

    _: KW_ONLY
    retry_after: float = 0.0
    """The seconds that the server wants the client to wait."""

    causes: tuple[str, ...] = ()
    """The reasons of the causes in the response, such as "NamespaceTerminating"."""

    details_kind: str = ""
    """The resource that the error is about, such as "namespaces" when a pod is created in a missing namespace."""

    call: str = ""
    """The request, such as "PATCH /api/v1/namespaces/shop/pods/web-0"."""

    withheld: str = field(default="", repr=False)
    """The message that `message` replaces because it may quote a Secret. Show it only if the request had no secret."""

    @property
    def denied(self) -> bool:
        """Whether an admission webhook, an admission policy or validation has refused a write.

        A webhook chooses its own status, and the API server marks its refusal only in the message
        (k8s.io/apiserver, pkg/admission/plugin/webhook/errors/statuserror.go). A policy returns 422 by default, as a
        failed `test` of a JSON Patch does, but lists its message among the causes.
        """
        has_causes = self.status == HTTPStatus.UNPROCESSABLE_ENTITY and bool(self.causes)
        return has_causes or self.status == HTTPStatus.FORBIDDEN or self.message.startswith('admission webhook "')

    @property
    def refused(self) -> bool:
        """Whether a write keeps failing until the cluster's permissions, quotas, policies or webhooks change.

        That includes a webhook that fails closed, and excludes a namespace that is being deleted.
        """
        by_webhook = self.status == HTTPStatus.BAD_REQUEST or "failed calling webhook" in self.message
        return (self.denied or by_webhook) and "NamespaceTerminating" not in self.causes

    @property
    def conflict(self) -> bool:
        """Whether the object has changed since it was read: it has another version, or a JSON Patch `test` failed."""
        return self.status in (HTTPStatus.CONFLICT, HTTPStatus.UNPROCESSABLE_ENTITY) and not self.denied

    @property
    def not_found(self) -> bool:
        """Whether the object does not exist."""
        return self.status == HTTPStatus.NOT_FOUND and not self.denied

    @property
    def timed_out(self) -> bool:
        """Whether the server has stayed silent on an open connection."""
        return self.status == NO_RESPONSE and self.reason == "ReadTimeoutError"

    def __str__(self) -> str:
        call = f"{self.call}: " if self.call else ""
        status = f"{self.status} " if self.status else ""
        return f"{call}{status}{self.reason}: {self.message}"


def none_on_status[T](call: Callable[[], T], *statuses: int) -> T | None:
    """Return the result of `call`, or None if it raises an ApiError with one of these HTTP statuses."""
    try:
        return call()
    except ApiError as error:
        if error.status in statuses:
            return None
        raise


def error_from_response(status: int, headers: Mapping[str, str], body: bytes, *, call: str, resource: str) -> ApiError:
    """Return the error for a response with a status of 300 or more. `resource` is a name such as "pods"."""
    try:
        content = orjson.loads(body)
    except orjson.JSONDecodeError:
        content = None
    if not isinstance(content, dict) or content.get("kind") != "Status":
        content = {"message": _describe_plain_response(status, headers)}
    error = error_from_status(content, call=call, status=status)
    if (seconds := parse_retry_after(headers)) is not None:
        error.retry_after = seconds
    if resource.partition("/")[0] == "secrets" and status in _STATUSES_THAT_QUOTE_VALUES:
        error.withheld = error.message
        error.message = "the API server's message is not shown, because it may contain values of the Secret"
    return error


def _describe_plain_response(status: int, headers: Mapping[str, str]) -> str:
    """Describe a response without a Status. Its text may be a proxy's error page, so it is not repeated.

    The API server throttles in plain text (k8s.io/apiserver, pkg/server/filters, `tooManyRequests`).
    """
    if status != HTTPStatus.TOO_MANY_REQUESTS:
        return "the response is not from a Kubernetes API server; check the address and any proxies"
    if any(name.lower().startswith(_FLOW_CONTROL_HEADERS) for name in headers):
        return (
            "the API server is throttling this client; try again later, or ask for a higher limit in API Priority and "
            "Fairness"
        )
    return "the API server, or a proxy before it, is throttling this client; try again later"


def parse_retry_after(headers: Mapping[str, str]) -> float | None:
    """Return the seconds in the Retry-After header, or None if it is missing or not a number."""
    seconds = headers.get("Retry-After", "")
    return float(seconds) if seconds.isascii() and seconds.isdigit() else None


def error_from_status(content: Mapping[str, Any], *, call: str, status: int = 0) -> ApiError:
    """Return the error for a metav1.Status. `status` is used only if the object has no code."""
    details = content.get("details") or {}
    code = int(content.get("code") or status)
    return ApiError(
        code,
        content.get("reason") or _status_phrase(code),
        content.get("message") or "no message",
        retry_after=float(details.get("retryAfterSeconds") or 0),
        causes=tuple(cause.get("reason", "") for cause in details.get("causes") or ()),
        details_kind=details.get("kind") or "",
        call=call,
    )


def _status_phrase(status: int) -> str:
    try:
        return HTTPStatus(status).phrase.replace(" ", "")
    except ValueError:
        return "Unknown"


def decode_object(body: bytes, status: int, call: str) -> dict[str, Any]:
    """Return the object in the body of a response. Raises ApiError if the body is not JSON."""
    try:
        return cast("dict[str, Any]", orjson.loads(body))
    except orjson.JSONDecodeError:
        # Omit the cause, which contains the body.
        raise ApiError(status, "NotJSON", "the response is not JSON", call=call) from None
