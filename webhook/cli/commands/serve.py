"""`habitat-webhook serve`: run the admission webhook."""

from __future__ import annotations

from typing import Any

import click

from webhook.cli.options.settings import build_settings, settings_options
from webhook.runtime.errors import CommandError
from webhook.server.settings import ServeSettings


@click.command()
@settings_options(ServeSettings)
def serve(**values: Any) -> None:
    """Run the admission webhook.

    The webhook serves AdmissionReviews over TLS: /mutate for pods, /validate for workloads. It watches namespaces for
    their labels and defaults, unless --namespaces=none is given.

    Health and metrics are served over plain HTTP on another port: /livez, /readyz, /metrics. The log on standard output
    has one JSON object per line.
    """
    settings = build_settings(ServeSettings, values)
    from webhook.kube.errors import ConfigError
    from webhook.server.run import Server

    try:
        server = Server(settings)
    except ConfigError as error:
        raise CommandError(f"{error}; or use --namespaces=none, which needs no API server") from None
    server.run()
