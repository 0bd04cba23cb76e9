"""Simulate a client that uses the scene all the time, and count what happens to its requests.

Each request goes to the pod that the Service selects according to the real API server, and the simulated service in
that pod decides the outcome. A page request continues to the addresses that the pod's Supervisor has for its binds. The
client never retries. All of this runs on the loop of the simulated nodes.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass
from typing import Any

from testbed.demo import scene
from testbed.demo.cache import ClusterCache
from testbed.simulation.nodes import SupervisorNodes
from testbed.supervisor.running.service import Service
from testbed.supervisor.running.supervisor import Supervisor
from webhook.rings.core.pods import RingPod, full_name

ADDRESS = "client"
"""Stands for the client in a cut of the simulated network."""

WRITES = "Writes"
REQUESTS_PER_SECOND = 20
PROXY_SYNC_SECONDS = 1.0
"""kube-proxy applies a change of endpoints at once, unless it has applied another one within this time."""

HISTORY_SECONDS = 60
_RECENT_SECONDS = 0.5
"""An outcome counts as current for this time, and failures that are closer together belong to one outage."""


@dataclass(frozen=True, slots=True)
class Counts:
    """The outcomes of requests. A lost write was served, but a later leader does not have it."""

    served: int = 0
    failed: int = 0
    lost: int = 0

    def __sub__(self, earlier: Counts) -> Counts:
        return Counts(self.served - earlier.served, self.failed - earlier.failed, self.lost - earlier.lost)


class Route:
    """Chooses the endpoints of one Service in turn, as kube-proxy does."""

    def __init__(self) -> None:
        self._endpoints: list[RingPod] = []
        self._synced_at = float("-inf")
        self._requests = 0

    def next_endpoint(self, selected: list[RingPod], now: float) -> RingPod | None:
        """Return the pod for the next request. `selected` are the endpoints according to the API server."""
        changed = {pod.uid for pod in selected} != {pod.uid for pod in self._endpoints}
        if changed and now - self._synced_at >= PROXY_SYNC_SECONDS:
            self._endpoints, self._synced_at = selected, now
        self._requests += 1
        return self._endpoints[self._requests % len(self._endpoints)] if self._endpoints else None


class Stream:
    """The requests to one Service, and their outcomes."""

    def __init__(self, name: str, service: str) -> None:
        self.name, self.service = name, service
        self.served = self.failed = self.lost = 0
        self.outages: list[float] = []
        """The duration of each outage that has ended."""
        self._outage: tuple[float, float] | None = None
        self._latest: dict[str, tuple[float, bool]] = {}
        self._history: deque[list[int]] = deque(maxlen=HISTORY_SECONDS)

    @property
    def counts(self) -> Counts:
        return Counts(self.served, self.failed, self.lost)

    @property
    def is_failing(self) -> bool:
        return self._outage is not None

    def record(self, pod: RingPod | None, now: float, *, served: bool) -> None:
        if (self.served + self.failed) % REQUESTS_PER_SECOND == 0:
            self._history.append([0, 0])
        self._history[-1][0 if served else 1] += 1
        self._latest = {name: last for name, last in self._latest.items() if now - last[0] < _RECENT_SECONDS}
        self._latest[full_name(pod) if pod else ""] = now, served
        if not served:
            self.failed += 1
            self._outage = (self._outage[0] if self._outage else now), now
            return
        self.served += 1
        if self._outage and now - self._outage[1] >= _RECENT_SECONDS:
            self.outages.append(self._outage[1] - self._outage[0] + 1 / REQUESTS_PER_SECOND)
            self._outage = None

    def to_json(self) -> dict[str, Any]:
        """Return what the page shows. `targets` says for each pod whether it serves. "" stands for no endpoint."""
        return {
            "name": self.name,
            "service": self.service,
            "served": self.served,
            "failed": self.failed,
            "lost": self.lost,
            "targets": {name: served for name, (_, served) in self._latest.items()},
            "history": [list(second) for second in self._history],
        }


class WriteLedger:
    """Remembers acknowledged writes, to find those that a later leader does not have."""

    def __init__(self) -> None:
        self._acknowledged: set[Hashable] = set()
        self._data: set[Hashable] | None = None

    def add(self, entry: Hashable, leader: Service) -> int:
        """Add a write that `leader` has acknowledged. Return how many earlier ones are now known to be lost."""
        lost: set[Hashable] = set()
        if leader.entries is not self._data:  # Another service leads, or this one has replaced its data.
            self._data, lost = leader.entries, self._acknowledged - leader.entries
            self._acknowledged -= lost
        self._acknowledged.add(entry)
        return len(lost)


class SimulatedClient:
    """Sends page requests to the proxy, and writes to the leader of the database."""

    def __init__(self, nodes: SupervisorNodes, cache: ClusterCache) -> None:
        self.pages = Stream("Page requests", scene.PROXY)
        self.writes = Stream(WRITES, scene.LEADER_SERVICE)
        self._nodes, self._cache, self._clock = nodes, cache, nodes.network.clock
        self._ledger = WriteLedger()
        self._routes = defaultdict[str, Route](Route)
        self._due = 0.0

    def start(self) -> None:
        self._nodes.call(self._tick)

    def _tick(self) -> None:
        self._send(self.pages, self._serves_page)
        self._send(self.writes, self._write)
        self._due = max(self._due + 1 / REQUESTS_PER_SECOND, self._clock.now)  # A busy machine skips requests.
        self._clock.at(self._due, self._tick)

    def _send(self, stream: Stream, handle: Callable[[Supervisor], bool]) -> None:
        pod = self._next_endpoint(stream.service)
        supervisor = self._nodes.network.reach(ADDRESS, _host_of(pod)) if pod else None
        stream.record(pod, self._clock.now, served=supervisor is not None and handle(supervisor))

    def _next_endpoint(self, service: str) -> RingPod | None:
        return self._routes[service].next_endpoint(self._cache.endpoints(service), self._clock.now)

    def _serves_page(self, supervisor: Supervisor, callers: tuple[Supervisor, ...] = ()) -> bool:
        """Return whether a pod serves a page, for which it needs a response from one member of each of its binds."""
        if not supervisor.service.listens:
            return False
        if supervisor in callers:  # The binds of an edited manifest can form a cycle.
            return True
        return all(
            any(self._serves_page(backend, (*callers, supervisor)) for backend in self._backends(supervisor, name))
            for name in supervisor.binds
        )

    def _backends(self, consumer: Supervisor, bind: str) -> Iterator[Supervisor]:
        """Yield the Supervisors that a consumer reaches at the addresses that its own Supervisor has for a bind."""
        data = consumer.bind(bind)
        for member in data.members if data else ():
            address = member.sys["ip"]
            if service := self._cache.service_at(address):
                pod = self._next_endpoint(service)
                address = _host_of(pod) if pod else ""
            if address and (backend := self._nodes.network.reach(consumer.address, address)):
                yield backend

    def _write(self, supervisor: Supervisor) -> bool:
        entry = self.writes.served + self.writes.failed
        if not supervisor.service.write(entry):
            return False
        self.writes.lost += self._ledger.add(entry, supervisor.service)
        return True


def _host_of(pod: RingPod) -> str:
    return pod.address.partition(":")[0]
