"""Declare and validate the settings of long-running commands.

The settings of a command are a frozen dataclass, whose fields are created by `setting`. The command line
derives its options from it: `tls_cert` becomes the flag `--tls-cert` and the variable `HABITAT_WEBHOOK_TLS_CERT`.
Flags override variables.
"""

import re
from collections.abc import Mapping
from dataclasses import field
from typing import Any

ENVIRONMENT_PREFIX = "HABITAT_WEBHOOK_"
LOG_LEVELS = ("debug", "info", "warning", "error")

Bounds = Mapping[str, tuple[float, float]]
"""Maps the name of a field to its minimum and maximum."""

_DNS_LABEL = re.compile(r"[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?")


class SettingError(ValueError):
    """A setting is invalid. The message names it and says what is allowed."""


def setting(default: Any, doc: str, *, choices: tuple[str, ...] = ()) -> Any:
    """Declare a setting as a dataclass field, with `doc` as its help text.

    The type of `default` determines how the value is parsed, and a bool becomes a flag without a value. Without
    `choices`, any value is allowed. The return type is Any, so that the field can be annotated with the type of its
    value.
    """
    return field(default=default, metadata={"doc": doc, "choices": choices})


def flag(name: str) -> str:
    """Return the command-line flag of a field: "tls_cert" -> "--tls-cert"."""
    return "--" + name.replace("_", "-")


def environment_variable(name: str) -> str:
    """Return the environment variable of a field: "tls_cert" -> "HABITAT_WEBHOOK_TLS_CERT"."""
    return ENVIRONMENT_PREFIX + name.upper()


def parse_address(text: str, source: str) -> tuple[str, int]:
    """Parse "host:port" or "[IPv6]:port". Raises SettingError, whose message names `source`."""
    host, _, port = text.rpartition(":")
    bracketed = host.startswith("[") and host.endswith("]")
    host = host[1:-1] if bracketed else host
    if not host or (":" in host) != bracketed or not (port.isascii() and port.isdigit()) or int(port) > 65535:
        raise SettingError(f"{source} is {text!r}; allowed: host:port, such as 127.0.0.1:8443 or [::]:8443")
    return host, int(port)


def format_address(socket_address: tuple[Any, ...]) -> str:
    """Return a socket's address in the format that `parse_address` parses."""
    host, port = socket_address[:2]
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def namespace_list(text: str, source: str) -> frozenset[str]:
    """Parse names of namespaces that are separated by commas. Raises SettingError, whose message names `source`."""
    names = text.replace(",", " ").split()
    for name in names:
        check_namespace(name, source)
    return frozenset(names)


def check_bounds(settings: object, bounds: Bounds) -> None:
    """Raise SettingError for the first number that is out of bounds."""
    for name, (minimum, maximum) in bounds.items():
        value = getattr(settings, name)
        if not minimum <= value <= maximum:
            raise SettingError(f"{flag(name)} is {value:g}; allowed: {minimum:g} to {maximum:g}")


def check_log_level(level: str) -> None:
    if level not in LOG_LEVELS:
        raise SettingError(f"--log-level is {level!r}; allowed: {', '.join(LOG_LEVELS)}")


def check_namespace(name: str, source: str) -> None:
    """Raise SettingError, whose message names `source`, if this is not a valid name for a namespace."""
    if not _DNS_LABEL.fullmatch(name):
        raise SettingError(f"{source} is {name!r}; allowed: the name of a namespace")


def check_object_name(name: str, field_name: str) -> None:
    """Raise SettingError if this is not a valid name for a Service. Such a name also suits most other kinds."""
    if not _DNS_LABEL.fullmatch(name):
        raise SettingError(
            f"{flag(field_name)} is {name!r}; allowed: at most 63 lowercase letters, digits and -, beginning and "
            "ending with a letter or digit"
        )


def check_cluster_domain(domain: str) -> None:
    """Raise SettingError if this is not a DNS name."""
    if not all(_DNS_LABEL.fullmatch(label) for label in domain.split(".")):
        raise SettingError(f"--cluster-domain is {domain!r}; allowed: a DNS name such as cluster.local")
