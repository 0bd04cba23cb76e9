"""Notice a Ready pod whose service listens on none of its ports.

Unless habitat.sh/ready-port requires a port, the injected startup probe gives up waiting after OPTIONAL_PORT_SECONDS. A
pod that became Ready sooner has opened all of its ports, if only on localhost. The controller connects only to the
others, so a quiet ring costs nothing.

It connects to the pod's own address, sends nothing, and reads nothing. Only a TCP reset counts, because a NetworkPolicy
usually causes timeouts or ICMP errors. The result is only reported, and decides nothing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field

from webhook.inject.startup import OPTIONAL_PORT_SECONDS
from webhook.rings.core.pods import RingPod
from webhook.rings.observation.client import MapPods, SupervisorClient

_GRACE_SECONDS = 15.0
"""A service that starts slowly may refuse connections for this long after the first attempt."""

_MAX_RETRY_SECONDS = 300.0
_MAX_CHECKS_PER_ROUND = 8

_Service = tuple[Hashable, tuple[int, ...]]
"""A workload, and the ports that its pods declare."""


@dataclass(slots=True)
class _Check:
    """What is known about the ports of one container."""

    due_at: float | None
    """When to connect. It is None once the service is known to listen, or cannot be checked."""
    refused_since: float | None = None
    is_closed: bool = False


@dataclass(slots=True)
class PortChecker:
    """Checks the pods of one ring."""

    client: SupervisorClient
    map_pods: MapPods
    _checks: dict[tuple[str, float | None], _Check] = field(default_factory=dict)
    _listened: set[_Service] = field(default_factory=set)

    def check(self, pods: Sequence[RingPod], answering: Sequence[RingPod], now: float) -> Mapping[str, bool]:
        """Return whether earlier pods of the workload listened, by the uid of each pod that refuses all connections.

        Only those `answering` are contacted: their Supervisor has shown that the address is theirs.
        """
        containers = {(pod.uid, pod.running_since): pod for pod in pods if pod.optional_ports and pod.live}
        self._checks = {key: check for key, check in self._checks.items() if key in containers}
        for key, pod in containers.items():
            if pod.ready and key not in self._checks:
                has_waited = (pod.ready_since or 0.0) - (pod.running_since or 0.0) >= OPTIONAL_PORT_SECONDS
                self._checks[key] = _Check(now if has_waited else None)
        ready = {key: pod for key, pod in containers.items() if pod.ready}
        self._connect([pod for pod in answering if (pod.uid, pod.running_since) in ready], now)
        self._remember_listeners(pods, ready)
        return {
            pod.uid: _service(pod) in self._listened
            for key, pod in ready.items()
            if self._checks[key].is_closed and (_service(pod) in self._listened or not _may_be_passive(pod))
        }

    def _connect(self, pods: Sequence[RingPod], now: float) -> None:
        checks = ((pod, self._checks[pod.uid, pod.running_since]) for pod in pods)
        due = [(pod, check) for pod, check in checks if check.due_at is not None and check.due_at <= now]
        due = due[:_MAX_CHECKS_PER_ROUND]
        refusals = self.map_pods(lambda pod: self.client.refuses_ports(pod, pod.optional_ports), [p for p, _ in due])
        for (_, check), refuses in zip(due, refusals, strict=True):
            if refuses:
                check.refused_since = now if check.refused_since is None else check.refused_since
                waited = now - check.refused_since
                check.is_closed = waited >= _GRACE_SECONDS
                check.due_at = now + min(_MAX_RETRY_SECONDS, max(_GRACE_SECONDS, waited / 4))
            else:
                check.due_at, check.is_closed = None, False

    def _remember_listeners(self, pods: Sequence[RingPod], ready: Mapping[tuple[str, float | None], RingPod]) -> None:
        """Record the workloads whose Ready pods all listen. One pod of a leader group says nothing about followers."""
        by_service: dict[_Service, list[RingPod]] = defaultdict(list)
        for pod in ready.values():
            by_service[_service(pod)].append(pod)
        self._listened &= {_service(pod) for pod in pods if pod.optional_ports}
        for service, members in by_service.items():
            all_listen = all(self._checks[pod.uid, pod.running_since].due_at is None for pod in members)
            if all_listen and len(members) > members[0].has_leader_topology:
                self._listened.add(service)


def _service(pod: RingPod) -> _Service:
    return pod.workload, pod.optional_ports


def _may_be_passive(pod: RingPod) -> bool:
    """Return whether it is a follower. In some groups, only the leader listens."""
    return pod.has_leader_topology and not pod.leader_label
