"""Convert between a nested configuration and single settings, which can be compared and merged one by one."""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from webhook.common.commands import command
from webhook.inject.annotations.toml_syntax import parse_toml

SettingPath = tuple[str, ...]
"""The names of the tables that contain a setting, and then its own name."""
Settings = dict[SettingPath, Any]


def split_path(path: str) -> SettingPath:
    """Return the path of a setting such as "superuser.password"."""
    return tuple(path.split("."))


def toml_key(path: SettingPath) -> str:
    """Return a path as a dotted key of TOML."""
    return ".".join(part if re.fullmatch(r"[A-Za-z0-9_-]+", part) else json.dumps(part) for part in path)


def toml_line(path: SettingPath, value: object) -> str:
    """Return the line of TOML that sets a string, a number, a boolean, or a list of them."""
    return f"{toml_key(path)} = {json.dumps(value)}"


def config_flag(path: str, value: object) -> str:
    """Return the --config flag that sets a value, quoted for a shell."""
    return command("--config {}", toml_line(split_path(path), value))


def parse_settings(text: str) -> Settings:
    """Parse TOML or JSON, as habitat.sh/config allows. A Supervisor takes no setting from an invalid text."""
    return flatten(_parse(text) or {})


def is_valid(text: str) -> bool:
    """Return whether `parse_settings` can read the string."""
    return _parse(text) is not None


def _parse(text: str) -> Mapping[str, Any] | None:
    with suppress(ValueError):
        return dict(json.loads(text)) if text.lstrip().startswith("{") else parse_toml(text)
    return None


def flatten(config: Mapping[str, Any], table: SettingPath = ()) -> Settings:
    """Return each value that is not a table by its path."""
    settings: Settings = {}
    for key, value in config.items():
        settings |= flatten(value, (*table, key)) if isinstance(value, Mapping) else {(*table, key): value}
    return settings


def nest(settings: Settings) -> dict[str, Any]:
    """Return the configuration that has these settings. If a name is both a value and a table, the later one wins."""
    config: dict[str, Any] = {}
    for (*tables, key), value in settings.items():
        table = config
        for name in tables:
            if not isinstance(table.get(name), dict):
                table[name] = {}
            table = table[name]
        table[key] = value
    return config
