"""Read what the API server refuses: the Events that quote it, and the workloads that these Events name."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain, islice, zip_longest
from typing import Any

from webhook.common.findings.model import Finding
from webhook.common.findings.writes import FOLLOW_CONTROLLER, RING_CONTROLLER, Write
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError
from webhook.common.objects.raw import controller_of, mapping
from webhook.diagnosis.explain.resources import BY_KIND, DEPLOYMENT, Resource
from webhook.diagnosis.queries import collection_path, list_objects, server_time
from webhook.diagnosis.status.events import ObjectEvent
from webhook.diagnosis.status.failed_creates import FailedCreate, lacks_pods
from webhook.diagnosis.status.refusals import RefusedWrite, current_refusals, follower_finding

MAX_WORKLOADS = 200
"""Each object with an Event FailedCreate takes one or two requests, so only this many are read."""

_POD_CREATORS = ("ReplicaSet", "StatefulSet", "DaemonSet", "Job", "ReplicationController")


@dataclass(frozen=True, slots=True)
class ClusterRefusals:
    """The refusals in one namespace, or in all of them."""

    writes: Mapping[str, Sequence[RefusedWrite]] = field(default_factory=dict)
    """The refused writes of the ring controller, by the uid of the object that has the Event."""
    followers: Sequence[Finding] = ()
    """The findings about workloads that cannot follow their channel."""
    creates: Sequence[FailedCreate] = ()
    unchecked: tuple[str, ...] = ()
    """The resources that could not be read."""


NO_REFUSALS = ClusterRefusals(unchecked=("events",))
"""This stands for refusals that could not be read."""


def read_refusals(client: Client, namespace: str) -> ClusterRefusals:
    """Read the refusals in a namespace, or in all if it is empty. Raise ApiError if Events cannot be listed."""
    now, reader = server_time(client).timestamp(), _Reader(client, namespace)
    controllers = (reader.events(f"reportingComponent={name}") for name in (RING_CONTROLLER, FOLLOW_CONTROLLER))
    writes, followers = defaultdict(list), []
    for refusal in current_refusals(chain(*controllers), now):
        if refusal.write is Write.FOLLOW:
            followers.append(follower_finding(refusal))
        else:
            writes[refusal.event.uid].append(refusal)
    creates = list(reader.failed_creates())
    return ClusterRefusals(writes, followers, creates, tuple(sorted(reader.unchecked)))


class _Reader:
    def __init__(self, client: Client, namespace: str) -> None:
        self._client, self._path = client, collection_path("/api/v1", "events", namespace)
        self.unchecked: set[str] = set()

    def events(self, fields: str) -> Iterator[ObjectEvent]:
        return map(ObjectEvent.read, list_objects(self._client, self._path, fields=fields))

    def failed_creates(self) -> Iterator[FailedCreate]:
        """Yield the objects that have an Event FailedCreate and still lack pods."""
        for events in self._failures():
            event = events[-1]
            resource = BY_KIND.get((event.api_version.rpartition("/")[0], event.kind))
            creator = self._get(resource, event.namespace, event.name, event.uid) if resource else None
            if creator is not None and lacks_pods(event.kind, creator):
                owner, deployment = controller_of(creator), None
                if owner.get("kind") == DEPLOYMENT.kind:
                    deployment = self._get(DEPLOYMENT, event.namespace, owner["name"], owner["uid"])
                yield FailedCreate(events, creator, deployment)

    def _failures(self) -> Iterator[list[ObjectEvent]]:
        """Return the Events of each object by time. Namespaces take turns, so that one cannot use up the limit."""
        found: dict[str, dict[str, list[ObjectEvent]]] = defaultdict(lambda: defaultdict(list))
        for event in sorted(self.events("reason=FailedCreate"), key=lambda event: event.last):
            if event.reason == "FailedCreate" and event.kind in _POD_CREATORS:
                found[event.namespace][event.uid].append(event)
        if sum(map(len, found.values())) > MAX_WORKLOADS:
            self.unchecked.add(f"more than {MAX_WORKLOADS} workloads")
        queues = (sorted(by_uid.values(), key=lambda events: -events[-1].last) for by_uid in found.values())
        return islice(filter(None, chain.from_iterable(zip_longest(*queues))), MAX_WORKLOADS)

    def _get(self, resource: Resource, namespace: str, name: str, uid: str) -> dict[str, Any] | None:
        """Return an object, or None if it is gone, was replaced, or cannot be read."""
        try:
            raw = self._client.get(resource.path(namespace, name))
        except ApiError as error:
            if not error.not_found:
                self.unchecked.add(resource.plural)
            return None
        return raw if mapping(raw, "metadata").get("uid") == uid else None
