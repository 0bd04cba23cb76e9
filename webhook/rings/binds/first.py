"""Keep `bind.NAME.first` at a pod that serves, in binds to groups without a leader.

A Supervisor takes the lowest member id that it has ever seen in the group, even if that member has departed
(testbed/supervisor.md#binds). A stand-in with a still lower id replaces it, with the address and the exports of a Ready
pod. Most packages restart when `first` changes, so it moves only if it must, and to the newest pod of the version
that serves.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace

import orjson

from webhook.common.objects.owners import Workload
from webhook.rings.binds.bound_services import FindService
from webhook.rings.binds.providers import Provider
from webhook.rings.binds.serving import selected_by_service, versions
from webhook.rings.binds.views import View
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.rumors import STAND_IN, ServiceRumor, StandInDeparture, endpoint
from webhook.rings.messages import Message, MessageKind
from webhook.rings.observation.supervisors import LiveSupervisor

GRACE_SECONDS = 5.0
"""A pod stays `first` for this long while it is not Ready or does not answer, because it may be just starting."""


@dataclass(frozen=True, slots=True)
class FirstPlan:
    """The decision about one bind of one consumer."""

    repair: Message | None = None
    pod: RingPod | None = None
    """The pod that is `first` after the repair, if there is one."""
    is_dead: bool = False
    """Whether `first` is no pod of the group now, although the group has a Ready pod."""


class BoundGroup:
    """A service group that others bind to. `silent` has the uids of the pods that have not answered for a while."""

    def __init__(
        self,
        pods: Sequence[RingPod],
        providers: Sequence[Provider],
        silent: Collection[str],
        now: float,
        find_service: FindService,
    ) -> None:
        self._pods = {endpoint(pod.address)[0]: pod for pod in sorted(pods, key=lambda pod: pod.live) if pod.address}
        self._by_uid = {provider.supervisor.pod.uid: provider for provider in providers}
        self._by_member = {provider.rumor.member: provider for provider in providers}
        self._silent, self._now = silent, now
        self._has_leader = any(pod.has_leader_topology for pod in self._pods.values())
        self._has_ready_pod = any(pod.ready and pod.live for pod in self._pods.values())
        ready = [provider for provider in providers if provider.supervisor.pod.ready]
        self._lowest, self._lowest_ready = (
            min(p, key=lambda p: p.rumor.member, default=None) for p in (providers, ready)
        )
        self._has_versions = len(versions(pods)) > 1
        available = [pod for pod in pods if pod.ready and self._serves(pod)] if self._has_versions else []
        self._selected = selected_by_service(available, {pod.workload for pod in pods}, find_service)
        self._successors = self._newest_of_each_version(available, ready)

    def plan(self, consumer: LiveSupervisor, view: View, group: str) -> FirstPlan:
        """Decide whether a consumer needs another `first`."""
        first = self._current_first(view.group(group).first)
        if self._has_leader or first is None:
            return FirstPlan()
        view.assume_first(first)
        member = self._by_member.get(first.member)
        # In a dual-stack pod, `ip` may be the IPv6 address. Only a listed member or a stand-in has a `gossip_ip`.
        pod = member.supervisor.pod if member else self._pods.get(first.sys.gossip_ip) or self._pods.get(first.sys.ip)
        if pod is None and first.member in view.alive:
            return FirstPlan()  # It is a member outside the cluster, or the ring has yet to notice its end.
        if pod and self._serves(pod) and not self._is_set_aside(pod):
            provider = self._by_uid.get(pod.uid)
            if provider and provider.supervisor.pod.ready and self._needs_stand_in(first, provider):
                return FirstPlan(_stand_in(consumer, first, provider), pod)
            return FirstPlan(pod=pod)
        is_dead = self._has_ready_pod and (pod is None or not pod.live)
        if (provider := self._successor(first, pod)) is None:
            return FirstPlan(is_dead=is_dead)
        return FirstPlan(_stand_in(consumer, first, provider), provider.supervisor.pod, is_dead)

    def _version(self, pod: RingPod) -> Workload:
        """Return a pod's version. ReplicaSets of a Rollout that all get traffic are in an ordinary rolling update."""
        return pod.workload if self._selected else pod.version

    def _is_set_aside(self, pod: RingPod) -> bool:
        """Return whether the group's Service passes over a Ready pod, before a promotion or after it."""
        return pod.ready and bool(self._selected) and pod.uid not in self._selected

    def _newest_of_each_version(
        self, available: Iterable[RingPod], ready: Iterable[Provider]
    ) -> dict[Workload, Provider | None]:
        """Return the newest provider of each version that may serve, or None while its Ready pods cannot be read."""
        newest: dict[Workload, Provider | None] = {}
        for pod, provider in (*((p.supervisor.pod, p) for p in ready), *((pod, None) for pod in available)):
            if not self._is_set_aside(pod):
                newest.setdefault(self._version(pod), provider)
        return newest

    def _successor(self, first: ServiceRumor, pod: RingPod | None) -> Provider | None:
        """Return the newest provider of the version of `first`, or else of any. Its pod may be gone."""
        named = (version for version in self._successors if version.may_have_created(first.sys.hostname))
        version = self._version(pod) if pod else next(named, None)
        return self._successors[version] if version in self._successors else next(iter(self._successors.values()), None)

    def _current_first(self, reported: ServiceRumor | None) -> ServiceRumor | None:
        """Return `first` as it is now. Since its report, the consumer has heard of the pods that have become Ready."""
        newer = self._lowest_ready or self._lowest
        if newer and (reported is None or _replaces(newer.rumor, reported)):
            return newer.rumor.at(newer.supervisor.pod.address)
        return reported

    def _serves(self, pod: RingPod) -> bool:
        if not pod.live or pod.uid in self._silent or pod.running_since is None:
            return False
        return pod.ready or self._now - max(pod.unready_since or 0.0, pod.running_since) < GRACE_SECONDS

    def _needs_stand_in(self, first: ServiceRumor, provider: Provider) -> bool:
        """Return whether `first` is the right pod with outdated values, or is about to be a pod that starts."""
        if self._lowest and self._lowest.rumor.member < first.member:
            return True
        if self._has_versions and first.member != STAND_IN:
            return True  # Gossip could bring a lower id of the preview before the controller has read it.
        if first.sys.ip != provider.rumor.sys.ip:
            return True  # After a reboot, a Supervisor that had not saved its rumor uses the same incarnation again.
        if first.member == provider.rumor.member or not first.exports:
            return False
        is_same_pod = first.sys.hostname == provider.rumor.sys.hostname
        return not is_same_pod or bool(orjson.loads(first.exports) != orjson.loads(provider.rumor.exports))


def _replaces(rumor: ServiceRumor, first: ServiceRumor) -> bool:
    return (rumor.member, first.incarnation) < (first.member, rumor.incarnation)


def _stand_in(consumer: LiveSupervisor, first: ServiceRumor, provider: Provider) -> Message:
    """Return the rumor that makes a provider `first`."""
    original = provider.rumor.at(provider.supervisor.pod.address)
    incarnation = first.incarnation + 1 if first.member == STAND_IN else 1
    rumor = replace(original, member=STAND_IN, incarnation=incarnation, package_incarnation=0)
    return Message(MessageKind.FIRST, consumer, StandInDeparture(), provider.supervisor, preceded_by=(rumor,))
