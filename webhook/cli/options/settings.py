"""Generate the options of a long-running command from its settings class (see `webhook.common.runtime.settings`)."""

from dataclasses import Field, fields
from pathlib import Path
from typing import Any, Protocol

import click

from webhook.cli.options.common import Decorator, combine_options
from webhook.common.runtime.settings import SettingError, environment_variable, flag


class Validated(Protocol):
    """Settings that have a `validate` method."""

    def validate(self) -> None:
        """Raise SettingError for the first invalid setting."""


def settings_options(settings_class: type[Any]) -> Decorator:
    """Add an option, and its environment variable, for each field of a settings dataclass."""
    return combine_options(*map(_option_for, fields(settings_class)))


def _option_for(setting: Field[Any]) -> Decorator:
    option_type: Any = type(setting.default)
    if setting.metadata["choices"]:
        option_type = click.Choice(setting.metadata["choices"])
    elif isinstance(setting.default, Path):
        option_type = click.Path(path_type=Path, readable=False)  # The command itself reports an unreadable file.
    return click.option(
        flag(setting.name),
        envvar=environment_variable(setting.name),
        type=option_type,
        is_flag=option_type is bool,
        default=setting.default,
        show_default=setting.default not in ("", Path()),
        show_envvar=True,
        help=setting.metadata["doc"],
    )


def build_settings[SettingsT: Validated](settings_class: type[SettingsT], values: dict[str, Any]) -> SettingsT:
    """Build settings from the values of their options. Raises click.UsageError if one is invalid."""
    instance = settings_class(**values)
    try:
        instance.validate()
    except SettingError as error:
        raise click.UsageError(str(error)) from None
    return instance
