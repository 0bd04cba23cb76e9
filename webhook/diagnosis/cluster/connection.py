"""Connect to a cluster, and turn API errors into messages for the user."""

from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import click

from webhook.common.commands import Quoted, command
from webhook.common.kube.client import Client
from webhook.common.kube.errors import NO_CREDENTIAL, NO_RESPONSE, ApiError, ConfigError
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.log import Log
from webhook.common.runtime.terminal import echo

SILENT_LOG = Log("critical")
"""The log for the informers of a command, whose standard output is for its report."""


@contextmanager
def connect(kubeconfig: Path | None, context: str, advice: str = "") -> Iterator[Client]:
    """Connect to the cluster. Raises CommandError, with `advice` appended to its message."""
    try:
        client = Client.connect(kubeconfig, context=context, as_user=True)
    except ConfigError as error:
        raise CommandError(f"{error}{advice}") from None
    if not client.verified:
        label = click.style("warning:", fg="yellow")
        echo(f"{label} the certificate of {client.url} is not verified (insecure-skip-tls-verify)", err=True)
    with closing(client):
        yield client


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


def connection_arguments(kubeconfig: Path | None, context: str) -> Quoted:
    """Return the connection options that were given, quoted for a shell, to append to a suggested command."""
    options = {"--kubeconfig": str(kubeconfig or ""), "--context": context}
    return Quoted("".join(command(f" {name} {{}}", value) for name, value in options.items() if value))


class WatchErrors:
    """The current error of each informer. `on_change` is called from an informer's thread when one changes."""

    def __init__(self, on_change: Callable[[], None] = lambda: None) -> None:
        self._on_change = on_change
        self._errors: dict[str, str] = {}

    def record(self, informer: str, error: str) -> None:
        """Record the error of an informer, or "" if it has recovered."""
        if error != self._errors.get(informer, ""):
            self._errors[informer] = error
            self._on_change()

    @property
    def text(self) -> str:
        """The current error of one of the informers, or "" if all of them are connected."""
        return next(filter(None, self._errors.copy().values()), "")
