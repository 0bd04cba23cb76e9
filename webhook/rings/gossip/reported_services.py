"""Decode what a Supervisor reports about its binds, and about the services of other members.

Any program in a pod can respond, and the controller keeps these values for as long as the pod runs. So each is limited.
testbed/supervisor.md#binds describes the responses.
"""

import re
from collections.abc import Collection, Container, Mapping
from dataclasses import dataclass, field
from itertools import islice
from typing import Any

import orjson

from webhook.common.objects.raw import mapping, sequence
from webhook.common.plans.catalog import PLANS
from webhook.common.plans.self_fencing import min_fenced_after, needs_follower
from webhook.inject.annotations.binds import EXPORTS_TABLE
from webhook.rings.gossip.rumors import ServiceRumor, SysInfo

MAX_EXPORTS_BYTES = 32 * 1024
"""This limits all exports that are kept of one response, as JSON. It is enough for several certificates."""

_MAX_BINDS = 64
_MAX_REQUIRED_EXPORTS = 64
_MAX_TEXT_LENGTH = 255
_NAME = re.compile(r"[A-Za-z0-9_-]{1,63}")
_MAJOR_VERSION = re.compile(r"([0-9])\.")
_MAX_NUMBER = 2**63
_MAX_PORT = 2**16
_DURABLE_FORMATS = [plan.durable_format for plan in PLANS if plan.durable_format]


@dataclass(frozen=True, slots=True)
class Bind:
    """A bind of a loaded service."""

    name: str
    group: str
    required: tuple[str, ...] = ()
    """The exports that its package needs from the bind."""


@dataclass(frozen=True, slots=True)
class LoadedService:
    """The service that a Supervisor runs."""

    group: str
    """The name is like "web.default", followed by "@org" if the group has an organization."""
    binds: tuple[Bind, ...] = ()
    supplied: bytes = field(default=b"{}", repr=False)
    """The table EXPORTS_TABLE of its configuration, as JSON."""
    digest: int = 0
    """A hash of its package and configuration, which changes whenever its Service rumor does."""
    supervisor: int | None = None
    """The major version of the Supervisor."""
    needs_follower: bool = False
    """Whether its configuration makes a leader without a follower refuse all writes."""
    min_fenced_after: float = 0.0
    """The seconds for which its configuration lets an isolated leader accept writes, or 0 if it does not say."""
    lacks_append_only_file: bool = False
    """Whether its configuration has the setting of a plan's `durable_format`, and turns it off."""
    has_strict_binds: bool = True
    """Whether it starts only when all of its binds are satisfied."""
    has_init_hook: bool = False
    has_file_hook: bool = False
    """Whether its package has the hook `file-updated`."""
    has_reconfigure_hook: bool = False
    """Whether a hook takes the place of the restart for a changed configuration. In 1.6, `reload` does that, too."""
    has_restarted_for_change: bool = False
    """Whether its last process has ended for a changed configuration, hook, or package."""

    @property
    def groups(self) -> tuple[str, ...]:
        """Its own group, and those that it binds to."""
        return tuple(dict.fromkeys((self.group, *(bind.group for bind in self.binds))))


@dataclass(frozen=True, slots=True)
class ReportedGroup:
    """The Service rumors that one Supervisor has about one group."""

    incarnations: Mapping[str, int] = field(default_factory=dict)
    """The incarnation of each rumor whose member is in the Supervisor's member list."""
    first: ServiceRumor | None = None
    """The rumor with the lowest member id. Templates read it as `first`, unless the group has a leader."""
    own: ServiceRumor | None = None
    """The rumor in the name of the Supervisor itself."""


