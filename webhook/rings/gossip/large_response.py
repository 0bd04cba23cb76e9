"""Decode the responses of Supervisors in bounded memory. Those of old rings are mostly about former members.

A Supervisor lists every member that its ring has ever had, and lists most things twice (testbed/supervisor.md#age).
Decoded whole, a response takes ten times its size. msgspec skips the parts that no type here names, and leaves those of
the type Raw undecoded. Only the entries that can still matter go on to `reported`.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, TypedDict

import msgspec
import orjson

from webhook.inject.shutdown import KEEP_RUNNING
from webhook.rings.core.service import GOSSIP_PORT
from webhook.rings.gossip.reported import (
    MAX_ENTRIES,
    Focus,
    ReportedState,
    SupervisorIdentity,
    count_age,
    parse_census_leader,
    parse_identity_from_census,
    parse_reported_state,
)
from webhook.rings.gossip.reported_applied import NOTHING_APPLIED, ReportedApplied, parse_applied
from webhook.rings.gossip.reported_services import MAX_EXPORTS_BYTES

MAX_RESPONSE_VALUES = 500_000
"""This limits a response that is decoded whole. Each JSON value then takes up to 80 bytes, however short it is."""

_OLD_RING_BYTES = 256 * 1024
"""Only the needed parts of a longer list of members are decoded."""

_MAX_OBJECTS = 150_000
"""This limits the memory, because each decoded entry is a JSON object. A former member has up to four of them."""

_MAX_BYTES = 16 * 1024 * 1024
_CHUNK_BYTES = 1024 * 1024
_EMPTY = msgspec.Raw(b"{}")


class TooLargeError(ValueError):
    """A response is larger than the controller reads."""


class _Parts(msgspec.Struct):
    membership: msgspec.Raw
    service: msgspec.Raw
    election: msgspec.Raw
    service_config: msgspec.Raw = _EMPTY
    service_file: msgspec.Raw = _EMPTY


class _Member(msgspec.Struct, gc=False):
    address: str
    gossip_port: int
    incarnation: int
    health: str


class _Rumor(msgspec.Struct, gc=False):
    incarnation: int = 0
    package: str = ""
    package_incarnation: int = 0
    cfg: msgspec.Raw = _EMPTY
    sys: msgspec.Raw = _EMPTY


class _Services(msgspec.Struct):
    list: dict[str, dict[str, _Rumor]]


class _Election(msgspec.Struct, gc=False):
    member_id: str
    term: int
    suitability: int
    status: str


class _Elections(msgspec.Struct):
    list: dict[str, dict[str, _Election]]


class _AppliedEntry(TypedDict, total=False):
    from_id: str
    incarnation: int
    encrypted: bool
    config: msgspec.Raw
    body: msgspec.Raw


class _Applied(msgspec.Struct):
    list: dict[str, dict[str, _AppliedEntry]] = msgspec.field(default_factory=dict)


class _CensusGroup(msgspec.Struct, gc=False):
    election_status: str = ""
    leader_id: str | None = None


class _CensusOwner(msgspec.Struct):
    local_member_id: str = ""


def decode_whole[T](body: bytearray, parse: Callable[[Any], T]) -> T:
    """Decode and parse all of a response. Raise TooLargeError, or ValueError if it is invalid."""
    if sum(map(body.count, (b",", b":", b"[", b"{"))) > MAX_RESPONSE_VALUES:
        raise TooLargeError
    return parse(orjson.loads(body))


def decode_state(body: bytearray, focus: Focus) -> ReportedState:
    """Decode the response to GET /butterfly. A young ring's report keeps all members, also those outside the focus."""
    if len(body) > _OLD_RING_BYTES:
        return parse_large_state(memoryview(body), focus)
    return parse_reported_state(orjson.loads(body), focus)


