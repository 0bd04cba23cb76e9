"""The names of a ring, its Service and its Secrets, within its namespace and in others.

A ring is identified by its namespace and its name. Pods in its namespace call it `shared`, pods in others
`shared.infra`; both are valid in the annotation and the label habitat.sh/ring. The webhook writes these labels, and the
controller reads them.
"""

import hashlib
import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Self

from webhook.common.names.kinds import pattern_kind
from webhook.common.text import quote_value

RING = pattern_kind(
    r"[a-z0-9](?:[-a-z0-9]{0,48}[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]*[a-z0-9])?)?",
    "the name of a ring",
    "allowed: at most 50 lowercase letters, digits and -, beginning and ending with a letter or digit; or"
    " name.namespace for a shared ring in another namespace, at most 63 characters in total",
    max_length=63,
)
DEFAULT_RING = "default"
"""The ring that all workloads of a namespace shared up to 0.12.0, and that such a namespace keeps."""

_MAX_NAME_LENGTH = 50
_HASH_LENGTH = 16
_PLAIN_NAME = re.compile(r"[a-z0-9]+(?:-[a-z0-9]+)*")
_NAMESPACE = re.compile(r"[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?")
_SERVICE = "habitat-ring-{}"
_KEY_SECRET = "habitat-ring-{}-key"  # noqa: S105 -- the name of a Secret
_TOKEN_SECRET = "habitat-ring-{}-gateway-token"  # noqa: S105 -- the name of a Secret


@dataclass(frozen=True, slots=True, order=True)
class Ring:
    """A gossip ring. Its namespace has the ring's Service and key. Its name is a DNS label of at most 50 characters."""

    namespace: str
    name: str

    @classmethod
    def from_label(cls, label: str, pod_namespace: str) -> Self:
        """Return the ring that a pod's label refers to. Raises ValueError if the label is invalid."""
        name, _, namespace = RING.parse(label).partition(".")
        return cls(namespace or pod_namespace, name)

    @classmethod
    def of_service(cls, namespace: str, service: str) -> Self | None:
        """Return the ring whose Service has this name, or None."""
        name = service.removeprefix(_SERVICE.format(""))
        return cls(namespace, name) if name not in ("", service) else None

    @classmethod
    def placeholder(cls, namespace: str) -> Self:
        """Return the key under which the controller files the pods of a namespace that are in no ring."""
        return cls(namespace, "")

    @property
    def is_placeholder(self) -> bool:
        return not self.name

    def __str__(self) -> str:
        """Return `name.namespace`, as in the setting --shared-rings."""
        return f"{self.name}.{self.namespace}"

    def label_in(self, namespace: str) -> str:
        """Return the label for pods in a namespace: "shared" in the ring's own namespace, "shared.infra" in others."""
        return self.name if namespace == self.namespace else str(self)

    @property
    def service(self) -> str:
        """The name of the ring's headless Service, which exists only in the ring's namespace."""
        return _SERVICE.format(self.name)

    def service_dns(self, cluster_domain: str) -> str:
        """Return the Service's fully qualified name, because `hab` and `hab-sup` resolve short names differently."""
        return f"{self.service}.{self.namespace}.svc.{cluster_domain}"

    def key_secret_in(self, namespace: str) -> str:
        """Return the name of the Secret with the managed key for pods in a namespace. Each namespace needs its own."""
        return _KEY_SECRET.format(self.label_in(namespace))

    def token_secret_in(self, namespace: str) -> str:
        """Return the name of the Secret with the managed gateway token for pods in a namespace."""
        return _TOKEN_SECRET.format(self.label_in(namespace))


def own_ring_name(service: str, group: str, org: str | None) -> str:
    """Return the name of a service group's own ring: "redis" for redis.default, and "redis--cache" for redis.cache.

    Different groups get different names, because only a name with a hash has three dashes in a row. This is a stored
    format: a running group would be split if its next pod got another name.
    """
    parts = [service, group, org] if org else [service] if group == "default" else [service, group]
    name = "--".join(parts)
    if len(name) <= _MAX_NAME_LENGTH and name != DEFAULT_RING and all(map(_PLAIN_NAME.fullmatch, parts)):
        return name
    digest = hashlib.sha256(".".join(parts).encode(errors="replace")).hexdigest()[:_HASH_LENGTH]
    readable = re.sub("[^a-z0-9-]", "-", name.lower()).lstrip("-") or "group"
    return f"{readable[: _MAX_NAME_LENGTH - _HASH_LENGTH - 3]}---{digest}"


def own_ring_of(service_group: str) -> str:
    """Return the same for a group as a bind names it: SERVICE.GROUP[@ORG]."""
    name, _, org = service_group.partition("@")
    service, _, group = name.partition(".")
    return own_ring_name(service, group, org)


def shared_rings(text: str) -> frozenset[str]:
    """Parse the setting --shared-rings, such as "logs.platform,shared.infra:shop,shared.infra:payments".

    Every namespace can join a ring that is listed by itself. A ring that is listed with namespaces admits only these.
    Raises ValueError, whose text says which entry is wrong and what is allowed.
    """
    entries = text.replace(",", " ").split()
    for entry in entries:
        ring, colon, namespace = entry.partition(":")
        if RING.describe_problem(ring) or "." not in ring:
            raise ValueError(
                f"{quote_value(ring)} is not the name of a ring with its namespace; allowed: name.namespace, such as"
                " shared.infra, at most 63 characters long; separate several with commas"
            )
        if colon and not _NAMESPACE.fullmatch(namespace):
            raise ValueError(
                f"{quote_value(namespace)} is not the name of a namespace; write one entry for each namespace that may"
                f" join, such as {ring}:shop"
            )
    return combine_shared(entries)


def combine_shared(entries: Iterable[str]) -> frozenset[str]:
    """Return entries of --shared-rings in which each ring is either open, or lists its own namespace and its guests."""
    combined = frozenset(entries)
    limited = {entry.partition(":")[0] for entry in combined if ":" in entry}
    return combined - limited | {f"{ring}:{ring.partition('.')[2]}" for ring in limited}


def may_join(shared: Collection[str], ring: Ring, namespace: str) -> bool:
    """Return whether pods of a namespace may be in a ring."""
    return ring.namespace == namespace or str(ring) in shared or f"{ring}:{namespace}" in shared


def is_shared(shared: Collection[str], ring: Ring) -> bool:
    """Return whether a ring is shared, with every namespace or with some."""
    return str(ring) in shared or f"{ring}:{ring.namespace}" in shared


def open_rings(shared: Collection[str]) -> list[Ring]:
    """Return the rings that every namespace can join."""
    return sorted(Ring.from_label(entry, "") for entry in shared if ":" not in entry)


def rings_shared_with(shared: Collection[str], namespace: str) -> list[str]:
    """Return the names of the shared rings that pods of a namespace may join."""
    return sorted(ring for ring, _, guest in (entry.partition(":") for entry in shared) if guest in ("", namespace))
