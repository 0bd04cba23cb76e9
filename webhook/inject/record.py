"""The annotation habitat.sh/injected, which records what the webhook added to a pod.

It has no influence on which pods are injected, because copies of live pods have it, too. `uninject` needs it, and so
does a second injection (`reinject.py`).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from itertools import zip_longest
from typing import Any, TypeGuard
from zlib import crc32

import orjson

from webhook.annotations.options import INJECTED
from webhook.objects.raw import mapping

NULL = "=null"
USERS_ARGS = "usersArgs"
"""The key in `added` for the user's args that precede an equal injected one, as in `core/redis run core/redis`."""
_TEXTS = ("version", "container", "digest")


@dataclass(frozen=True, slots=True)
class Record:
    """What was injected into a pod.

    version, commit: those of the webhook, "" for an unknown commit.
    container: the name of the target container.
    digest: see `SupervisorSpec.digest`.
    added: the names of the new entries in each collection: the text of an argument, the path of a mount, or else the
    name.
    created: fields that were absent before, such as "env". `NULL` is appended if the field was null.
    sums: the checksums of the entries in `added`, as they were written. A probe has one for its action and one for its
    timing.
    ports: see `ports.chosen`. Invalid ones are dropped when the record is read.
    """

    version: str
    container: str
    digest: str
    added: Mapping[str, list[str]] = field(default_factory=dict)
    created: list[str] = field(default_factory=list)
    sums: Mapping[str, list[int]] = field(default_factory=dict)
    ports: Mapping[str, int] = field(default_factory=dict)
    commit: str = ""

    def text(self) -> str:
        """Return the value of the annotation. Equal records have equal text."""
        fields = {name: getattr(self, name) for name in _TEXTS}
        fields |= {"added": self.added, "created": self.created, "sums": self.sums}
        fields |= {name: value for name in ("ports", "commit") if (value := getattr(self, name))}
        return orjson.dumps(fields).decode()

    def members(self, collection: str) -> dict[str, int | None]:
        """Return the checksum of each entry that was added to a collection, or None for records without checksums."""
        names = self.added.get(collection, [])
        return dict(zip_longest(names, self.sums.get(collection, [])[: len(names)]))

    def has_created(self, name: str) -> bool:
        """Return whether a field was absent or null before."""
        return name in self.created or name + NULL in self.created


def checksums(parts: Iterable[Any]) -> list[int]:
    """Return a checksum for each part. The order of keys does not matter."""
    return [crc32(orjson.dumps(part, option=orjson.OPT_SORT_KEYS)) for part in parts]


def read(annotations: Mapping[str, Any]) -> Record | None:
    """Return the record of an earlier injection, or None if there is no valid one."""
    text = annotations.get(INJECTED)
    if not isinstance(text, str):
        return None
    try:
        fields = orjson.loads(text)
    except orjson.JSONDecodeError:
        return None
    if not isinstance(fields, dict) or not all(isinstance(fields.get(name), str) for name in _TEXTS):
        return None
    added: Any = fields.get("added")
    created: Any = fields.get("created")
    sums = fields.get("sums", {})
    if not isinstance(added, dict) or not all(_list_of(str, names) for names in (created, *added.values())):
        return None
    if not isinstance(sums, dict) or not all(_list_of(int, values) for values in sums.values()):
        return None
    ports = {name: port for name, port in mapping(fields, "ports").items() if is_port(port)}
    commit = fields.get("commit")
    written = added, created, sums, ports, commit if isinstance(commit, str) else ""
    return Record(fields["version"], fields["container"], fields["digest"], *written)


def is_port(value: Any) -> TypeGuard[int]:
    """Return whether a value from a pod is the number of a port."""
    return type(value) is int and 0 < value < 1 << 16  # True is an int, too


def _list_of(kind: type[Any], value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(item, kind) for item in value)
