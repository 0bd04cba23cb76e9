"""Derive from a container's capabilities whether its Supervisor starts the service as another user."""

from collections.abc import Mapping
from typing import Any

from webhook.common.objects.raw import mapping, sequence

_TO_CHANGE_USER = ("SETUID", "SETGID", "CHOWN")
"""Without one of these, the service runs as the Supervisor's own user (testbed/supervisor.md#users)."""


def can_change_user(container: Mapping[str, Any]) -> bool:
    """Return whether a Supervisor that runs as root changes the user. Other users get no capabilities."""
    return all(has_capability(container, name) for name in _TO_CHANGE_USER)


def has_capability(container: Mapping[str, Any], name: str) -> bool:
    """Return whether a container has one of the capabilities that runtimes grant by default."""
    if mapping(container, "securityContext").get("privileged") is True:
        return True
    dropped = capabilities_in(container, "drop")
    return name not in dropped and ("ALL" not in dropped or name in capabilities_in(container, "add"))


def capabilities_in(container: Mapping[str, Any], field: str) -> set[str]:
    """Return the names under `add` or `drop`. Runtimes ignore their case."""
    capabilities = mapping(mapping(container, "securityContext"), "capabilities")
    return {name.upper() for name in sequence(capabilities, field) if isinstance(name, str)}
