"""Connect a command to the cluster that its options select."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import click

from webhook.common.commands import Quoted, command
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ConfigError
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import echo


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


def connection_arguments(kubeconfig: Path | None, context: str) -> Quoted:
    """Return the connection options that were given, quoted for a shell, to append to a suggested command."""
    options = {"--kubeconfig": str(kubeconfig or ""), "--context": context}
    return Quoted("".join(command(f" {name} {{}}", value) for name, value in options.items() if value))
