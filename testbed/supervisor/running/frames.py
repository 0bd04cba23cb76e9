"""Read what arrives at a Supervisor's gossip port (testbed/supervisor.md#gossip), independently of the product."""

import functools
import tomllib
from dataclasses import dataclass, replace
from ipaddress import IPv4Address

from nacl.exceptions import CryptoError
from nacl.secret import SecretBox

from testbed.supervisor.running.election import Election, Status
from testbed.supervisor.running.gossip import AppliedEntry, Known, ServiceEntry
from testbed.supervisor.running.peersfile import with_port

MEMBER, SERVICE, ELECTION, CONFIG, FILE, DEPARTURE = 1, 2, 3, 4, 5, 9
SYS_FIELDS = ("ip", "hostname", "gossip_ip", "gossip_port", "http_gateway_ip", "http_gateway_port")
Fields = dict[int, list["int | bytes"]]
_CACHED_RUMORS = 8192
"""All Supervisors of an old ring receive the same rumors, and they run in one process."""


class NoIPv4AddressError(Exception):
    """A member has a name or an IPv6 address. A thread of a real Supervisor panics when it contacts that member."""


@dataclass(frozen=True, slots=True)
class Departure:
    """The rumor of `hab sup depart`."""

    member: str


ParsedRumor = tuple[str, Known] | ServiceEntry | Election | AppliedEntry | Departure


def read(frame: bytes, key: bytes | None) -> ParsedRumor | None:
    """Return the rumor in a frame, or None if a Supervisor with this key ignores the frame."""
    try:
        wire = _fields(frame)
        payload = _bytes(wire, 3)
        if key is not None:
            payload = SecretBox(key).decrypt(payload, _bytes(wire, 2))
        rumor = _rumor(payload)
    except CryptoError, IndexError, KeyError, TypeError, ValueError:
        return None
    return replace(rumor) if isinstance(rumor, AppliedEntry) else rumor  # AppliedCensus compares entries by identity.


@functools.lru_cache(_CACHED_RUMORS)
def _rumor(payload: bytes) -> ParsedRumor | None:
    rumor = _fields(payload)
    kind = _number(rumor, 1)
    if kind == MEMBER:
        return _member(_bytes(rumor, 4))
    if kind == SERVICE:
        return _service(_bytes(rumor, 5))
    if kind in (CONFIG, FILE):
        fields = _fields(_bytes(rumor, 6 if kind == CONFIG else 7))
        content, file = (_bytes(fields, 4), None) if kind == CONFIG else (_bytes(fields, 5), _text(fields, 4))
        encrypted = bool(_number(fields, 3))
        return AppliedEntry(_text(fields, 1), _number(fields, 2), content, file, encrypted, _text(rumor, 3))
    if kind == DEPARTURE:
        return Departure(_text(_fields(_bytes(rumor, 9)), 1))
    return _election(_text(rumor, 3), _fields(_bytes(rumor, 8))) if kind == ELECTION else None


def _member(message: bytes) -> tuple[str, Known]:
    membership = _fields(message)
    member = _fields(_bytes(membership, 1))
    identity, address = _text(member, 1), _text(member, 3)
    if not {4, 5} <= member.keys():
        raise KeyError("ports")
    try:
        IPv4Address(address)
    except ValueError:
        raise NoIPv4AddressError(address) from None
    endpoint = with_port(address, _number(member, 5))
    return identity, Known(endpoint, _number(membership, 2, 1) - 1, _number(member, 2))


def _service(message: bytes) -> ServiceEntry:
    """Parse a Service rumor. It needs an address and a host name."""
    service = _fields(message)
    fields = _fields(_bytes(service, 12))
    present = ((number, name) for number, name in enumerate(SYS_FIELDS, 1) if number in fields or number <= 2)
    sys = {name: (_number if name.endswith("port") else _text)(fields, number) for number, name in present}
    exports = tomllib.loads(_text(service, 10))
    return ServiceEntry(_text(service, 1), _text(service, 2), _number(service, 3), _text(service, 9), sys, exports)


def _election(sender: str, election: Fields) -> Election:
    """Parse an election. The rumor's sender is the candidate; the election's own field 1 is not read."""
    votes = tuple(vote.decode() for vote in election.get(6, ()) if isinstance(vote, bytes))
    status = Status(_number(election, 5, 1))
    return Election(sender, _text(election, 2), _number(election, 3), _number(election, 4), status, votes)


def _fields(message: bytes) -> Fields:
    fields: Fields = {}
    offset = 0
    while offset < len(message):
        tag, offset = _varint(message, offset)
        value, offset = _varint(message, offset)
        if tag & 7 == 2:
            if offset + value > len(message):
                raise ValueError("a field ends after its message")
            fields.setdefault(tag >> 3, []).append(message[offset : offset + value])
            offset += value
        elif tag & 7 == 0:
            fields.setdefault(tag >> 3, []).append(value)
        else:
            raise ValueError("these messages have no field of this wire type")
    return fields


def _varint(message: bytes, offset: int) -> tuple[int, int]:
    value = shift = 0
    while True:
        byte = message[offset]
        value |= (byte & 127) << shift
        shift, offset = shift + 7, offset + 1
        if byte < 128:
            return value, offset


def _number(fields: Fields, field: int, default: int = 0) -> int:
    value = fields.get(field, [default])[-1]
    if not isinstance(value, int):
        raise TypeError(field)
    return value


def _bytes(fields: Fields, field: int) -> bytes:
    value = fields[field][-1]
    if not isinstance(value, bytes):
        raise TypeError(field)
    return value


def _text(fields: Fields, field: int) -> str:
    return _bytes(fields, field).decode()
