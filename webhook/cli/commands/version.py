"""`habitat-webhook version`: show the version of this program, and of the webhook in the cluster."""

from pathlib import Path
from platform import python_version
from urllib.parse import urlencode

import click

from webhook import __version__
from webhook.cli.group import Command
from webhook.cli.options.common import connection_options
from webhook.cli.output.formats import output_option, print_result
from webhook.common.kube.errors import NO_RESPONSE, ApiError, ConfigError
from webhook.common.runtime.build import commit
from webhook.common.text import PROGRAM

_TIMEOUT_SECONDS = 2.0
_EPILOG = f"""\b
Examples:
  {PROGRAM} version
  {PROGRAM} version --client -o json
"""


@click.command(cls=Command, epilog=_EPILOG)
@click.option(
    "--client", "client_only", is_flag=True, help="Show only the client version, without contacting the cluster."
)
@connection_options
@output_option
def version(kubeconfig: Path | None, context: str, output: str, *, client_only: bool) -> None:
    """Show the version and commit of this program, and the version of the webhook in the cluster.

    If the cluster does not respond within two seconds, the server version is shown as unknown.
    """
    versions: dict[str, str | None] = {"client": __version__, "commit": commit() or None, "python": python_version()}
    lines = [f"client: {__version__}", f"commit: {versions['commit'] or 'unknown'}"]
    if not client_only:
        versions["server"], reason = _server_version(kubeconfig, context)
        lines.append(f"server: {versions['server'] or f'unknown ({reason})'}")
    print_result(output, lambda: versions, lambda: "\n".join(lines), failed=False)


def _server_version(kubeconfig: Path | None, context: str) -> tuple[str | None, str]:
    """Return the version of the installed webhook, or None and the reason why it is unknown."""
    from webhook.common.kube.client import Client
    from webhook.diagnosis.cluster.api_errors import describe_connection_error
    from webhook.diagnosis.explain.installed import ADMISSION_SELECTOR, DEPLOYMENTS, version_of

    try:
        client = Client.connect(kubeconfig, context=context, as_user=True)
    except ConfigError:
        return None, "there is no kubeconfig that can be used"
    try:
        deployments = client.get(
            f"{DEPLOYMENTS}?{urlencode({'labelSelector': ADMISSION_SELECTOR})}", seconds=_TIMEOUT_SECONDS
        )
    except ApiError as error:
        return (
            None,
            f"{client.url}: {describe_connection_error(error)}" if error.status == NO_RESPONSE else error.message,
        )
    finally:
        client.close()
    versions = sorted(set(filter(None, map(version_of, deployments["items"]))))
    return ", ".join(versions) or None, "habitat-webhook is not installed"
