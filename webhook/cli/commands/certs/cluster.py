"""`habitat-webhook certs status|rotate|renew`: show and renew the certificates of an installation."""

import functools
import time
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import click

from certs.stores import RENEWAL_ANNOTATION, SecretContent, SecretStore
from webhook.cli.group import Command
from webhook.cli.options.common import connection_options, namespace_option, wait_option
from webhook.cli.output.formats import EXIT_STATUS_HELP, output_option, print_result
from webhook.common.kube.client import Client
from webhook.common.runtime.errors import CommandError
from webhook.common.text import PROGRAM
from webhook.diagnosis.certificates import CertificateReport, as_json, as_text, examine_certificates, signer
from webhook.diagnosis.cluster.api_errors import api_errors
from webhook.diagnosis.cluster.connection import connect
from webhook.diagnosis.formatting import format_timestamp

_POLL_SECONDS = 1.0
_STATUS_EPILOG = f"""\b
Examples:
  {PROGRAM} certs status
  {PROGRAM} certs status -o json | jq .leaf.secondsLeft

{EXIT_STATUS_HELP}"""


def _with_certificate_secrets(command: Callable[..., None]) -> Callable[..., None]:
    """Add the options that locate an installation, and pass its Secrets to the command as the first argument."""

    @namespace_option("Namespace of the installation.", default="habitat-webhook")
    @click.option("--ca-secret", default="habitat-webhook-ca", show_default=True, help="Name of the CA's Secret.")
    @click.option(
        "--tls-secret",
        default="habitat-webhook-tls",
        show_default=True,
        help="Name of the serving certificate's Secret.",
    )
    @connection_options
    @functools.wraps(command)
    def run(
        kubeconfig: Path | None, context: str, namespace: str, ca_secret: str, tls_secret: str, **other_options: Any
    ) -> None:
        with connect(kubeconfig, context) as client:
            command(_CertificateSecrets(client, namespace, ca_secret, tls_secret), **other_options)

    return run


@click.command(cls=Command, epilog=_STATUS_EPILOG)
@_with_certificate_secrets
@output_option
def status(secrets: _CertificateSecrets, output: str) -> None:
    """Show the CA, the certificate, and the caBundles, and report problems with them.

    The command reads both Secrets, and the webhook configurations that have the label habitat.sh/ca-bundle=managed.
    Private keys are not shown.
    """
    report = secrets.report()
    print_result(output, lambda: as_json(report), lambda: as_text(report), failed=not report.healthy)


@click.command(cls=Command)
@_with_certificate_secrets
@wait_option("the new CA has signed the certificate")
def rotate(secrets: _CertificateSecrets, wait: int) -> None:
    """Replace the CA without downtime.

    The controller publishes the new CA in every caBundle, and signs the webhook's certificate with it about a minute
    later. The old CA stays trusted until its last certificate has expired.
    """
    before = secrets.report()
    if before.authorities is not None and before.authorities.next is not None:
        raise CommandError(f"the CA is already being replaced; `{PROGRAM} certs status` shows the progress")
    secrets.request_renewal(secrets.authority, before.observed.authority)
    click.echo("requested a new CA; the controller publishes it within seconds")
    old_certificate = before.authorities.current.certificate if before.authorities else None

    def is_done(report: CertificateReport) -> bool:
        authorities, leaf = report.authorities, report.leaf
        return bool(
            authorities
            and leaf
            and authorities.current.certificate != old_certificate
            and signer(leaf, authorities) == "current"
        )

    if wait:
        secrets.wait(wait, is_done)
        click.echo("the new CA has signed the webhook's certificate")


@click.command(cls=Command)
@_with_certificate_secrets
@wait_option("the new certificate is issued")
def renew(secrets: _CertificateSecrets, wait: int) -> None:
    """Renew the webhook's certificate, and keep the CA.

    The kubelet delivers the new certificate to the webhook's pods in about a minute. They load it without a restart.
    """
    before = secrets.report()
    secrets.request_renewal(secrets.serving, before.observed.serving)
    click.echo("requested a new certificate; the controller issues it within seconds")
    old_certificate = before.leaf.certificate if before.leaf else None
    if wait:
        secrets.wait(wait, lambda report: report.leaf is not None and report.leaf.certificate != old_certificate)
        click.echo("the new certificate is in its Secret")


class _CertificateSecrets:
    """The CA Secret and the TLS Secret of an installation. All methods raise CommandError on failure."""

    def __init__(self, client: Client, namespace: str, ca_secret: str, tls_secret: str) -> None:
        self._client = client
        self._names = namespace, ca_secret, tls_secret
        self.authority = SecretStore(client, namespace, ca_secret, "Opaque")
        self.serving = SecretStore(client, namespace, tls_secret, "kubernetes.io/tls")

    def report(self) -> CertificateReport:
        with api_errors(self._client, "read the Secrets of the certificates and list webhook configurations"):
            return examine_certificates(self._client, *self._names)

    def request_renewal(self, secret: SecretStore, content: SecretContent | None) -> None:
        """Annotate a Secret, so that the controller replaces its content."""
        if content is None:
            raise CommandError(
                f"{secret.name} is missing. The controller creates it if it runs with --certificates=managed: see "
                f"`{PROGRAM} certs status`"
            )
        if not content.ours:
            raise CommandError(f"{secret.name} was not created by {PROGRAM}, so it is not changed")
        annotations = {RENEWAL_ANNOTATION: format_timestamp(datetime.now(UTC))}
        with api_errors(self._client, f"patch {secret.name}"):
            self._client.patch(secret.path, {"metadata": {"annotations": annotations}})

    def wait(self, seconds: int, is_done: Callable[[CertificateReport], bool]) -> None:
        """Poll the certificates until `is_done` returns True, for at most `seconds`."""
        deadline = time.monotonic() + seconds
        while not is_done(self.report()):
            if time.monotonic() > deadline:
                raise CommandError(f"not done after {seconds} s; `{PROGRAM} certs status` shows what is wrong")
            time.sleep(_POLL_SECONDS)
