"""Pass the exports of a Service's pods to its consumers in the other rings of their namespace.

Each ring has its own rounds, so a provider that does not answer delays no other ring. A round of the provider's ring
publishes what its Supervisors export, and a round of the consumer's ring reads that. Only the manifests of the pods
decide who gets which exports, and never the report of a Supervisor.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from webhook.common.names.rings import DEFAULT_RING, Ring
from webhook.rings.binds.backends import Exporter
from webhook.rings.binds.bound_services import BoundService, FindService
from webhook.rings.core.pods import RingPod


class _Published(NamedTuple):
    """The pods of one ring that consumers in other rings depend on, by uid, and the rings of these consumers."""

    exporters: Mapping[str, Exporter]
    consumers: frozenset[Ring]


_NOTHING = _Published({}, frozenset())


@dataclass(slots=True)
class Neighbors:
    """What all rings share. Any thread may call it, but only the round of a ring publishes for that ring.

    `pods_in` returns the pods in the rings of a namespace, and `consumers_in` those that bind to Services.
    """

    find_service: FindService = lambda _namespace, _name: None
    pods_in: Callable[[str], Sequence[RingPod]] = lambda _: ()
    consumers_in: Callable[[str], Sequence[RingPod]] = lambda _: ()
    is_shared: Callable[[Ring], bool] = lambda _: False
    request_round: Callable[[Ring], None] = lambda _: None
    _published: dict[Ring, _Published] = field(default_factory=dict)

    def providers(self, consumer: RingPod, service: BoundService) -> list[RingPod]:
        """Return the pods of other rings whose exports a consumer of a Service may get."""
        if service.namespace != consumer.namespace:
            return []
        behind = (pod for pod in self.pods_in(service.namespace) if _is_behind(service, pod))
        return [pod for pod in behind if self._may_pass(pod, consumer)]

    def exporters(self, providers: Sequence[RingPod]) -> list[Exporter]:
        """Return the exports of these pods, or none while a ring has not published. A part of them could mislead."""
        exporters = []
        for pod in (pod for pod in providers if pod.live and pod.running_since is not None):
            known = self._published.get(pod.ring or Ring.placeholder(pod.namespace))
            if known is None:
                return []
            if (found := known.exporters.get(pod.uid)) and found.pod.running_since == pod.running_since:
                exporters.append(Exporter(pod, found.exports))
        return exporters

    def consumers(self, pods: Sequence[RingPod]) -> dict[str, set[Ring]]:
        """Return the other rings that need the exports of each of these pods, by uid. Most pods have no entry."""
        rings: dict[str, set[Ring]] = {}
        for namespace in {pod.namespace for pod in pods}:
            for name, consumers in self._by_service(namespace).items():
                service = self.find_service(namespace, name)
                for pod in (pod for pod in pods if service and _is_behind(service, pod)):
                    if found := {each.ring for each in consumers if each.ring and self._may_pass(pod, each)}:
                        rings.setdefault(pod.uid, set()).update(found)
        return rings

    def publish(self, ring: Ring, exporters: Iterable[Exporter], consumers: Iterable[Ring]) -> None:
        """Replace the exports of a ring, and request a round in the rings that they concern if they have changed."""
        before = self._published.get(ring, _NOTHING)
        after = _Published({each.pod.uid: each for each in exporters}, frozenset(consumers))
        if after.consumers:
            self._published[ring] = after
        else:
            self.withdraw(ring)
        if after != before:
            for consumer in before.consumers | after.consumers:
                self.request_round(consumer)

    def withdraw(self, ring: Ring) -> None:
        """Forget the exports of a ring that is no longer observed, because they may become stale."""
        self._published.pop(ring, None)

    def clear(self) -> None:
        self._published = {}

    def _by_service(self, namespace: str) -> dict[str, list[RingPod]]:
        consumers: dict[str, list[RingPod]] = {}
        for pod in self.consumers_in(namespace):
            for bind in pod.service_binds:
                if bind.namespace == namespace:
                    consumers.setdefault(bind.service, []).append(pod)
        return consumers

    def _may_pass(self, provider: RingPod, consumer: RingPod) -> bool:
        """Keep exports from a consumer that would show them to pods which its author has not chosen."""
        if consumer.ring is None or consumer.ring == provider.ring or self.is_shared(consumer.ring):
            return False
        if consumer.ring.name == DEFAULT_RING and consumer.has_implicit_ring:
            return False
        is_open = not (consumer.gateway.has_token or consumer.gateway.is_restricted)
        return (consumer.key.present or not provider.key.present) and not (is_open and provider.gateway.has_token)


def _is_behind(service: BoundService, pod: RingPod) -> bool:
    """Only a member of a leader group can get a role later, for which the Service may ask."""
    can_match = pod.has_leader_topology or service.selects(pod.namespace, pod.selectable)
    return can_match and service.may_lead_to(pod.namespace, pod.selectable)
