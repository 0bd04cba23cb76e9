"""The errors of requests to a registry, and the explanations that registries send with them.

See https://github.com/opencontainers/distribution-spec/blob/v1.1.1/spec.md#error-codes
"""

import re
from typing import Any

from webhook.common.text import escape_controls
from webhook.packages.images.http import Response

_MAX_REASON_LENGTH = 300


class RegistryError(Exception):
    """A registry operation failed. The message gives the cause."""


class RejectedRequestError(RegistryError):
    """A registry responded with an error status."""

    def __init__(self, message: str, response: Response) -> None:
        super().__init__(message)
        self.status = response.status
        self.reason = error_reason(response)
        self.codes = error_codes(response)


def error_codes(response: Response) -> frozenset[str]:
    """Return the error codes in a response, such as BLOB_UPLOAD_UNKNOWN."""
    return frozenset(str(error.get("code")) for error in _parse_errors(response))


def error_reason(response: Response) -> str:
    """Return the status of a response, with the explanation from the registry or from a proxy in front of it."""
    errors = (
        ": ".join(str(error[name]) for name in ("code", "message", "detail") if error.get(name))
        for error in _parse_errors(response)
    )
    text = "; ".join(errors) or re.sub(r"<[^<>]*>", " ", response.body.decode("utf-8", "replace"))
    text = escape_controls(" ".join(text.split())[:_MAX_REASON_LENGTH])
    return f"{response.status_line}: {text}" if text else response.status_line


def _parse_errors(response: Response) -> list[dict[str, Any]]:
    try:
        return [error for error in response.json()["errors"] if isinstance(error, dict)]
    except ValueError, LookupError, TypeError:
        return []
