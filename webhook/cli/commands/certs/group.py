"""`habitat-webhook certs`: show and renew the webhook's certificates."""

from webhook.cli.group import LazyGroup

_COMMANDS = {
    "status": ("webhook.cli.commands.certs.cluster:status", "Show the CA, the certificate, and the caBundles."),
    "rotate": ("webhook.cli.commands.certs.cluster:rotate", "Replace the CA."),
    "renew": ("webhook.cli.commands.certs.cluster:renew", "Renew the webhook's certificate."),
    "dev": ("webhook.cli.commands.certs.dev:dev", "Create a CA and a certificate for development."),
}

certs = LazyGroup(
    name="certs",
    sections={"Commands": _COMMANDS},
    help="Show and renew the webhook's certificates, or create certificates for development.",
)
