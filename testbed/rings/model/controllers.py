"""Simulate a controller with a lagging informer, delayed writes, and a lossy network. Its plans are the real ones."""

from __future__ import annotations

import math
from collections.abc import Callable
from functools import lru_cache, partial

from testbed.rings.model.apiserver import SHARED, ApiClient, WatchEvent, epoch
from testbed.rings.model.client import ModelClient
from testbed.rings.model.connections import IdleConnections, Link
from testbed.rings.model.labels import LabelWriter
from testbed.supervisor.running.supervisor import Supervisor
from webhook.annotations.rings import Ring
from webhook.controller.rings.gossip.loop import LEADER_SWEEP_SECONDS
from webhook.controller.rings.staleness import claim_created, healing_fields, match_api_server
from webhook.rings.gossip.message import Rumor
from webhook.rings.gossip.reported import ReportedState, parse_reported_state
from webhook.rings.healing.healer import Healer
from webhook.rings.healing.observer import SILENCE_SECONDS
from webhook.rings.leadership.tracker import Cluster
from webhook.rings.observation.registry import ProbeError
from webhook.rings.peers import plan_peers
from webhook.rings.pods import RingPod, full_name, ring_pod
from webhook.rings.service import LEADER_RECORDS

MAX_LAG_SECONDS = 0.5
"""The maximum delay of a watch event. Each has its own delay, so the events of two pods can arrive out of order."""
DUPLICATE_RATE = 0.1
"""The fraction of events that are delivered a second time, up to MAX_DUPLICATE_DELAY_SECONDS later."""
MAX_DUPLICATE_DELAY_SECONDS = 5.0
DEBOUNCE_SECONDS = 0.2
WRITE_SECONDS = 0.2
RETRY_SECONDS = 1.0
HEAL_SECONDS = 0.05
MAX_PROBE_SECONDS = 0.2
SWEEP_SECONDS = 30.0
MAX_SKEW_SECONDS = 2.0
"""The maximum difference between the clocks of a controller and of the API server."""
CATCH_UP_SECONDS = 3.0
"""How long a controller works with a list from a stale replica."""
LOSS_RATE = 0.1
"""The fraction of probes and messages that do not arrive."""


@lru_cache(maxsize=1024)
def _project(event: WatchEvent) -> RingPod | None:
    """Return the pod of an event. Both controllers get the same events, so they share the result."""
    return ring_pod(event.body) if event.body is not None else None


class LinkClient(ModelClient):
    """A client whose probes and messages take a controller's link, where they may time out."""

    def __init__(self, link: Link, log: Callable[..., None]) -> None:
        super().__init__(link.nodes.supervisor_at, lambda pod: link.nodes.key_of(pod.ring))
        self.link = link
        self._log, self._sending = log, False
        self._parsed: dict[Supervisor, tuple[object, ReportedState]] = {}

    def connect(self, target: RingPod) -> Supervisor | ProbeError:
        arrives = self.link.connect(target.address, is_message=self._sending)
        return super().connect(target) if arrives else ProbeError.UNREACHABLE

    def fetch_state(self, target: RingPod) -> ReportedState | ProbeError:
        """Parse a response only when it has changed, which saves a sixth of the time of a run."""
        process = self.connect(target)
        if isinstance(process, ProbeError):
            return process
        if self._parsed.get(process, (None,))[0] is not process.shown:
            self._parsed[process] = process.shown, parse_reported_state(process.butterfly())
        return self._parsed[process][1]

    def send(self, target: RingPod, *rumors: Rumor) -> ProbeError | None:
        self._sending = True
        error = super().send(target, *rumors)
        self._sending = False
        self._log("debug", "not sent" if error else "sent", to=target.name, rumor=rumors[-1])
        return error


