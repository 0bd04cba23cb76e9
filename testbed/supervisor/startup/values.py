"""Parsers for the values of the Supervisor's flags and variables (testbed/supervisor.md#command-line).

Each parser returns the value or raises `BadValueError`, which clap reports as a usage error with exit status 2.
"""

import ipaddress
import re
from collections.abc import Callable
from urllib.parse import urlsplit

Parser = Callable[[str], object]


_HOST_NAME = re.compile(r"[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?)*\.?")


class BadValueError(ValueError):
    """A parser rejected a value."""


def non_empty(value: str) -> str:
    if not value:
        raise BadValueError("a value is required")
    return value


def integer(bits: int) -> Parser:
    """Return a parser for an unsigned integer. Like Rust, it accepts a leading +, but no spaces."""

    def parse(value: str) -> int:
        if not re.fullmatch(r"\+?[0-9]+", value) or int(value) >= 1 << bits:
            raise BadValueError(f"invalid digit found in string, or too large: {value!r}")
        return int(value)

    return parse


def one_of(*allowed: str) -> Parser:
    """Return a case-sensitive parser for an enum."""

    def parse(value: str) -> str:
        if value not in allowed:
            raise BadValueError(f"invalid value {value!r} [possible values: {', '.join(allowed)}]")
        return value

    return parse


def address(value: str) -> str:
    """Parse an IPv4 or IPv6 address without a port."""
    try:
        return str(ipaddress.ip_address(value))
    except ValueError:
        raise BadValueError(f"invalid IP address syntax: {value!r}") from None


def _port(value: str) -> int:
    if not re.fullmatch(r"[0-9]{1,5}", value) or int(value) > 65535:
        raise BadValueError(f"invalid port value: {value!r}")
    return int(value)


def socket_address(value: str) -> tuple[str, int]:
    """Parse `IP:PORT`. The port is required, and host names are not allowed."""
    host, colon, port = value.rpartition(":")
    if not colon:
        raise BadValueError(f"invalid socket address syntax: {value!r}")
    bracketed = host.startswith("[") and host.endswith("]")
    literal = address(host[1:-1] if bracketed else host)
    if bracketed != (":" in literal):
        raise BadValueError(f"invalid socket address syntax: {value!r}")
    return literal, _port(port)


def host_and_port(default_port: int) -> Parser:
    """Return a parser for `host[:port]`. The host must resolve to IPv4, so a colon always starts the port."""

    def parse(value: str) -> tuple[str, int]:
        host, colon, port = value.partition(":")
        if host.rpartition(".")[2].isdigit():
            address(host)
        if ":" in port or len(host) > 253 or not _HOST_NAME.fullmatch(host):
            raise BadValueError(f"{value!r} did not resolve to an ipv4 socket address")
        return host, _port(port) if colon else default_port

    return parse


def bind(value: str) -> str:
    """Parse `name:service.group[@org]`, which has exactly one colon."""
    parts = value.split(":")
    group = r"([^#@]+\.[^#@]+#)?[^#@.]+\.[^#@.]+(@[^#@.]+)?"
    if len(parts) != 2 or not re.fullmatch(group, parts[1], re.DOTALL):
        raise BadValueError(f"invalid binding {value!r}, must be of the form <NAME>:<SERVICE_GROUP>")
    return value


def key_value_pair(value: str) -> str:
    """Parse `key=value`, with exactly one equals sign and two non-empty sides."""
    parts = value.split("=")
    if len(parts) != 2 or not all(parts):
        raise BadValueError(f"invalid key-value pair {value!r}")
    return value


def url(value: str) -> str:
    """Parse an absolute URL. The schemes http and https require a host."""
    try:
        parts = urlsplit(value)
        usable = bool(parts.scheme) and (parts.scheme not in {"http", "https"} or bool(parts.hostname))
    except ValueError:
        usable = False
    if not usable:
        raise BadValueError(f"relative URL without a base: {value!r}")
    return value


def event_address(value: str) -> str:
    """Parse a NATS address: `[nats://][user:password@]host[:port]`."""
    if not re.fullmatch(r"(nats://)?([^@\s/]+@)?[^@:\s/]+(:[0-9]{1,5})?", value):
        raise BadValueError(f"invalid NATS address {value!r}")
    return value


def toml_file(value: str) -> str:
    """Parse the path of a .toml file. The Supervisor also requires that it exists, which the model assumes."""
    if not value.endswith(".toml"):
        raise BadValueError(f"File: '{value}' cannot be found")
    return value


def identifier(value: str) -> str:
    """Parse a package identifier of two to four parts. A .hart file is rejected, because a pod never has one."""
    parts = value.split("/")
    if value.endswith(".hart") or not 2 <= len(parts) <= 4 or not all(parts):
        raise BadValueError(f"invalid package identifier: {value!r}")
    return value
