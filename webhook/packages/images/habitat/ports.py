"""Infer the ports of a service from its package, and find settings that restrict it to loopback."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

Config = Mapping[str, Any]

_MAX_PORT = 65535
_DNS_PORT = 53
_ALL_ADDRESSES = "0.0.0.0"  # noqa: S104 - advice for the user's service
_ADDRESS_WITH_PORT = re.compile(r"(?:[\w.*-]*|\[[0-9a-fA-F:]*\]):([0-9]{1,5})")
_LOOPBACK = re.compile(r"(?P<scheme>\w+://)?(?:localhost|127\.0\.0\.1|::1|\[::1\]|_local_)(?P<port>:[0-9]+)?")

_LISTENER_WORDS = frozenset({
    "api", "bind", "grpc", "http", "https", "listen", "listener", "listening", "net", "network", "port", "server",
    "service", "tcp", "udp", "web",
})  # fmt: skip
"""A setting whose path consists of these words is a port that the service listens on, not one that it connects to."""

_LISTEN_WORDS = frozenset({"bind", "listen", "listening", "interface", "interfaces"})
_ADDRESS_WORDS = frozenset({"addr", "address", "host", "ip", "location", "net"})


@dataclass(frozen=True, slots=True)
class Port:
    """A port that a service listens on."""

    number: int
    name: str = ""
    """The name of the export, or "" if it is unknown."""

    setting: str = ""
    """The path of the port in the configuration, such as "server.port", or "" if it is unknown."""

    is_guess: bool = False
    """Whether the port was inferred only from the name of a setting."""

    def configured(self, config: Config) -> Port:
        """Return the port with the number that a configuration assigns to it."""
        return replace(self, number=port_number(config_value(config, self.setting)) or self.number)

    def protocols(self, config: Config) -> tuple[str, ...]:
        """Return TCP, UDP, or both. Packages do not declare the protocol, so names and sibling settings decide."""
        words = {*split_words(self.name), *split_words(self.setting)}
        protocol = str(self._sibling_value(config, "proto", "protocol")).lower()
        if protocol.startswith("udp") or words & {"udp", "statsd"}:
            return ("UDP",)
        return ("TCP", "UDP") if self.number == _DNS_PORT or words & {"dns", "serf", "gossip"} else ("TCP",)

    def is_disabled(self, config: Config) -> bool:
        """Return whether the port's table is disabled, such as [status] with `enabled = false`."""
        return "." in self.setting and self._sibling_value(config, "enabled", "enable") is False

    def _sibling_value(self, config: Config, *keys: str) -> Any:
        table = self.setting[: self.setting.rfind(".") + 1]
        values = (config_value(config, table + key) for key in keys if self.setting)
        return next((value for value in values if value is not None), None)


def config_value(config: Config | None, path: str) -> Any:
    """Return the value at a path such as "server.port", or None if there is none."""
    value: Any = config
    for key in path.split("."):
        value = value.get(key) if isinstance(value, Mapping) else None
    return value


def merge_config(defaults: Config, changes: Config) -> Config:
    """Merge two configurations as the Supervisor does: tables are merged, and other values are replaced."""
    result = dict(defaults)
    for key, value in changes.items():
        is_table = isinstance(value, Mapping) and isinstance(result.get(key), Mapping)
        result[key] = merge_config(result[key], value) if is_table else value
    return result


def port_number(value: Any) -> int:
    """Return the port in a value such as 80, "80", or "0.0.0.0:80". Return 0 if it has none."""
    if isinstance(value, str) and (address := _ADDRESS_WITH_PORT.fullmatch(value if ":" in value else f":{value}")):
        value = int(address[1])
    return value if type(value) is int and 0 < value <= _MAX_PORT else 0


def split_words(name: str) -> list[str]:
    """Split a name such as zookeeper.clientPort into lowercase words."""
    return [word.lower() for word in re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z0-9]+", name)]


