"""`habitat-webhook certs dev`: create certificates for development."""

from datetime import UTC, datetime
from pathlib import Path

import click

from certs.authority import CertificateError
from certs.dev import CA_CERTIFICATE, CERTIFICATE, KEY, LEAF_DAYS, issue, load_authority, write
from webhook.cli.group import Command
from webhook.cli.interruption import interruptible
from webhook.common.runtime.errors import CommandError

_EPILOG = """\b
Example:
  habitat-webhook certs dev --dns localhost --ip 127.0.0.1 --out ./certificates
  habitat-webhook serve --namespaces none --tls-cert ./certificates/tls.crt --tls-key ./certificates/tls.key
"""


@click.command(cls=Command, epilog=_EPILOG)
@click.option("--dns", multiple=True, metavar="NAME", help="DNS name of the server. Can be repeated.")
@click.option("--ip", multiple=True, metavar="ADDRESS", help="IP address of the server. Can be repeated.")
@click.option(
    "--out",
    required=True,
    metavar="DIR",
    type=click.Path(file_okay=False, path_type=Path),
    help="Directory for ca.crt, ca.key, tls.crt and tls.key.",
)
@click.option(
    "--days",
    type=click.IntRange(1, 3650),
    default=LEAF_DAYS,
    show_default=True,
    help="Number of days for which the certificate is valid.",
)
def dev(dns: tuple[str, ...], ip: tuple[str, ...], out: Path, days: int) -> None:
    """Create a CA and a certificate for development.

    If the directory already has a CA, only the certificate is renewed, and clients that trust ca.crt still accept it.
    In a cluster you do not need this command: the controller issues and renews the certificate.
    """
    if not dns and not ip:
        raise click.UsageError("Specify the server with --dns NAME or --ip ADDRESS.")
    try:
        ca = load_authority(out)
        bundle = issue((*dns, *ip), now=datetime.now(UTC), ca=ca, days=days)
        with interruptible():
            write(bundle, out)
    except CertificateError as error:
        raise CommandError(str(error)) from error
    except OSError as error:
        raise CommandError(f"cannot use {out}: {error.strerror or error}") from error
    ca_description = "existing CA" if ca else "new CA"
    names = ", ".join((*dns, *ip))
    click.echo(f"{out / CERTIFICATE}, {out / KEY}: for {names}, valid until {bundle.not_after:%F %H:%M} UTC")
    click.echo(f"{out / CA_CERTIFICATE}: {ca_description}, valid until {bundle.authority.not_after:%F %H:%M} UTC")
