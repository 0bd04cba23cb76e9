"""`habitat-webhook controller`: reconcile the rings of a cluster and the webhook's certificates."""

from typing import Any

import click

from webhook.cli.options.settings import build_settings, settings_options
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.platform import refuse_windows
from webhook.common.runtime.settings import SettingError
from webhook.controller.settings import ControllerSettings

_EPILOG = """\b
Example, on a workstation with the permissions of the current context:
  habitat-webhook controller --namespace=habitat-webhook --metrics-listen=127.0.0.1:0
"""


@click.command(epilog=_EPILOG)
@settings_options(ControllerSettings)
def controller(**values: Any) -> None:
    """Run the controller that manages rings and certificates.

    The controller gives Supervisors their peers, keys, and configuration, repairs split rings, labels the leader of
    each group, and issues the webhook's certificate. Replicas use a Lease to elect the active controller. If it fails,
    another replica takes over within seconds.

    Health and metrics are served over plain HTTP: /livez, /readyz, /metrics. The log on standard output has one JSON
    object per line.
    """
    refuse_windows("controller")
    settings = build_settings(ControllerSettings, values)
    from webhook.common.kube.errors import ConfigError
    from webhook.controller.run import run

    try:
        run(settings)
    except (ConfigError, SettingError) as error:
        raise CommandError(str(error)) from None