def parse_large_state(body: memoryview, focus: Focus) -> ReportedState:
    """Parse the response to GET /butterfly. Raise TooLargeError, or ValueError if no Supervisor has sent it."""
    parts = msgspec.json.decode(body, type=_Parts)
    _check_size(parts.membership, parts.service, parts.election)
    elections = {
        group: msgspec.to_builtins(entry)
        for group, entry in msgspec.json.decode(parts.election, type=_Elections).list.items()
        if group in focus.groups or group.partition("@")[0].removeprefix(KEEP_RUNNING) in focus.ring_groups
    }
    all_services = msgspec.json.decode(parts.service, type=_Services).list
    services = {group: all_services[group] for group in (*elections, *focus.groups) if all_services.get(group)}
    voters = {member_id for group in elections for member_id in services.get(group, ())}
    listed = msgspec.json.decode(parts.membership, type=dict[str, _Member])
    members = {i: m for i, m in listed.items() if i == focus.member_id or _can_matter(m, focus, may_vote=i in voters)}
    if max(len(members), len(elections)) > MAX_ENTRIES:
        raise TooLargeError
    response = {
        "member": {"members": msgspec.to_builtins(members), "health": {i: m.health for i, m in members.items()}},
        "service": {"list": {group: _select_rumors(rumors, members, focus) for group, rumors in services.items()}},
        "election": {"list": elections},
    }
    state = parse_reported_state(response, focus)
    alive = {member_id for member_id, entry in state.members.items() if entry.is_alive}
    return replace(state, age=count_age(len(listed), alive, all_services), applied=_decode_applied(parts, focus))


def _decode_applied(parts: _Parts, focus: Focus) -> ReportedApplied:
    """Decode the configurations and files. If there are too many, the rest of the report is still of use."""
    stores = parts.service_config, parts.service_file
    if _count_objects(*stores) > MAX_ENTRIES:
        return NOTHING_APPLIED
    configs, files = (msgspec.json.decode(store, type=_Applied).list for store in stores)
    return parse_applied(configs, files, focus.ring_groups, focus.applied, msgspec.json.decode)


def decode_census_leader(body: bytearray, group: str) -> str:
    """Decode only a group's leader from the response to GET /census."""
    groups = msgspec.defstruct("Groups", [("group", _CensusGroup | None, None)], rename={"group": group})
    census: Any = msgspec.json.decode(body, type=msgspec.defstruct("Census", [("census_groups", groups)]))
    return parse_census_leader(msgspec.to_builtins(census), group)


def decode_census_identity(body: bytearray) -> SupervisorIdentity | None:
    """Decode only the Supervisor's own id from the response to GET /census."""
    return parse_identity_from_census(msgspec.to_builtins(msgspec.json.decode(body, type=_CensusOwner)))


def _count_objects(*parts: msgspec.Raw) -> int:
    chunks = (memoryview(part)[i : i + _CHUNK_BYTES] for part in parts for i in range(0, len(part), _CHUNK_BYTES))
    return sum(bytes(chunk).count(b"{") for chunk in chunks)


def _check_size(*parts: msgspec.Raw) -> None:
    if sum(map(len, parts)) > _MAX_BYTES or _count_objects(*parts) > _MAX_OBJECTS:
        raise TooLargeError


def _can_matter(member: _Member, focus: Focus, *, may_vote: bool) -> bool:
    """Return whether a member is alive, counts for a quorum, or has the address of a pod."""
    if member.health in ("Alive", "Suspect") or (may_vote and member.health == "Confirmed"):
        return True
    port = "" if member.gossip_port == GOSSIP_PORT else f":{member.gossip_port}"
    return member.address + port in focus.addresses


def _select_rumors(rumors: Mapping[str, _Rumor], members: Mapping[str, _Member], focus: Focus) -> dict[str, Any]:
    """Return the incarnations of the rumors about these members, and the two rumors that `parse_groups` reads."""
    selected = {i: {"incarnation": rumor.incarnation} for i, rumor in rumors.items() if i in members}
    for member_id in {min(rumors), focus.member_id} & rumors.keys():
        rumor = rumors[member_id]
        if len(rumor.cfg) + len(rumor.sys) <= 2 * MAX_EXPORTS_BYTES:
            selected[member_id] = msgspec.json.decode(msgspec.json.encode(rumor))
    return selected
