"""Convert the state of a ring to and from JSON.

The controller stores the JSON on the ring's Service, where `status` and `doctor` read it, because a laptop cannot reach
pods. It depends only on the state of the ring, so a controller that has restarted writes the same text.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from itertools import chain
from typing import Any

import orjson

from webhook.common.objects.raw import mapping, sequence
from webhook.rings.core.service import STATE_LENGTH
from webhook.rings.newcomers.applied import AppliedSummary
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import (
    MAX_NAMES,
    AgeCause,
    KeyProblem,
    NameSample,
    RingHealth,
    UnknownKey,
    read_name,
)

_JSON_KEYS = {
    "lost": "lost",
    "never_joined": "unmet",
    "merged": "merged",
    "external": "outside",
    "lost_nodes": "lostNodes",
    "hanging_nodes": "hangingNodes",
    "stopped": "stopped",
    "refused_token": "refusedToken",
}
"""The stored format has these keys for the fields of `RingHealth`."""
_MAX_APPLIED_GROUPS = 20
_OBJECT_NAME = re.compile(r"[a-z0-9][a-z0-9.-]{0,252}")
_USER_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9.:@_-]{0,399}")


def to_text(health: RingHealth) -> str:
    """Return JSON of at most STATE_LENGTH characters, with fewer names where they are long."""
    # A note must not displace the names of pods that have a problem.
    shorter = (replace(health, applied=health.applied[:count]) for count in range(_MAX_APPLIED_GROUPS, -1, -1))
    texts = chain(
        (_to_json(candidate, MAX_NAMES) for candidate in (shorter if health.applied else [health])),
        (_to_json(replace(health, applied=()), max_names) for max_names in range(MAX_NAMES - 1, -1, -1)),
    )
    return next(text for text in texts if len(text) <= STATE_LENGTH)


def names_to_json(names: NameSample, max_names: int = MAX_NAMES) -> dict[str, Any]:
    """Return the count and at most `max_names` names, for JSON."""
    first = [name for name in names.first[:max_names] if read_name(name)]
    return {"count": names.count, "first": first} | ({"created": names.created} if first and names.created else {})


def _to_json(health: RingHealth, max_names: int) -> str:
    open_first = sorted(health.leaders.items(), key=lambda pair: (bool(pair[1]), pair))
    fields = {
        "members": health.members,
        "former": health.former_members,
        "formerGroups": health.former_groups,
        "formerBy": [[cause.group, cause.count, cause.in_group_bind] for cause in health.age_causes[:max_names]],
        "withoutPeers": health.without_peers,
        "applied": [list(summary) for summary in health.applied],
        "withoutValues": {
            summary.group: names_to_json(names, max_names)
            for summary in health.applied
            if (names := health.without_values.get(summary.group))
        },
        "leaders": dict(open_first[: 2 * max_names]),
        **{
            key: names_to_json(names, max_names) for name, key in _JSON_KEYS.items() if (names := getattr(health, name))
        },
        "silent": {error.value: names_to_json(names, max_names) for error, names in health.unreachable.items()},
        "keys": [_key_to_json(key, max_names) for key in health.keys[:max_names]],
    }
    return orjson.dumps({name: value for name, value in fields.items() if value}).decode()


def _key_to_json(key: UnknownKey, max_names: int) -> dict[str, Any]:
    fields = {"namespace": key.namespace, "secret": key.secret, "problem": key.problem, "user": key.user}
    return fields | {"pods": names_to_json(key.pods, max_names)}


def _read_key(stored: object) -> UnknownKey | None:
    """Return a stored Secret, or None unless its names are safe to print in a command."""
    if not isinstance(stored, dict) or stored.get("problem") not in list(KeyProblem):
        return None
    namespace, secret, user = (read_name(stored.get(name)) for name in ("namespace", "secret", "user"))
    if not (_OBJECT_NAME.fullmatch(namespace) and _OBJECT_NAME.fullmatch(secret)):
        return None
    user = user if _USER_NAME.fullmatch(user) else ""
    return UnknownKey(namespace, secret, KeyProblem(stored["problem"]), read_names(stored, "pods"), user)


def _read_age_cause(stored: object) -> AgeCause | None:
    match stored:
        case [str(group), count, bool(in_group_bind)] if read_name(group):
            return AgeCause(group, read_count(count), in_group_bind)
    return None


def _read_applied(stored: object) -> AppliedSummary | None:
    match stored:
        case [str(group), bool(has_values), files] if read_name(group) and (has_values or read_count(files)):
            return AppliedSummary(group, has_values, read_count(files))
    return None


def from_text(text: str) -> RingHealth | None:
    """Parse the JSON, or return None if the controller cannot have written it. Anyone may change a Service."""
    try:
        fields = orjson.loads(text) if len(text) <= STATE_LENGTH else None
    except ValueError:
        return None
    if not isinstance(fields, dict):
        return None
    leaders = {group: read_name(leader) for group, leader in mapping(fields, "leaders").items() if read_name(group)}
    stored_errors = mapping(fields, "silent")
    unreachable = {error: read_names(stored_errors, error) for error in ProbeError if error in stored_errors}
    names = {name: read_names(fields, key) for name, key in _JSON_KEYS.items()}
    keys = tuple(filter(None, map(_read_key, sequence(fields, "keys")[:MAX_NAMES])))
    by_group = mapping(fields, "withoutValues")
    return RingHealth(
        members=read_count(fields.get("members")),
        former_members=read_count(fields.get("former")),
        former_groups=read_count(fields.get("formerGroups")),
        age_causes=tuple(filter(None, map(_read_age_cause, sequence(fields, "formerBy")[:MAX_NAMES]))),
        without_peers=read_count(fields.get("withoutPeers")),
        applied=tuple(filter(None, map(_read_applied, sequence(fields, "applied")))),
        without_values={group: read_names(by_group, group) for group in by_group},
        leaders=leaders,
        unreachable=unreachable,
        keys=keys,
        **names,
    )


def read_names(parent: Mapping[str, Any], name: str) -> NameSample:
    stored = mapping(parent, name)
    first = tuple(safe_name for value in sequence(stored, "first")[:MAX_NAMES] if (safe_name := read_name(value)))
    count, created = max(read_count(stored.get("count")), len(first)), stored.get("created")
    return NameSample(count, first, created if isinstance(created, int) else 0)


def read_count(value: Any) -> int:
    return value if isinstance(value, int) and 0 <= value < 1_000_000 else 0