def parse_loaded_service(service: Mapping[str, Any]) -> LoadedService | None:
    """Parse one entry of the response to GET /services."""
    if not (group := _text(service.get("service_group"))):
        return None
    declared = (bind for bind in sequence(service, "all_pkg_binds") if isinstance(bind, dict))
    required = {_text(bind.get("service")): sequence(bind, "exports") for bind in declared}
    binds = []
    for text in sequence(service, "binds")[:_MAX_BINDS]:
        name, _, bound_group = _text(text).partition(":")
        if bound_group and _NAME.fullmatch(name):
            exports = (export for export in required.get(name, ()) if _NAME.fullmatch(_text(export)))
            binds.append(Bind(name, bound_group, tuple(islice(exports, _MAX_REQUIRED_EXPORTS))))
    configuration = mapping(service, "cfg")
    supplied = _to_json(mapping(configuration, EXPORTS_TABLE)) if binds else b""
    is_kept = 0 < len(supplied) <= MAX_EXPORTS_BYTES
    digest = hash(_to_json([mapping(service, "pkg").get("ident"), configuration]))
    major = _MAJOR_VERSION.match(_text(mapping(service, "sys").get("version")))
    hooks = {name for name, hook in mapping(service, "hooks").items() if hook is not None}
    last_end = _text(mapping(service, "last_process_state").get("termination_reason"))
    return LoadedService(
        group,
        tuple(binds),
        supplied if is_kept else b"{}",
        digest,
        supervisor=int(major[1]) if major else None,
        needs_follower=needs_follower(configuration),
        min_fenced_after=min_fenced_after(configuration),
        lacks_append_only_file=any(durable.is_turned_off_in(configuration) for durable in _DURABLE_FORMATS),
        has_strict_binds=service.get("binding_mode") != "relaxed",
        has_init_hook="init" in hooks,
        has_file_hook="file_updated" in hooks,
        has_reconfigure_hook=not hooks.isdisjoint(("reconfigure", "reload")),
        has_restarted_for_change=last_end.endswith("_updated"),
    )


def parse_groups(
    services: Mapping[str, Any], groups: Collection[str], own_id: str, listed: Container[str]
) -> dict[str, ReportedGroup]:
    """Parse some groups of `service.list` in the response to GET /butterfly. `listed` has the ids of the members."""
    bytes_left = MAX_EXPORTS_BYTES

    def parse(group: str, member_id: str, fields: Mapping[str, Any]) -> ServiceRumor:
        nonlocal bytes_left
        exports = _to_json(mapping(fields, "cfg"))
        exports = exports if len(exports) <= bytes_left else b""
        bytes_left -= len(exports)
        incarnation, package_incarnation = (
            _number(fields.get("incarnation")),
            _number(fields.get("package_incarnation")),
        )
        system, package = _parse_system(mapping(fields, "sys")), _text(fields.get("package"))
        return ServiceRumor(member_id, group, incarnation, package, system, exports, package_incarnation)

    parsed = {}
    for group in groups:
        rumors = {i: fields for i, fields in mapping(services, group).items() if _text(i) and isinstance(fields, dict)}
        if rumors:
            own = parse(group, own_id, rumors[own_id]) if own_id in rumors else None
            lowest = min(rumors)
            first = own if lowest == own_id else parse(group, lowest, rumors[lowest])
            incarnations = {i: _number(fields.get("incarnation")) for i, fields in rumors.items() if i in listed}
            parsed[group] = ReportedGroup(incarnations, first, own)
    return parsed


def _parse_system(fields: Mapping[str, Any]) -> SysInfo:
    values: dict[str, Any] = {
        name: _number(fields.get(name), _MAX_PORT) if name.endswith("_port") else _text(fields.get(name))
        for name in SysInfo._fields
    }
    return SysInfo(**values)


def _to_json(value: Any) -> bytes:
    """Return a decoded value as JSON again, or nothing if it is nested too deeply for that."""
    try:
        return bytes(memoryview(orjson.dumps(value)))  # The result of orjson keeps a larger buffer than it needs.
    except orjson.JSONEncodeError:
        return b""


def _text(value: Any) -> str:
    return value if isinstance(value, str) and len(value) <= _MAX_TEXT_LENGTH else ""


def _number(value: Any, limit: int = _MAX_NUMBER) -> int:
    return value if isinstance(value, int) and 0 <= value < limit else 0
