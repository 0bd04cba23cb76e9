"""Encode the gossip messages that inform a Supervisor about members, services, elections, and configuration.

A frame is a protobuf `Wire {encrypted, nonce, payload}`, and its payload is a `Rumor`. The few fields of these
messages do not justify a protobuf library. They are in Habitat's components/butterfly/protocols/newscast.proto.
"""

from dataclasses import dataclass, field, replace
from enum import IntEnum
from typing import Any, NamedTuple

import orjson

from webhook.rings.core.service import GOSSIP_PORT

NO_CANDIDATE = "z" * 32
"""This id belongs to no member, and sorts after all real ones. An election with this candidate is *held*: it wins every
tie, and only a candidate can finish its election (testbed/supervisor.md#elections)."""

STAND_IN = "0" * 32
"""This id belongs to no member, and sorts before all real ones. So its Service rumor becomes `first` of a group, but is
not among its `members` (testbed/supervisor.md#binds)."""

MAX_SUITABILITY = 2**64 - 1

_MEMBER, _SERVICE, _ELECTION, _CONFIG, _FILE, _DEPARTURE = 1, 2, 3, 4, 5, 9
_RUNNING, _FINISHED = 1, 3
_VARINT, _BYTES = 0, 2


def endpoint(address: str) -> tuple[str, int]:
    """Split an address into host and port. Without ":port", it has the default gossip port."""
    host, _, port = address.partition(":")
    return host, int(port or GOSSIP_PORT)


class Health(IntEnum):
    """The state of a member. Within one incarnation, the worse state wins."""

    ALIVE = 1
    SUSPECT = 2
    CONFIRMED = 3
    DEPARTED = 4


@dataclass(frozen=True, slots=True)
class MemberRumor:
    """A message about the health of a member. Its `endpoint` is an address such as `RingPod.address`."""

    member: str
    endpoint: str
    incarnation: int
    health: Health

    def payload(self) -> bytes:
        """Return the protobuf message."""
        address, port = endpoint(self.endpoint)
        ports = _number(4, port) + _number(5, port)  # These are the ports for UDP and for TCP.
        member = _text(1, self.member) + _number(2, self.incarnation) + _text(3, address) + ports
        return _rumor(_MEMBER, self.member, 4, _bytes(1, member) + _number(2, self.health))

    @property
    def subject(self) -> str:
        return self.member


@dataclass(frozen=True, slots=True)
class ElectionRumor:
    """A message about an election. A Supervisor ignores a higher term unless it has the same candidate."""

    candidate: str
    group: str
    term: int
    finished: bool = True
    suitability: int = MAX_SUITABILITY
    """This applies to an open election. With the highest suitability, its candidate stays."""
    extra_vote: str = ""
    """This makes a result differ from the one that a Supervisor has, so that it updates its census."""

    def payload(self) -> bytes:
        """Return the protobuf message."""
        election = _text(1, self.candidate) + _text(2, self.group) + _number(3, self.term)
        if self.finished:
            election += _number(4, 0) + _number(5, _FINISHED) + _text(6, self.candidate)
            election += _text(6, self.extra_vote) if self.extra_vote else b""
        else:
            election += _number(4, self.suitability) + _number(5, _RUNNING)
        return _rumor(_ELECTION, self.candidate, 8, election)

    @property
    def subject(self) -> str:
        """The candidate and the term, so that one failover is not taken for a repetition of the last."""
        return f"{self.candidate} {self.term}"


class SysInfo(NamedTuple):
    """What templates read as `sys` of a member. The fields have the order of their protobuf numbers."""

    ip: str
    hostname: str
    gossip_ip: str = ""
    gossip_port: int = 0
    http_gateway_ip: str = ""
    http_gateway_port: int = 0
    ctl_gateway_ip: str = ""
    ctl_gateway_port: int = 0


