"""Describe what an injected script does, for the record of its pod."""

from typing import Any, NamedTuple
from zlib import crc32

from webhook.inject.record import is_port


class ScriptFacts(NamedTuple):
    """What the startup probe, the `preStop` hook, or the launch script does. The defaults describe any other text."""

    checks_process: bool = False
    """Whether it is the startup script, which waits for the service's process, and then for `ports`."""
    ports: tuple[int, ...] = ()
    requires_ports: bool = False
    """Whether it never passes without these ports."""

    sleep_seconds: int = 0
    handover_seconds: int = 0
    """The time for which a leader may wait for its handover after the sleep, or 0 if the script does not wait."""
    stop_seconds: int = 0
    """The time that the service gets to stop, or 0 if the script does not stop it."""

    renews_member_id: bool = False
    """Whether a restarted container is a new member of its ring."""
    rejoins: bool = False
    """Whether that member knows the others even without a controller."""
    orders_member_ids: bool = False
    """Whether a pod's first container, too, gets a lower member id than those that started before it."""
    fills_config: bool = False
    waits_for_ring: bool = False

    def to_json(self) -> dict[str, Any]:
        """Return the entry for the record, which omits the defaults."""
        return {key: value for key, value in zip(_KEYS, self, strict=True) if value}

    @classmethod
    def from_json(cls, entry: Any) -> ScriptFacts | None:
        """Return the facts in an entry of a record, or None if it is invalid."""
        if not isinstance(entry, dict):
            return None
        values: list[Any] = [entry.get(key, default) for key, default in zip(_KEYS, NO_SCRIPT, strict=True)]
        values = [tuple(value) if isinstance(value, list) else value for value in values]
        facts = cls(*values)
        has_types = all(type(value) is type(default) for value, default in zip(facts, NO_SCRIPT, strict=True))
        return facts if has_types and all(map(is_port, facts.ports)) else None


NO_SCRIPT = ScriptFacts()

_KEYS = tuple(name[0] + name.title().replace("_", "")[1:] for name in ScriptFacts._fields)
"""The names in camel case. Pods store them, so a field must not be renamed."""


def key_of(script: str) -> str:
    """Return the key of a script's entry in the record. It is a checksum, so no entry describes an edited script."""
    return str(crc32(script.encode(errors="replace")))