def find_ports(exposed: Sequence[Port], exports: Mapping[str, str], config: Config | None) -> tuple[Port, ...]:
    """Return the exposed ports, or else the exported ones, or else guesses from the configuration.

    Each port number appears only once.
    """
    exported = [
        Port(number, name, path)
        for name, path in sorted(exports.items())
        if (number := port_number(config_value(config, path)))
    ]
    # Builder's metadata has no exports if the plan reads them from another file.
    by_number = {port.number: port for port in reversed([*exported, *port_settings(config or {})])}
    ports = (
        [port if port.name else by_number.get(port.number, port) for port in exposed]
        or [
            port
            for port in exported
            if _looks_like_port(f"{port.name}.{port.setting}", config_value(config, port.setting))
        ]
        or list(_guess_ports(config or {}))
    )
    first = {port.number: port for port in reversed(ports)}
    return tuple(port for port in ports if first[port.number] is port)


def port_settings(config: Config) -> Iterator[Port]:
    """Yield a port without a name for each setting that looks like one."""
    for path, value in _flatten(config):
        if (number := port_number(value)) and _looks_like_port(path, value):
            yield Port(number, setting=path)


def loopback_settings(config: Config, ports: Sequence[Port]) -> Iterator[tuple[str, Any]]:
    """Yield each setting that restricts the service to loopback, with a value that lets other pods connect."""
    prefixes = {_listener_name(port.setting) for port in ports if port.setting}
    tables = {port.setting.rpartition(".")[0] for port in ports if "." in port.setting}
    for path, value in _flatten(config):
        addresses = [_LOOPBACK.fullmatch(str(item)) for item in (value if isinstance(value, list) else [value])]
        if not addresses or not all(addresses) or not (address := addresses[0]):
            continue
        table, _, key = path.rpartition(".")
        words = split_words(key)
        is_beside_port = _listener_name(path) in prefixes or (table in tables and set(words) <= _ADDRESS_WORDS)
        if _LISTEN_WORDS.intersection(words) or (_ADDRESS_WORDS.intersection(words) and is_beside_port):
            open_address = f"{address['scheme'] or ''}{_ALL_ADDRESSES}{address['port'] or ''}"
            yield path, [open_address] if isinstance(value, list) else open_address


def loopback_peers(config: Config, ports: Sequence[Port]) -> Iterator[str]:
    """Yield each setting that seems to name another service on loopback: a host with a port that is not declared."""
    settings, own = dict(_flatten(config)), {port.number for port in ports}
    listeners = {path for path, _ in loopback_settings(config, ports)}
    port_paths = (path for path in settings if split_words(path)[-1:] == ["port"])
    numbers = {_listener_name(path): port_number(str(settings[path])) for path in port_paths}
    for path, value in settings.items():
        if path not in listeners and (address := _LOOPBACK.fullmatch(str(value))):
            number = port_number((address["port"] or ":")[1:]) or numbers.get(_listener_name(path))
            if number and number not in own:
                yield path


def _listener_name(path: str) -> tuple[str, ...]:
    """Return the words that a listener's port and address settings share: api for api-port and api.host."""
    return tuple(word for word in split_words(path) if word != "port" and word not in _ADDRESS_WORDS)


def _looks_like_port(name: str, value: Any) -> bool:
    """Return whether a value is a port rather than another small number, such as a server ID."""
    return bool({"port", "ports"}.intersection(split_words(name))) or ":" in str(value)


def _guess_ports(config: Config) -> Iterator[Port]:
    for port in port_settings(config):
        words = split_words(port.setting)
        if set(words) <= _LISTENER_WORDS | _ADDRESS_WORDS - {"host"}:
            protocols = [word for word in words if word in ("api", "grpc", "http", "https", "web")]
            yield replace(port, name="-".join((*protocols, "port")), is_guess=True)


def _flatten(config: Config, prefix: str = "") -> Iterator[tuple[str, Any]]:
    for key, value in config.items():
        if isinstance(value, Mapping):
            yield from _flatten(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}", value