@dataclass(frozen=True, slots=True)
class ServiceRumor:
    """A message that a member runs a service. A Supervisor keeps the highest incarnation for each group and member."""

    member: str
    group: str
    incarnation: int
    package: str
    sys: SysInfo
    exports: bytes = field(repr=False)
    """This is a JSON object, which may have passwords. It is empty if a report had more than the controller keeps."""
    package_incarnation: int = 0

    def at(self, address: str) -> ServiceRumor:
        """Return the rumor as the census has it, with the address of its member as `gossip_ip`."""
        return replace(self, sys=self.sys._replace(gossip_ip=endpoint(address)[0]))

    def payload(self) -> bytes:
        """Return the protobuf message."""
        system = b"".join(_number(n, v) if isinstance(v, int) else _text(n, str(v)) for n, v in enumerate(self.sys, 1))
        exports = "\n".join(_toml_pairs(orjson.loads(self.exports)))
        service = _text(1, self.member) + _text(2, self.group) + _number(3, self.incarnation) + _text(9, self.package)
        service += _text(10, exports) + _bytes(12, system) + _number(13, self.package_incarnation)
        return _rumor(_SERVICE, self.member, 5, service)

    @property
    def subject(self) -> str:
        return f"{self.member} {self.group} {self.incarnation}"


@dataclass(frozen=True, slots=True)
class StandInDeparture:
    """A message after which a Supervisor keeps the Service rumors of STAND_IN, but no longer passes them on.

    It cannot name another id, because a Supervisor exits when it receives such a Departure rumor about itself.
    """

    subject: str = field(default=STAND_IN, init=False)

    def payload(self) -> bytes:
        """Return the protobuf message."""
        return _rumor(_DEPARTURE, STAND_IN, 9, _text(1, STAND_IN))


class AppliedName(NamedTuple):
    """The subject of `hab file upload`, or without a file, that of `hab config apply`."""

    group: str
    file: str | None = None


@dataclass(frozen=True, slots=True)
class AppliedRumor:
    """The configuration or one file of a group. A Supervisor keeps the highest incarnation for each name."""

    name: AppliedName
    incarnation: int
    sender: str
    encrypted: bool
    content: bytes = field(repr=False)

    def payload(self) -> bytes:
        """Return the protobuf message."""
        head = _text(1, self.name.group) + _number(2, self.incarnation) + _number(3, self.encrypted)
        if self.name.file is None:
            return _rumor(_CONFIG, self.sender, 6, head + _bytes(4, self.content))
        return _rumor(_FILE, self.sender, 7, head + _text(4, self.name.file) + _bytes(5, self.content))

    @property
    def subject(self) -> str:
        return f"{self.name.group} {self.name.file} {self.incarnation}"


Rumor = MemberRumor | ElectionRumor | ServiceRumor | StandInDeparture | AppliedRumor


def frame(rumor: Rumor, key: bytes | None = None) -> bytes:
    """Return the bytes to send, sealed with the ring's 32-byte key if it has one."""
    if key is None:
        return _bytes(3, rumor.payload())
    from nacl.secret import SecretBox

    sealed = SecretBox(key).encrypt(rumor.payload())
    return _number(1, 1) + _bytes(2, sealed.nonce) + _bytes(3, sealed.ciphertext)


def _toml_pairs(table: dict[str, Any]) -> list[str]:
    """Return the entries of a table as TOML, without those that JSON shows as null, such as `nan`.

    Inline tables keep the order of the keys. With headers, as libraries write them, nesting takes quadratic space.
    """
    return [f"{_toml(key)} = {_toml(value)}" for key, value in table.items() if value is not None]


def _toml(value: Any) -> str:
    if isinstance(value, dict):
        return f"{{{', '.join(_toml_pairs(value))}}}"
    if isinstance(value, list):
        return f"[{', '.join([_toml(item) for item in value if item is not None])}]"
    return orjson.dumps(value).decode().replace("\x7f", "\\u007f")  # The other scalars of JSON are valid in TOML.


def _rumor(kind: int, sender: str, tag: int, body: bytes) -> bytes:
    return _number(1, kind) + _text(3, sender) + _bytes(tag, body)


def _number(tag: int, value: int) -> bytes:
    return _varint(tag << 3 | _VARINT) + _varint(value)


def _text(tag: int, value: str) -> bytes:
    return _bytes(tag, value.encode())


def _bytes(tag: int, value: bytes) -> bytes:
    return _varint(tag << 3 | _BYTES) + _varint(len(value)) + value


def _varint(value: int) -> bytes:
    encoded = bytearray()
    while value > 127:
        encoded.append(value & 127 | 128)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)