class Controller:
    """One controller process, which writes while it leads.

    Without `gossip`, it cannot reach Supervisors and only writes peer lists. If it is `reliable`, none of its writes is
    suspended. `log` takes a level, a message, and fields, as the real logger does.
    """

    def __init__(
        self, link: Link, *, gossip: bool, reliable: bool, log: Callable[..., None] = lambda *_, **__: None
    ) -> None:
        self.link, self.log, nodes = link, log, link.nodes
        self.clock, self.server, self.random = clock, server, random = nodes.clock, nodes.server, nodes.random
        self.skew = random.uniform(-1, 1) * MAX_SKEW_SECONDS
        self.client = LinkClient(link, log) if gossip else None
        self.api = ApiClient(server, link.reaches_api)
        self._labels = LabelWriter(clock, self.api, random, reliable=reliable)
        self._sweep_seconds = LEADER_SWEEP_SECONDS if reliable else SWEEP_SECONDS
        self._cluster = Cluster(
            partial(match_api_server, self.api, log, SHARED), partial(claim_created, self.api, log), log
        )
        self._connections: dict[Ring, IdleConnections] = {}
        self._healers: dict[Ring, Healer] = {}
        self._due: dict[Ring, float] = {}
        self._healing: set[Ring] = set()
        self.cache: dict[str, WatchEvent] = {}
        self._records: dict[Ring, str] = {}
        self._quiet: set[Ring] = set()
        self.leading = self.lease_is_vacant = False
        self.writes = 0
        self._connection = 0  # Events from an earlier connection are dropped.
        self.connected = False
        self._stale_until = 0.0
        self._queued: set[Ring] = set()
        server.watchers.append(self._watch)

    # -- the informer -------------------------------------------------------------------------------------------------
    def start_leading(self) -> None:
        """Start leading, without the decisions of an earlier term."""
        self.leading = True
        for healer in self._healers.values():
            healer.forget_leaders()
        for ring in self._rings():
            self._enqueue(ring)

    def now(self) -> float:
        """Return the time on this controller's clock, in seconds since the epoch."""
        return epoch(self.clock.now + self.skew)

    def stop(self) -> None:
        """End the process."""
        self.leading = self.link.is_up = False
        self.disconnect()
        self.server.watchers.remove(self._watch)

    def connect(self, behind: float = 0.0) -> None:
        """List the pods, and then watch them.

        The list is `behind` seconds stale, or empty if that is math.inf. A stale list is replaced as a whole after
        CATCH_UP_SECONDS, so the cache is never partly stale.
        """
        self._connection += 1
        self.connected = True
        self.cache = {event.key: event for event in self.server.snapshot(self.clock.now - behind)}
        for ring in self._rings():
            self._enqueue(ring)
        self._stale_until = self.clock.now + CATCH_UP_SECONDS if behind else 0.0
        if behind:
            self.clock.after(CATCH_UP_SECONDS, self._catch_up, self._connection)

    def disconnect(self) -> None:
        """Stop receiving events. The controller continues with its stale cache."""
        self._connection += 1
        self.connected = False

    def _catch_up(self, connection: int) -> None:
        if connection == self._connection:
            self.connect()

    def _watch(self, event: WatchEvent) -> None:
        if not self.connected or self.clock.now < self._stale_until:
            return
        self.clock.after(self.random.uniform(0.005, MAX_LAG_SECONDS), self._receive, event, self._connection)
        if self.random.random() < DUPLICATE_RATE:
            self.clock.after(
                self.random.uniform(0, MAX_DUPLICATE_DELAY_SECONDS), self._receive, event, self._connection
            )

    def _receive(self, event: WatchEvent, connection: int) -> None:
        """Update the cache, unless it already has a newer version of the pod."""
        cached = self.cache.get(event.key)
        if connection != self._connection or (cached is not None and cached.version > event.version):
            return
        self.cache[event.key] = event
        old, new = _project(cached) if cached else None, _project(event)
        for pod in filter(None, (old, new)):
            self._plan_soon(pod.ring)
            if old is None or new is None or old.ring != new.ring or healing_fields(old) != healing_fields(new):
                self._heal_now(pod.ring)

    # -- the reconciler -----------------------------------------------------------------------------------------------

    def _enqueue(self, ring: Ring) -> None:
        self._plan_soon(ring)
        self._heal_now(ring)

    def _heal_now(self, ring: Ring) -> None:
        self._quiet.discard(ring)
        self._heal_soon(ring, HEAL_SECONDS)

    def _plan_soon(self, ring: Ring, seconds: float = 0.0) -> None:
        if ring not in self._queued:
            self._queued.add(ring)
            self.clock.after(seconds + self.random.uniform(0.01, DEBOUNCE_SECONDS), self._plan, ring)

    def _plan(self, ring: Ring) -> None:
        self._queued.discard(ring)
        if self.leading:
            self.reconcile_peers(ring)

    def reconcile_peers(self, ring: Ring) -> None:
        """Plan the peer lists of a ring, and start writing them."""
        pods = {pod.uid: pod for pod in self._pods_of(ring)}
        for uid, peers in plan_peers(pods.values(), self.now()).items():
            self.clock.after(self.random.uniform(0.005, WRITE_SECONDS), self._write, pods[uid], peers)

    def reconcile_all(self) -> None:
        """Reconcile and heal every ring in the cache once."""
        for ring in self._rings():
            self.reconcile_peers(ring)
            self._heal(ring)

    def _pods(self) -> list[RingPod]:
        return [pod for pod in map(_project, self.cache.values()) if pod is not None]

    def _rings(self) -> list[Ring]:
        return sorted({pod.ring for pod in self._pods()})

    def _pods_of(self, ring: Ring) -> list[RingPod]:
        return [pod for pod in self._pods() if pod.ring == ring]

    # -- gossip -------------------------------------------------------------------------------------------------------
    def _heal_soon(self, ring: Ring, seconds: float) -> None:
        """Schedule a round, unless one is due earlier, as the real work queue does."""
        due = self.clock.now + seconds + self.random.uniform(0, MAX_PROBE_SECONDS)
        if self.client is not None and due < self._due.get(ring, math.inf):
            self._due[ring] = due
            self.clock.at(due, self._start_round, ring, due)

    def _start_round(self, ring: Ring, due: float) -> None:
        if self._due.get(ring) == due and ring not in self._healing and self.link.is_up:
            del self._due[ring]
            self._healing.add(ring)
            self.link.run(partial(self._round, ring))

    def _round(self, ring: Ring) -> None:
        """Run one round. The clock advances while a probe waits for its timeout."""
        # A standby outside the nodes stands for a controller that does not run.
        stands_by = self.link.node is not None and (ring not in self._quiet or self.lease_is_vacant)
        self._quiet.add(ring)
        requeue_after = self._heal(ring) if self.leading or stands_by else None
        if requeue_after is not None:
            self._quiet.discard(ring)
        self._healing.discard(ring)
        if self._due.get(ring, math.inf) <= self.clock.now:  # The ring was queued during the round.
            self.clock.after(0, self._start_round, ring, self._due[ring])
        elif self._pods_of(ring):
            self._heal_soon(ring, self._sweep_seconds if requeue_after is None else max(requeue_after, HEAL_SECONDS))

    def _heal(self, ring: Ring) -> float | None:
        if self.client is None:
            return None
        if ring not in self._healers:
            self._healers[ring] = Healer(self.client, self.link.in_parallel, self._may_send, self._cluster)
        if ring not in self._connections:
            self._connections[ring] = IdleConnections(self.link, SILENCE_SECONDS, partial(self._heal_now, ring))
        if self.connected:
            self._records[ring] = self.server.services.get(ring, (0, {}))[1].get(LEADER_RECORDS, "")
        connections, standby = self._connections[ring], not self._may_send()
        result = self._healers[ring].heal(
            self._pods_of(ring),
            self.now(),
            records=self._records.get(ring, ""),
            disconnected=connections.pop_closed(),
            standby=standby,
        )
        if not standby and self._may_send():
            self._labels.reconcile(ring, self._pods(), result.leadership)
        connections.update({pod.uid: pod.address for pod in result.watched}, result.unreachable)
        return result.requeue_after

    def _may_send(self) -> bool:
        """Return whether it has the Lease. A controller outside the nodes acts once more after it has lost that."""
        return self.leading or self.link.node is None

    def _write(self, pod: RingPod, peers: tuple[str, ...]) -> None:
        old = None if pod.peers is None else "\n".join(pod.peers)
        if self.link.reaches_api() and self.server.patch_peers(full_name(pod), pod.uid, old, "\n".join(peers)):
            self.writes += 1
        else:
            self._plan_soon(pod.ring, RETRY_SECONDS)

    def knows_address(self, address: str, ring: Ring) -> bool:
        """Return whether the cache has a live pod of the ring at this address."""
        return any(pod.live and pod.address == address for pod in self._pods_of(ring))
