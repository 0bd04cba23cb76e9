"""`habitat-webhook image-builder`: build missing images for workloads that follow a Builder channel."""

from typing import Any

import click

from webhook.cli.options.settings import build_settings, settings_options
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.platform import refuse_windows
from webhook.common.runtime.settings import SettingError
from webhook.packages.images.service.settings import ImageBuilderSettings

_EPILOG = """\b
Example, for a controller with --follow-image-builder=http://127.0.0.1:8081:
  habitat-webhook image-builder --origins=acme --registries=registry.example.com --listen=127.0.0.1:8081
"""


@click.command(epilog=_EPILOG)
@settings_options(ImageBuilderSettings)
def image_builder(**values: Any) -> None:
    """Build missing images for workloads that follow a Builder channel.

    The controller requests the images if it runs with --follow-image-builder. The image builder needs no access to the
    Kubernetes API.

    Downloads are cached in $XDG_CACHE_HOME, or ~/.cache. Health and metrics are served over plain HTTP: /livez,
    /readyz, /metrics. The log on standard output has one JSON object per line.
    """
    refuse_windows("image-builder")
    settings = build_settings(ImageBuilderSettings, values)
    from webhook.packages.images.service.run import run

    try:
        run(settings)
    except SettingError as error:
        raise CommandError(str(error)) from None
