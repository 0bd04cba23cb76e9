"""Say which rings are implicit: their pods name no ring, and are in them by the webhook's choice.

Up to 0.12.0, that was the ring `default`, and no other. So a ring's Service gets a label, and a pod's record a field,
only where the opposite is true. The webhook watches the Services of the rings `default`. The controller also lists the
implicit rings of their namespaces, in a third key of the ConfigMap of `keyless.py`. That list covers a ring whose
Service is deleted or refused, and a group that had its own ring before `default` appeared, as after a rollback.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from webhook.common.names.keys import PREFIX
from webhook.common.names.rings import DEFAULT_RING, Ring
from webhook.common.objects.raw import mapping, string

LABEL = PREFIX + "implicit"

MAX_RINGS = 1_000
"""Together with the two other lists, this many fit into a ConfigMap."""

_KEY = "implicit"


def is_implicit(ring: Ring, service: Mapping[str, Any]) -> bool:
    """Return whether a ring is implicit, by the metadata of its Service."""
    label = mapping(mapping(service, "metadata"), "labels").get(LABEL)
    return ring.name == DEFAULT_RING if label is None else bool(label == "true")


def labels(ring: Ring, *, implicit: bool) -> dict[str, str]:
    """Return the label for a new Service, if it needs one."""
    return {} if implicit == (ring.name == DEFAULT_RING) else {LABEL: str(implicit).lower()}


def names_in(services: Iterable[Mapping[str, Any]]) -> frozenset[str]:
    """Return the names of the implicit rings among the Services of one namespace."""
    named = ((Ring.of_service("", string(mapping(each, "metadata"), "name")), each) for each in services)
    return frozenset(ring.name for ring, each in named if ring and is_implicit(ring, each))


def data(rings: Iterable[Ring]) -> dict[str, str]:
    """Return the data of the ConfigMap. If not all rings fit, omit those that the webhook sees by itself."""
    ordered = sorted(rings, key=lambda ring: (ring.name == DEFAULT_RING, ring))
    return {_KEY: "".join(f"{ring}\n" for ring in ordered[:MAX_RINGS])}


def read(config_map: Mapping[str, Any]) -> Mapping[str, frozenset[str]] | None:
    """Return the names of the listed rings, by namespace, or None if no controller has written the list."""
    if _KEY not in mapping(config_map, "data"):
        return None
    names = defaultdict(set)
    for entry in string(mapping(config_map, "data"), _KEY).split():
        name, _, namespace = entry.partition(".")
        names[namespace].add(name)
    return {namespace: frozenset(found) for namespace, found in names.items()}
