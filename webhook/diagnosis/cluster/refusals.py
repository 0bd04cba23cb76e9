"""Read what the API server refuses: the Events that quote it, and the workloads that these Events name."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain

from webhook.common.findings.model import Finding
from webhook.common.findings.writes import FOLLOW_CONTROLLER, RING_CONTROLLER, Write
from webhook.common.objects.raw import controller_of
from webhook.diagnosis.cluster.reads import Object, Reads
from webhook.diagnosis.explain.resources import BY_KIND, DEPLOYMENT, EVENT, Resource
from webhook.diagnosis.queries import list_objects, server_time
from webhook.diagnosis.status.events import ObjectEvent
from webhook.diagnosis.status.failed_creates import FailedCreate, lacks_pods
from webhook.diagnosis.status.refusals import RefusedWrite, current_refusals, follower_finding

_POD_CREATORS = ("ReplicaSet", "StatefulSet", "DaemonSet", "Job", "ReplicationController")

RESOURCES = (EVENT, DEPLOYMENT, *(resource for resource in BY_KIND.values() if resource.kind in _POD_CREATORS))
"""The resources in which refusals show."""


@dataclass(frozen=True, slots=True)
class ClusterRefusals:
    """The refusals in one namespace, or in all of them."""

    writes: Mapping[str, Sequence[RefusedWrite]]
    """The refused writes of the ring controller, by the uid of the object that has the Event."""
    followers: Sequence[Finding]
    """The findings about workloads that cannot follow their channel."""
    creates: Sequence[FailedCreate]


def read_refusals(reads: Reads, namespace: str) -> ClusterRefusals:
    """Read the refusals in a namespace, or in all if it is empty."""

    def events(fields: str) -> list[ObjectEvent]:
        listed = list_objects(reads.client, EVENT.collection(namespace), fields=fields)
        return reads.get(EVENT.plural, fields, lambda: list(map(ObjectEvent.read, listed))) or []

    controllers = [events(f"reportingComponent={name}") for name in (RING_CONTROLLER, FOLLOW_CONTROLLER)]
    writes, followers = defaultdict(list), []
    for refusal in current_refusals(chain(*controllers), server_time(reads.client).timestamp()):
        if refusal.write is Write.FOLLOW:
            followers.append(follower_finding(refusal))
        else:
            writes[refusal.event.uid].append(refusal)
    return ClusterRefusals(writes, followers, _failed_creates(reads, events("reason=FailedCreate")))


def _failed_creates(reads: Reads, events: Iterable[ObjectEvent]) -> list[FailedCreate]:
    """Return the objects that have an Event FailedCreate and still lack pods."""
    by_kind: dict[Resource, dict[str, list[ObjectEvent]]] = defaultdict(lambda: defaultdict(list))
    for event in sorted(events, key=lambda event: event.last):
        resource = BY_KIND.get((event.api_version.rpartition("/")[0], event.kind))
        if resource and event.reason == "FailedCreate" and event.kind in _POD_CREATORS:
            by_kind[resource][event.uid].append(event)
    lacking = [failure for resource, by_uid in by_kind.items() for failure in _lacking(reads, resource, by_uid)]
    owners = [(failure.event.namespace, controller_of(failure.creator)) for failure in lacking]
    names = [(namespace, owner["name"]) for namespace, owner in owners if owner.get("kind") == DEPLOYMENT.kind]
    deployments = {raw["metadata"]["uid"]: raw for raw in reads.find(DEPLOYMENT, names, dict).values() if raw}
    return [
        FailedCreate(failure.events, failure.creator, deployments.get(owner.get("uid")))
        for failure, (_, owner) in zip(lacking, owners, strict=True)
    ]


def _lacking(reads: Reads, resource: Resource, by_uid: Mapping[str, Sequence[ObjectEvent]]) -> Iterator[FailedCreate]:
    names = {uid: (events[-1].namespace, events[-1].name) for uid, events in by_uid.items()}
    creators: Mapping[tuple[str, str], Object | None] = reads.find(resource, names.values(), dict)
    for uid, name in names.items():
        creator = creators.get(name)
        if creator and creator["metadata"].get("uid") == uid and lacks_pods(resource.kind, creator):
            yield FailedCreate(by_uid[uid], creator)
