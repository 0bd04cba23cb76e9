"""The annotation habitat.sh/injected, which records what the webhook added to a pod.

It has no influence on which pods are injected, because copies of live pods have it, too. `uninject` needs it, and so
does a second injection (`reinject.py`).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from itertools import zip_longest
from typing import Any, TypeGuard
from zlib import crc32

import orjson

from webhook.common.names.keys import INJECTED
from webhook.common.names.rings import DEFAULT_RING
from webhook.common.objects.raw import mapping, string

NULL_SUFFIX = "=null"
"""Appended to a name in `created` if the field was null instead of absent."""

USERS_ARGS = "usersArgs"
"""The key in `added` for the user's args that precede an equal injected one, as in `core/redis run core/redis`."""

COMMAND_LINE = "commandLine"
"""The key in `sums` for the result of `command_line_sums`. It is omitted if the injected args are the only words."""

_STRING_FIELDS = ("version", "container", "digest")


@dataclass(frozen=True, slots=True)
class InjectionRecord:
    """A description of what was injected into a pod."""

    version: str
    """The version of the webhook."""

    container: str
    """The name of the target container."""

    digest: str
    """The result of `SupervisorSpec.digest`."""

    added: Mapping[str, list[str]] = field(default_factory=dict)
    """The new entries of each collection: the text of an argument, the path of a mount, or else the name."""

    created: list[str] = field(default_factory=list)
    """The fields that the pod did not have, such as "env"."""

    sums: Mapping[str, list[int]] = field(default_factory=dict)
    """The checksums of the entries in `added`. A probe has one for its action and one for its timing."""

    ports: Mapping[str, int] = field(default_factory=dict)
    """The ports that were set explicitly. Invalid ones are dropped when the record is read."""

    commit: str = ""
    """The commit of the webhook, or "" if it is unknown."""

    ignores_gateway_default: bool = False
    """Whether version 0.11.0 has ignored a default that closes the gateway. Later versions refuse such a pod."""

    scripts: Mapping[str, Any] = field(default_factory=dict)
    """What the injected scripts do. `known_scripts.py` validates an entry when it needs one."""

    implicit_ring: bool | None = None
    """Whether the webhook has chosen the pod's ring. None means that it has, if the ring is `default`."""

    def has_implicit_ring(self, ring_label: str) -> bool:
        return ring_label == DEFAULT_RING if self.implicit_ring is None else self.implicit_ring

    def text(self) -> str:
        """Return the value of the annotation. Equal records have equal text."""
        fields: dict[str, Any] = {
            "version": self.version,
            "container": self.container,
            "digest": self.digest,
            "added": self.added,
            "created": self.created,
            "sums": self.sums,
        }
        if self.ports:
            fields["ports"] = self.ports
        if self.commit:
            fields["commit"] = self.commit
        if self.scripts:
            fields["scripts"] = self.scripts
        if self.implicit_ring is not None:
            fields["implicitRing"] = self.implicit_ring
        return orjson.dumps(fields).decode()

    def members(self, collection: str) -> dict[str, int | None]:
        """Return the checksum of each entry that was added to a collection, or None if a forged record lacks it."""
        names = self.added.get(collection, [])
        return dict(zip_longest(names, self.sums.get(collection, [])[: len(names)]))

    def matches(self, other: InjectionRecord) -> bool:
        """Return whether two records agree on what can change although no injected part does."""
        own, others = ((record.container, record.ports, record.sums.get(COMMAND_LINE)) for record in (self, other))
        return own == others

    def has_created(self, name: str) -> bool:
        """Return whether a field was absent or null before."""
        return name in self.created or name + NULL_SUFFIX in self.created


def checksums(parts: Iterable[Any]) -> list[int]:
    """Return a checksum for each part. The order of keys does not matter."""
    return [crc32(orjson.dumps(part, None, orjson.OPT_SORT_KEYS)) for part in parts]  # Keywords are slower.


def command_line_sums(command: list[str], args: list[str]) -> list[int]:
    """Return the lengths of a container's command and args, and the checksum of their words."""
    return [len(command), len(args), crc32(orjson.dumps(command + args))]


def read(annotations: Mapping[str, Any]) -> InjectionRecord | None:
    """Return the record of an earlier injection, or None if there is no valid one."""
    text = annotations.get(INJECTED)
    if not isinstance(text, str):
        return None
    try:
        fields = orjson.loads(text)
    except orjson.JSONDecodeError:
        return None
    if not isinstance(fields, dict) or not all(isinstance(fields.get(name), str) for name in _STRING_FIELDS):
        return None
    added: Any = fields.get("added")
    created: Any = fields.get("created")
    sums = fields.get("sums")
    if not isinstance(added, dict) or not all(_is_list_of(str, names) for names in (created, *added.values())):
        return None
    if not isinstance(sums, dict) or not all(_is_list_of(int, values) for values in sums.values()):
        return None
    ports = {name: port for name, port in mapping(fields, "ports").items() if is_port(port)}
    return InjectionRecord(
        version=fields["version"],
        container=fields["container"],
        digest=fields["digest"],
        added=added,
        created=created,
        sums=sums,
        ports=ports,
        commit=string(fields, "commit"),
        ignores_gateway_default=fields.get("ignoresGatewayDefault") is True,
        scripts=mapping(fields, "scripts"),
        implicit_ring=implicit if isinstance(implicit := fields.get("implicitRing"), bool) else None,
    )


def is_port(value: Any) -> TypeGuard[int]:
    """Return whether a value from a pod is the number of a port."""
    return type(value) is int and 0 < value < 1 << 16  # True is an int, too


def _is_list_of(kind: type[Any], value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(item, kind) for item in value)
