"""Remove the Service and the Secrets of rings without pods, for `habitat-webhook ring prune`.

The controller removes only the implicit rings of service groups, and only after hours.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError, none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.names.rings import DEFAULT_RING, Ring, is_shared, rings_shared_with
from webhook.common.objects import implicit_rings
from webhook.common.objects.raw import annotations_of, mapping
from webhook.common.objects.secrets import secret_names
from webhook.common.text import join_names
from webhook.diagnosis.queries import collection_path, list_objects
from webhook.diagnosis.status.report import Scope
from webhook.inject.membership import JOINS_LABEL, RING_LABEL
from webhook.rings.core import service
from webhook.rings.leaders import record

_UNFINISHED = "status.phase!=Succeeded,status.phase!=Failed"

_Claim = tuple[str, str]
"""The namespace and the name of a PersistentVolumeClaim."""


@dataclass(frozen=True, slots=True)
class RingObject:
    """A Service or a Secret that the controller has created."""

    kind: str
    namespace: str
    name: str
    uid: str

    @property
    def path(self) -> str:
        return path_to("/api/v1/namespaces", self.namespace, f"{self.kind.lower()}s", self.name)

    def __str__(self) -> str:
        return f"{self.kind} {self.namespace}/{self.name}"


@dataclass(slots=True)
class PruneResult:
    """What was deleted of one ring, and why the rest stays."""

    deleted: list[RingObject] = field(default_factory=list)
    obstacle: str = ""
    failed: bool = False
    """Whether the obstacle is a request that has failed, rather than a use of the ring."""


def find_ring_objects(client: Client, namespace: str) -> dict[Ring, list[RingObject]]:
    """Return the objects of each ring in the order of their deletion. Raise ApiError.

    The Secrets come first. A ring that starts again with its Secret but without its Service has a key that the
    controller does not know.
    """
    found: dict[Ring, list[RingObject]] = defaultdict(list)
    for kind in ("Secret", "Service"):
        path = collection_path("/api/v1", f"{kind.lower()}s", namespace)
        for raw in list_objects(client, path, "=".join(service.MANAGED_BY), metadata_only=True):
            metadata = raw["metadata"]
            if ring := service.ring_of(raw) if kind == "Service" else _ring_of_secret(metadata):
                found[ring].append(RingObject(kind, metadata["namespace"], metadata["name"], metadata["uid"]))
    return dict(sorted(found.items()))


def prune_ring(
    client: Client, ring: Ring, objects: list[RingObject], scope: Scope, *, is_named: bool, dry_run: bool
) -> PruneResult:
    """Delete the objects of a ring unless it is in use. That is checked again before each deletion."""
    result = PruneResult()
    try:
        for item in objects:
            result.obstacle = next(_obstacles(client, ring, objects, scope, is_named=is_named), "")
            if result.obstacle:
                break
            if not dry_run:
                none_on_status(partial(client.delete, item.path, uid=item.uid), 404)
            result.deleted.append(item)
    except ApiError as error:
        result.obstacle, result.failed = str(error), True
    return result


def _ring_of_secret(metadata: dict[str, Any]) -> Ring | None:
    """Return the ring whose key or token a Secret has, or None for any other Secret, such as the master key."""
    namespace = metadata["namespace"]
    with suppress(ValueError):
        ring = Ring.from_label(mapping(metadata, "labels").get(RING_LABEL, ""), namespace)
        if metadata["name"] in (ring.key_secret_in(namespace), ring.token_secret_in(namespace)):
            return ring
    return None


def _obstacles(client: Client, ring: Ring, objects: list[RingObject], scope: Scope, *, is_named: bool) -> Iterator[str]:
    """Yield the reasons to keep a ring. Raise ApiError, because anything that cannot be read may be a reason."""
    if _has_pods(client, ring.namespace, ring.name):
        yield "it has pods"
    if (scope.shared_rings is None or is_shared(scope.shared_rings, ring)) and _has_pods(client, "", str(ring)):
        yield "it has pods in other namespaces"
    yield from _users_of_secrets(client, objects)
    path = path_to("/api/v1/namespaces", ring.namespace, "services", ring.service)
    current = none_on_status(lambda: client.get(path), 404) or {}
    if ring.name == DEFAULT_RING and current and implicit_rings.is_implicit(ring, current) and not is_named:
        yield f"workloads that name no ring return to it; to give each its own, pass the name {ring}"
    text = annotations_of(current).get(service.LEADER_RECORDS, "")
    if not record.is_readable(text):
        yield "this version cannot read its record of who has the data"
    times = _recorded_claims(record.from_text(text).values())
    recorded = {claim: time for claim, time in times.items() if _claim_exists(client, *claim)}
    taken_over = set(_claims_with_later_record(client, ring, recorded, scope)) if recorded else set()
    if claims := ["/".join(claim) for claim in sorted(recorded.keys() - taken_over)]:
        yield (
            "until its leader groups have started in another ring, they need its record of the data on "
            f"{join_names(claims)}"
        )


def _recorded_claims(groups: Iterable[record.Record]) -> dict[_Claim, float]:
    """Return the claims that records name, each with the time when its group got its last leader, or else a copy."""
    times: dict[_Claim, float] = {}
    for group in groups:
        copies = [copy for copy in (group.leader, *group.in_sync, *group.behind) if copy]
        time = group.led_since or max((copy.since for copy in copies), default=0.0)
        for claim in {(copy.namespace, copy.claim) for copy in copies if copy.claim}:
            times[claim] = max(time, times.get(claim, 0.0))
    return times


def _claims_with_later_record(
    client: Client, ring: Ring, recorded: Mapping[_Claim, float], scope: Scope
) -> Iterator[_Claim]:
    """Yield the claims whose group has had a Ready leader in another ring since. An inherited record is no later."""
    path = collection_path("/api/v1", "services", scope.namespace)
    for raw in list_objects(client, path, "=".join(service.MANAGED_BY), metadata_only=True):
        other = service.ring_of(raw)
        if other is None or other == ring:
            continue
        groups = record.from_text(annotations_of(raw).get(service.LEADER_RECORDS, "")).values()
        started = (group for group in groups if group.leader and group.in_sync and not group.moved_from)
        for claim, time in _recorded_claims(started).items():
            namespace, _ = claim
            may_join = other.namespace == namespace or str(other) in rings_shared_with(
                scope.shared_rings or (), namespace
            )
            if may_join and claim in recorded and time > recorded[claim]:
                yield claim


def _has_pods(client: Client, namespace: str, label: str) -> bool:
    """Return whether a pod that has not finished names this ring, with any discovery. A terminating pod counts."""
    path, selectors = collection_path("/api/v1", "pods", namespace), (RING_LABEL, JOINS_LABEL)
    pages = (client.list(path, labels=f"{name}={label}", fields=_UNFINISHED, metadata_only=True) for name in selectors)
    return any(page for listed in pages for page, _ in listed)


def _users_of_secrets(client: Client, objects: list[RingObject]) -> Iterator[str]:
    """Yield each use by a pod outside of the ring, as with `peer`. The controller creates no Secret for such a pod."""
    secrets = {(item.namespace, item.name) for item in objects if item.kind == "Secret"}
    for namespace in sorted({namespace for namespace, _ in secrets}):
        for pod in list_objects(client, collection_path("/api/v1", "pods", namespace), fields=_UNFINISHED):
            used = sorted(name for name in secret_names(pod) if (namespace, name) in secrets)
            yield from (f"pod {namespace}/{pod['metadata']['name']} uses its Secret {name}" for name in used)


def _claim_exists(client: Client, namespace: str, name: str) -> bool:
    path = path_to("/api/v1/namespaces", namespace, "persistentvolumeclaims", name)
    return none_on_status(lambda: client.get(path, metadata_only=True), 404) is not None
