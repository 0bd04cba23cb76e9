"""Defaults and validation for the Builder and registry settings.

This module imports little, because the controller parses these settings even if it follows no channel.
"""

import re

from webhook.common.runtime.settings import SettingError
from webhook.inject.annotations.kinds import URL

PUBLIC_URL = "https://bldr.habitat.sh"
TARGETS = ("x86_64-linux", "aarch64-linux")
"""The platforms for which images can be built."""

DEFAULT_CHANNELS = ("stable", "base")
"""The channels that are searched if the user names none: the default of `hab` 1.6, then that of `hab` 2.

See `ChannelIdent` in habitat-sh/habitat, components/core/src/lib.rs.
"""

_REGISTRY = re.compile(r"(?:http://)?[a-z0-9.-]+(?::[0-9]{1,5})?")


def parse_builder_url(text: str) -> str:
    """Validate the URL of a Builder. Raises ValueError, whose message never quotes a password."""
    if "@" in text:
        raise ValueError("the address contains a user name or password; remove it, and use a token")
    try:
        return URL.parse(text)
    except ValueError as error:
        raise ValueError(f"{error}; {URL.allowed}") from None


def parse_registry_list(text: str, flag: str) -> list[str]:
    """Parse the list of registries in a flag. Raises SettingError, whose message never quotes a password."""
    names = text.replace(",", " ").split()
    for name in names:
        if not _REGISTRY.fullmatch(name):
            _, at_sign, host = name.rpartition("@")
            raise SettingError(
                f"{flag} has {'…@' if at_sign else ''}{host}; allowed: host, host:port or http://host:port, such as "
                "docker.io"
            )
    return names
