"""Turn a failed request to the API server into a message for the user."""

from collections.abc import Iterator
from contextlib import contextmanager

from webhook.common.kube.client import Client
from webhook.common.kube.errors import NO_CREDENTIAL, NO_RESPONSE, ApiError
from webhook.common.runtime.errors import CommandError


@contextmanager
def api_errors(client: Client, action: str, advice: str = "") -> Iterator[None]:
    """Turn an ApiError into a CommandError.

    `action` is a phrase such as "list webhook configurations". `advice` is appended if the request was forbidden.
    """
    try:
        yield
    except ApiError as error:
        raise CommandError(describe_api_error(client, error, action, advice)) from None


def describe_api_error(client: Client, error: ApiError, action: str, advice: str = "") -> str:
    """Return the message of `api_errors`."""
    if error.reason == NO_CREDENTIAL:
        return error.message
    if error.status == NO_RESPONSE:
        return (
            f"cannot reach the API server at {client.url}: {describe_connection_error(error)}. Check that the "
            "cluster runs and that your kubeconfig names it: `kubectl cluster-info` needs the same connection"
        )
    if error.status == 401:
        return f"{client.url} does not accept your credential; log in again"
    if error.status == 403:
        return f"you may not {action}: {error.message}. Ask for a role that may{advice}"
    return f"the API server refused to {action}: {error}"


_CONNECTION_ERRORS = {
    "Connection refused": "connection refused",
    "No route to host": "no route to host",
    "NameResolutionError": "its name cannot be resolved",
    "Timeout": "connection timed out",
    "CERTIFICATE_VERIFY_FAILED": "the kubeconfig does not trust its certificate",
    "ProtocolError": "it closed the connection",
}
"""Short descriptions, by the exception name or system error that the text of an ApiError contains."""


def describe_connection_error(error: ApiError | str) -> str:
    """Describe a failed connection briefly. An error that is not recognized keeps the HTTP library's text."""
    text = error if isinstance(error, str) else f"{error.reason}: {error.message}"
    return next((description for marker, description in _CONNECTION_ERRORS.items() if marker in text), text)
