"""Remember the addresses where containers of a ring have ended, as reported by Kubernetes."""

from collections.abc import Collection, Container, Iterable, Mapping
from dataclasses import dataclass, field

from webhook.rings.core.pods import RingPod

_RETENTION_SECONDS = 300.0
"""This is longer than a ring needs to learn of all departures, at a rate of half of its members a minute."""


@dataclass(slots=True)
class ContainerHistory:
    """Compares the pods of one ring from round to round. A new controller knows of no container that ended earlier."""

    _pods: Mapping[str, RingPod] = field(default_factory=dict)
    _ended: dict[str, tuple[RingPod, float]] = field(default_factory=dict)

    def update(self, pods: Iterable[RingPod], now: float) -> bool:
        """Record the current pods, and return whether another container has ended or has begun to terminate."""
        current = {pod.uid: pod for pod in pods}
        ended = [pod for pod in self._pods.values() if pod.running_since and not _still_runs(pod, current.get(pod.uid))]
        self._ended |= {pod.address: (pod, now) for pod in ended}
        for pod in current.values():
            if pod.address and pod.has_started and not pod.running_since:
                self._ended.setdefault(pod.address, (pod, now))
        self._ended = {
            address: (pod, ended_at)
            for address, (pod, ended_at) in self._ended.items()
            if now - ended_at < _RETENTION_SECONDS
        }
        terminating_before, self._pods = self._terminating, current
        return bool(ended or self._terminating.keys() - terminating_before)

    def mark_ended(self, pod: RingPod, now: float) -> None:
        """Record that a container has ended before Kubernetes reports it, because its address refuses connections."""
        self._ended[pod.address] = (pod, now)

    @property
    def _terminating(self) -> dict[str, RingPod]:
        running = (pod for pod in self._pods.values() if pod.running_since is not None)
        return {pod.address: pod for pod in running if pod.terminating_or_finished}

    def ended_addresses(self, unidentified: Collection[str]) -> Container[str]:
        """Return where a container has ended, except for the `unidentified` addresses, where any member may run."""
        return self._ended.keys() - unidentified

    def recent_pods(self) -> list[RingPod]:
        """Return the current pods, and those whose container has recently ended."""
        return [*self._pods.values(), *(pod for pod, _ in self._ended.values())]

    def pod_at(self, address: str) -> RingPod | None:
        """Return the live pod with this address, or else the pod whose container has ended there."""
        live = (pod for pod in self._pods.values() if pod.live and pod.address == address)
        return next(live, None) or (self._ended[address][0] if address in self._ended else None)

    def is_in_use(self, address: str) -> bool:
        """Return whether a pod of the ring has the address now, according to Kubernetes."""
        return address in self._terminating or any(pod.live and pod.address == address for pod in self._pods.values())


def _still_runs(before: RingPod, after: RingPod | None) -> bool:
    return after is not None and after.running_since == before.running_since
