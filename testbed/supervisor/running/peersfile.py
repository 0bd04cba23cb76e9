"""Parse a peers file as a Supervisor does (testbed/supervisor.md#peers)."""

from ipaddress import IPv4Address

GOSSIP_PORT = 9638


def with_port(host: str, port: int) -> str:
    """Return where a Supervisor listens: an address, with `:port` unless it is the default."""
    return host if port == GOSSIP_PORT else f"{host}:{port}"


def parse(text: str | None) -> list[str]:
    """Return the peers of a file. Raises ValueError for a line that ends a Supervisor, such as a blank one.

    A real Supervisor also resolves names, and exits if that fails. So the controller must not write any.
    """
    addresses = []
    for line in (text or "").splitlines():
        host, colon, port = line.partition(":")
        if colon and not (port.isdigit() and int(port) < 65536):
            raise ValueError(line)
        addresses.append(with_port(str(IPv4Address(host)), int(port or GOSSIP_PORT)))
    return addresses
