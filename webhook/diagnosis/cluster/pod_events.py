"""Read the Events of pods that are not ready, and of their claims, with a few lists for any number of pods."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial

from webhook.common.kube.client import Client
from webhook.common.objects.raw import mapping, string
from webhook.diagnosis.cluster.cache import CACHE_SECONDS, ResponseCache
from webhook.diagnosis.queries import collection_path, list_objects
from webhook.diagnosis.status.events import ObjectEvent
from webhook.diagnosis.status.quotes import Quote, Statements, UnboundClaim, select_quotes
from webhook.rings.core.pods import RingPod

_MAX_NAMESPACES = 5
"""Up to this many are read singly, which needs fewer permissions, and omits the Events of all other teams."""

_Events = Mapping[str, Sequence[ObjectEvent]]
"""The Events of each object by its uid, the oldest first."""


@dataclass(frozen=True, slots=True)
class PodEvents:
    """The Events that the user may read."""

    warnings: _Events = field(default_factory=dict)
    unbound_claims: Mapping[tuple[str, str], UnboundClaim] = field(default_factory=dict)
    """The claims that are not bound, by namespace and name."""

    def messages(self, pod: RingPod, reason: str) -> list[str]:
        """Return the messages of a pod's Events with this reason, the oldest first."""
        return [event.message for event in self.warnings.get(pod.uid, ()) if event.reason == reason]

    def quotes(self, pod: RingPod, statements: Statements) -> list[Quote]:
        claims = {
            name: claim for name in statements.claims if (claim := self.unbound_claims.get((pod.namespace, name)))
        }
        return select_quotes(statements, self.warnings.get(pod.uid, ()), claims)


class PodEventReader:
    """Reads Events, and caches them for a short time. A failed request yields none."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._cached = ResponseCache(CACHE_SECONDS).get

    def read(self, pods: Collection[RingPod], with_claims: Collection[RingPod]) -> PodEvents:
        """Return the Events of some pods, and those of the claims of some of them."""
        warnings: dict[str, Sequence[ObjectEvent]] = {}
        claims: dict[tuple[str, str], UnboundClaim] = {}
        for scope in _scopes(pods):
            warnings |= self._events(scope, "type=Warning,involvedObject.kind=Pod")
        for scope in _scopes(with_claims):
            claims |= self._unbound_claims(scope)
        return PodEvents(warnings, claims)

    def last_steps(self, pod: RingPod, statements: Statements) -> list[Quote]:
        """Quote the newest Events of any type of one pod, such as that it is still pulling an image."""
        events = self._events(pod.namespace, f"involvedObject.uid={pod.uid}").get(pod.uid, ())
        return select_quotes(statements, events, {})

    def _events(self, namespace: str, fields: str) -> _Events:
        def fetch() -> _Events:
            listed = list_objects(self._client, collection_path("/api/v1", "events", namespace), fields=fields)
            by_uid = defaultdict(list)
            for event in sorted(map(ObjectEvent.read, listed), key=lambda event: event.last):
                by_uid[event.uid].append(event)
            return dict(by_uid)

        return self._cached((fields, namespace), fetch, {})

    def _unbound_claims(self, namespace: str) -> dict[tuple[str, str], UnboundClaim]:
        return self._cached(("claims", namespace), partial(self._list_unbound_claims, namespace), {})

    def _list_unbound_claims(self, namespace: str) -> dict[tuple[str, str], UnboundClaim]:
        claims = list_objects(self._client, collection_path("/api/v1", "persistentvolumeclaims", namespace))
        unbound = [raw for raw in claims if mapping(raw, "status").get("phase") != "Bound"]
        events = self._events(namespace, "involvedObject.kind=PersistentVolumeClaim") if unbound else {}
        return {
            (raw["metadata"]["namespace"], raw["metadata"]["name"]): UnboundClaim(
                string(mapping(raw, "status"), "phase"),
                string(mapping(raw, "spec"), "volumeName"),
                events.get(raw["metadata"]["uid"], ()),
            )
            for raw in unbound
        }


def _scopes(pods: Iterable[RingPod]) -> list[str]:
    """Return the namespaces of these pods if they are few, and otherwise "" for all namespaces."""
    namespaces = sorted({pod.namespace for pod in pods})
    return namespaces if len(namespaces) <= _MAX_NAMESPACES else [""]
