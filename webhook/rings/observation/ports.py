"""Notice a Ready pod whose service does not listen at the pod's address.

Unless habitat.sh/ready-port requires a port, the injected startup probe gives up waiting after OPTIONAL_PORT_SECONDS.
`PortChecker` checks each pod that has waited that long. Any other Ready pod may still listen only on loopback. That is
the same in all pods of a template, so `PortSampler` checks one of them. A port that has accepted a connection is not
checked again, so a quiet ring costs nothing.

The controller does not complete the connection. Only a TCP reset counts, because a NetworkPolicy usually causes
timeouts or ICMP errors. The result is only reported, and decides nothing.
"""

from collections import defaultdict
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from zlib import crc32

from webhook.inject.startup import OPTIONAL_PORT_SECONDS
from webhook.rings.core.pods import RingPod
from webhook.rings.observation.client import MapPods, SupervisorClient

_GRACE_SECONDS = 15.0
"""A service that starts slowly may refuse connections for this long after the first attempt."""

_MAX_RETRY_SECONDS = 300.0
_SPREAD_SECONDS = 60
_MAX_CHECKS_PER_ROUND = 8

_Service = tuple[Hashable, tuple[int, ...]]
"""A workload, and the ports that its pods declare."""


@dataclass(slots=True)
class _Check:
    """What is known about some ports of one container."""

    due_at: float | None
    """When to connect. It is None once the service is known to listen, or cannot be checked."""
    refused_since: float | None = None
    is_closed: bool = False

    def is_due(self, now: float) -> bool:
        return self.due_at is not None and self.due_at <= now

    def record(self, now: float, *, refuses: bool) -> None:
        if refuses:
            self.refused_since = now if self.refused_since is None else self.refused_since
            waited = now - self.refused_since
            self.is_closed = waited >= _GRACE_SECONDS
            self.due_at = now + min(_MAX_RETRY_SECONDS, max(_GRACE_SECONDS, waited / 4))
        else:
            self.due_at, self.is_closed = None, False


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
        due = [(pod, check) for pod, check in checks if check.is_due(now)][:_MAX_CHECKS_PER_ROUND]
        refusals = self.map_pods(lambda pod: self.client.refuses_ports(pod, pod.optional_ports), [p for p, _ in due])
        for (_, check), refuses in zip(due, refusals, strict=True):
            check.record(now, refuses=refuses)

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


@dataclass(slots=True)
class PortSampler:
    """Checks each declared port of the oldest Ready pod of each template in one ring."""

    client: SupervisorClient
    map_pods: MapPods
    _checks: dict[Hashable, dict[int, _Check]] = field(default_factory=dict)
    _accepted: dict[Hashable, set[int]] = field(default_factory=dict)
    """The ports that are open in each template. This outlasts the pods, in case a check has made them crash."""

    def check(self, pods: Sequence[RingPod], answering: Sequence[RingPod], now: float) -> Mapping[str, Sequence[int]]:
        """Return the ports that refuse connections, by the uid of their pod. Only those `answering` are contacted."""
        samples: dict[Hashable, RingPod] = {}
        for pod in pods:
            if pod.declared_ports and pod.ready and pod.live and not _may_be_passive(pod):
                oldest = samples.setdefault(template := _template(pod), pod)
                samples[template] = pod if (pod.created, pod.uid) < (oldest.created, oldest.uid) else oldest
        sampled = {(pod.uid, pod.running_since, template): pod for template, pod in samples.items()}
        self._checks = {key: self._checks.get(key) or _first_checks(pod, now) for key, pod in sampled.items()}
        self._accepted = {template: self._accepted.get(template, set()) for template in map(_template, pods)}
        checks = {
            pod.uid: {port: check for port, check in self._checks[key].items() if port not in self._accepted[key[2]]}
            for key, pod in sampled.items()
        }
        # A connection that a NetworkPolicy drops takes a second, so a round tries one port of each pod.
        ports = {uid: port for uid, by_port in checks.items() for port, check in by_port.items() if check.is_due(now)}
        due = [pod for pod in answering if pod.uid in ports][:_MAX_CHECKS_PER_ROUND]
        refusals = self.map_pods(lambda pod: self.client.refuses_ports(pod, (ports[pod.uid],)), due)
        for pod, refuses in zip(due, refusals, strict=True):
            checks[pod.uid][ports[pod.uid]].record(now, refuses=refuses)
            if not refuses:
                self._accepted[_template(pod)].add(ports[pod.uid])
        closed = {uid: [port for port, check in by_port.items() if check.is_closed] for uid, by_port in checks.items()}
        return {uid: numbers for uid, numbers in closed.items() if numbers}


def _template(pod: RingPod) -> Hashable:
    """Return what decides the ports of a pod. A changed configuration can move a port without a new pod."""
    return pod.owner.uid, pod.template_hash, pod.config.generation


def _first_checks(pod: RingPod, now: float) -> dict[int, _Check]:
    """Spread the checks of old pods over time, because a new controller meets all of them at once."""
    is_old = now - (pod.ready_since or now) > _MAX_RETRY_SECONDS
    delay = crc32(pod.uid.encode()) % _SPREAD_SECONDS if is_old else 0
    return {port: _Check(now + delay) for port in pod.declared_ports}


def _service(pod: RingPod) -> _Service:
    return pod.workload, pod.optional_ports


def _may_be_passive(pod: RingPod) -> bool:
    """Return whether it is a follower. In some groups, only the leader listens."""
    return pod.has_leader_topology and not pod.leader_label
