"""The ConfigMap in which the controller lists the rings that run without a key.

`serve` and the command line read it: new pods of these rings get no key either, because they could not join.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from webhook.common.objects.raw import mapping

MAX_RINGS = 5_000
"""The maximum number of listed rings. More could exceed the ConfigMap's limit of 1 MiB, and fail the whole write."""

_KEY = "rings"


def data(rings: Iterable[str]) -> dict[str, str]:
    """Return the data of the ConfigMap for rings that are given as "name.namespace"."""
    return {_KEY: "".join(f"{ring}\n" for ring in sorted(rings)[:MAX_RINGS])}


def read(config_map: Mapping[str, Any]) -> frozenset[str] | None:
    """Return the rings in the ConfigMap, or None if no controller has written them yet."""
    text = mapping(config_map, "data").get(_KEY)
    return None if text is None else frozenset(str(text).split())
