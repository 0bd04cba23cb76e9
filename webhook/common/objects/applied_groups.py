"""List the service groups that have values from `hab config apply` or `hab file upload`, so that their new pods wait.

The list is a second key of the ConfigMap of `keyless.py`. Its entries are hashes, which have a fixed length.
"""

import hashlib
from collections.abc import Iterable, Mapping
from typing import Any

from webhook.common.objects.raw import mapping, string

MAX_GROUPS = 20_000
"""Together with the rings without a key, this many fit into a ConfigMap."""

_KEY = "applied"


def entry(ring: str, group: str) -> str:
    """Return the entry for a group such as "web.default", in a ring that is given as "name.namespace"."""
    return hashlib.sha256(f"{group} {ring}".encode()).hexdigest()[:16]


def data(entries: Iterable[str]) -> dict[str, str]:
    return {_KEY: "".join(f"{each}\n" for each in sorted(entries)[:MAX_GROUPS])}


def read(config_map: Mapping[str, Any]) -> frozenset[str]:
    return frozenset(string(mapping(config_map, "data"), _KEY).split())
