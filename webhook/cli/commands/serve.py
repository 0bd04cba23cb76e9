"""`habitat-webhook serve`: run the admission webhook."""

from typing import Any

import click

from webhook.admission.server.settings import ServeSettings
from webhook.cli.options.settings import build_settings, settings_options
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.platform import refuse_windows


@click.command()
@settings_options(ServeSettings)
def serve(**values: Any) -> None:
    """Run the admission webhook.

    The webhook serves AdmissionReviews over TLS: /mutate for pods, /validate for workloads. Unless
    --namespaces=none is given, it watches namespaces for their labels and defaults, and serves /guard-rollout, which
    makes a StatefulSet replace one member of a leader group at a time.

    Health and metrics are served over plain HTTP on another port: /livez, /readyz, /metrics. The log on standard output
    has one JSON object per line.
    """
    refuse_windows("serve")
    settings = build_settings(ServeSettings, values)
    from webhook.admission.server.run import Server
    from webhook.common.kube.errors import ConfigError

    try:
        server = Server(settings)
    except ConfigError as error:
        raise CommandError(f"{error}; or use --namespaces=none, which needs no API server") from None
    server.run()
