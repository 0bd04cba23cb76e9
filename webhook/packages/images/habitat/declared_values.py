"""Parse the values that a package declares, whether they come from its files or from Builder."""

import re
from collections.abc import Mapping
from typing import Any

from webhook.inject.annotations.toml_syntax import parse_toml

DEFAULT_SHUTDOWN_SECONDS = 8


def shutdown_timeout(declared: str, *, has_signal: bool) -> int | None:
    """Return the timeout of a package that declares one, or the Supervisor's default if it declares only a signal."""
    if re.fullmatch("[0-9]{1,9}", declared):
        return max(1, int(declared))
    return DEFAULT_SHUTDOWN_SECONDS if has_signal else None


def parse_config(text: str) -> Mapping[str, Any] | None:
    """Parse TOML, or return None if it is invalid or too large."""
    try:
        return parse_toml(text)
    except ValueError:
        return None
