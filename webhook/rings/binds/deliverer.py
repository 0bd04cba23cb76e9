"""Plan the deliveries of one ring in each round."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from itertools import chain

from webhook.common.names.rings import Ring
from webhook.inject.annotations.binds import ServiceBind
from webhook.rings.binds.backends import Backend, exporters_of, find_backend
from webhook.rings.binds.first import GRACE_SECONDS, BoundGroup
from webhook.rings.binds.forwarding import is_old, plan_copies
from webhook.rings.binds.neighbors import Neighbors
from webhook.rings.binds.offers import Offer
from webhook.rings.binds.poller import Poller
from webhook.rings.binds.problems import BindCause, BindProblem
from webhook.rings.binds.providers import providers_by_group
from webhook.rings.binds.service_binds import plan_service_bind
from webhook.rings.binds.views import View
from webhook.rings.core.pods import RingPod
from webhook.rings.messages import SETTLE_SECONDS, Message, MessageKind
from webhook.rings.observation.client import SILENCE, RingKey, ring_key
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.supervisors import LiveSupervisor, Observation, members_of

_MAX_WATCHED_PODS = 16


class Deliverer:
    """Knows what the Supervisors of one ring need. A young ring without binds costs no request."""

    def __init__(self, registry: SupervisorRegistry, neighbors: Neighbors) -> None:
        self._registry, self._neighbors, self._find_service = registry, neighbors, neighbors.find_service
        self._ring: Ring | None = None
        self.poller = Poller(registry, neighbors.find_service)
        self.forget()

    def forget(self) -> None:
        """Forget what the Supervisors have, because another controller may have sent them more."""
        self.poller.forget()
        if self._ring:
            self._neighbors.withdraw(self._ring)
        self._first_pods: dict[str, RingPod] = {}
        self.problems: dict[str, list[BindProblem]] = {}
        """The problems that the last round has found, by pod uid."""

    @property
    def first_pods(self) -> list[RingPod]:
        """Some of the pods that are `first` in a bind. Kubernetes notices the failure of their node too late."""
        return list(self._first_pods.values())[:_MAX_WATCHED_PODS]

    def plan(self, observed: Observation, now: float, *, hurried: bool) -> list[Message]:
        """Return the messages that the Supervisors need. A `hurried` round checks no service for changes."""
        self.poller.count_former_members(observed.supervisors)
        ring_is_old = is_old(self.poller.age.members, len(members_of(observed.supervisors)))
        supervisors = [s for s in observed.supervisors if s.service]
        self._first_pods, self.problems = {}, {}
        self._ring = observed.pods[0].ring if observed.pods else self._ring
        wanted = self._neighbors.consumers(observed.pods)
        if ring_is_old or wanted or any(s.service and s.service.binds for s in supervisors):
            supervisors = self.poller.refresh(supervisors, wanted, now, ring_is_old=ring_is_old, hurried=hurried)
            self._publish(supervisors, wanted)
            return self._plan_by_key(observed.pods, supervisors, now, ring_is_old=ring_is_old)
        self._publish((), {})
        self.forget()
        reporting = [s for s in supervisors if s.reported]
        if len(reporting) < 2:
            return []
        self.poller.views.update(reporting, now)
        repairs = self._plan_by_key(observed.pods, reporting, now, ring_is_old=False)
        self.forget()
        return repairs

    def record_sent(self, repairs: Iterable[Message], now: float) -> None:
        for repair in repairs:
            self.poller.views.record_sent(repair.recipient, repair.rumors, now)

    def _publish(self, supervisors: Iterable[LiveSupervisor], wanted: Mapping[str, Iterable[Ring]]) -> None:
        if self._ring:
            exporters = exporters_of((s for s in supervisors if s.pod.uid in wanted), self.poller.views)
            self._neighbors.publish(self._ring, exporters, chain.from_iterable(wanted.values()))

    def _plan_by_key(
        self, pods: Sequence[RingPod], supervisors: Iterable[LiveSupervisor], now: float, *, ring_is_old: bool
    ) -> list[Message]:
        client = self._registry.client
        by_key: dict[RingKey, list[LiveSupervisor]] = defaultdict(list)
        for supervisor in supervisors:
            by_key[ring_key(self._registry.client, supervisor.pod)].append(supervisor)
        planned = (self._plan(pods, members, now, ring_is_old=ring_is_old) for members in by_key.values())
        repairs = [repair for some in planned for repair in some if client.can_send(repair.recipient.pod)]
        return sorted(repairs, key=lambda repair: repair.kind is MessageKind.COPY)

    def _plan(
        self, pods: Sequence[RingPod], supervisors: Sequence[LiveSupervisor], now: float, *, ring_is_old: bool
    ) -> Iterator[Message]:
        """Yield the messages for Supervisors that have the same key."""
        ring_members = members_of(supervisors)
        providers = providers_by_group(ring_members, self.poller.views)
        without_peers = {pod.service_group for pod in pods if pod.live and not pod.gossips}

        consumers = {s.pod.namespace: s.pod for s in supervisors}  # Pods with the same key differ only in this.

        @cache
        def backend(consumer_namespace: str, target: ServiceBind) -> Backend:
            consumer, service = consumers[consumer_namespace], self._find_service(target.namespace, target.service)
            key = ring_key(self._registry.client, consumer)
            with_key = (pod for pod in pods if ring_key(self._registry.client, pod) == key)
            elsewhere = self._neighbors.providers(consumer, service) if service else []
            exporters = exporters_of(supervisors, self.poller.views) + self._neighbors.exporters(elsewhere)
            return find_backend(service, target.port, chain(with_key, elsewhere), exporters)

        @cache
        def bound_group(name: str) -> BoundGroup:
            members = [pod for pod in pods if pod.gossips and pod.service_group == name.partition("@")[0]]
            return BoundGroup(
                members, providers.get(name, ()), self._silent_pods(members, now), now, self._find_service
            )

        for consumer in supervisors:
            if (view := self.poller.views.of(consumer)) is None or consumer.service is None:
                continue
            yield from plan_copies(consumer, view, providers, ring_is_old=ring_is_old)
            targets = {bind.group(consumer.pod.uid): bind for bind in consumer.pod.service_binds}
            for bind in consumer.service.binds:
                if target := targets.get(bind.group):
                    found = backend(consumer.pod.namespace, target)
                    offer = Offer(consumer.pod, target, bind, consumer.service.supplied, found)
                    repair, problems = plan_service_bind(consumer, view, bind, offer), offer.problems
                    repair = repair and _when_it_may_list_itself(repair, view, is_alone=len(ring_members) == 1)
                else:
                    plan = bound_group(bind.group).plan(consumer, view, bind.group)
                    self._first_pods |= {plan.pod.uid: plan.pod} if plan.pod else {}
                    repair = plan.repair
                    problems = [BindProblem(bind.name, BindCause.FIRST_DEAD, bind.group)] if plan.is_dead else []
                    if bind.group.partition("@")[0] in without_peers:
                        problems = [BindProblem(bind.name, BindCause.GROUP_WITHOUT_PEERS, bind.group)]
                if problems:
                    self.problems.setdefault(consumer.pod.uid, []).extend(problems)
                if repair:
                    yield repair

    def _silent_pods(self, pods: Iterable[RingPod], now: float) -> set[str]:
        """Return the uids of the pods whose connections have timed out for a while."""
        errors = self._registry.unreachable
        timing_out = (pod.uid for pod in pods if errors.get(pod.uid) in SILENCE)
        return {
            uid
            for uid in timing_out
            if now - (self._registry.last_known(uid).unreachable_since or now) >= GRACE_SECONDS
        }


def _when_it_may_list_itself(repair: Message, view: View, *, is_alone: bool) -> Message | None:
    """Delay a first bind to a Service while it is unsafe to tell the Supervisor of itself.

    A member of a leader group could elect itself. Any other stops reading its peers file, which matters only if the
    controller has no member to introduce it to (testbed/supervisor.md#peers).
    """
    pod = repair.recipient.pod
    if pod.has_leader_topology:
        return repair if view.lists_itself else None
    if view.own_entry is None and is_alone and pod.peers:
        return replace(repair, grace_period=max(repair.grace_period, 2 * SETTLE_SECONDS))
    return repair
