"""Encode the gossip messages that inform a Supervisor about members and elections.

A frame is a protobuf `Wire {encrypted, nonce, payload}`, and its payload is a `Rumor`. The few fields of these two
messages do not justify a protobuf library.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum

GOSSIP_PORT = 9638

NO_CANDIDATE = "z" * 32
"""This id belongs to no member, and sorts after all real ones. An election with this candidate is *held*: it wins every
tie, and only a candidate can finish its election (testbed/supervisor.md#elections)."""

MAX_SUITABILITY = 2**64 - 1

_MEMBER, _ELECTION = 1, 3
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


Rumor = MemberRumor | ElectionRumor


def frame(rumor: Rumor, key: bytes | None = None) -> bytes:
    """Return the bytes to send, sealed with the ring's 32-byte key if it has one."""
    if key is None:
        return _bytes(3, rumor.payload())
    from nacl.secret import SecretBox

    sealed = SecretBox(key).encrypt(rumor.payload())
    return _number(1, 1) + _bytes(2, sealed.nonce) + _bytes(3, sealed.ciphertext)


def _rumor(kind: int, sender: str, field: int, body: bytes) -> bytes:
    return _number(1, kind) + _text(3, sender) + _bytes(field, body)


def _number(field: int, value: int) -> bytes:
    return _varint(field << 3 | _VARINT) + _varint(value)


def _text(field: int, value: str) -> bytes:
    return _bytes(field, value.encode())


def _bytes(field: int, value: bytes) -> bytes:
    return _varint(field << 3 | _BYTES) + _varint(len(value)) + value


def _varint(value: int) -> bytes:
    encoded = bytearray()
    while value > 127:
        encoded.append(value & 127 | 128)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)
