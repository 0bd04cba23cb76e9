"""Heal all rings: each one right after a change, and otherwise in a slow sweep.

Probes of Supervisors can take seconds, so they run on threads of their own, and do not delay pods that wait for peers
or for a Service.

A standby controller runs rounds too, because the active one may die together with a leader. It only holds elections
open, and only after something has happened to a leader group, or while no controller is active.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import CancelledError, Future, ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from webhook.annotations.rings import Ring
from webhook.controller.rings.gossip.client import NamespaceLimiter
from webhook.controller.rings.gossip.connections import IdleConnections
from webhook.controller.rings.gossip.turns import Turns
from webhook.kube.queue import WorkQueue
from webhook.rings.healing.healer import Healer, HealResult
from webhook.rings.leadership.handover import HANDOVER_DELAY
from webhook.rings.leadership.tracker import Cluster
from webhook.rings.observation.registry import SupervisorClient
from webhook.rings.pods import RingPod
from webhook.runtime.log import Log, format_stack

WORKERS = 64
"""This many rings are healed at the same time. Most of them may wait for Supervisors that a NetworkPolicy blocks."""

_MAX_WORKERS_PER_NAMESPACE = 16
"""A namespace with many slow rings must not delay the others."""

_PROBE_THREADS = 256
_MAX_PROBES_PER_NAMESPACE = 64
"""A thousand pods behind NetworkPolicies take a second each, every minute. Other rings must not wait for them."""

_SWEEP_SECONDS = 15.0
LEADER_SWEEP_SECONDS = 5.0
"""A ring with leaders is probed more often, to notice an election that the members hold by themselves."""
_MAX_RINGS_PER_SECOND = 10
"""With many rings, a sweep takes longer, so that the cost of quiet rings has an upper limit."""

_DEBOUNCE_SECONDS, _DEBOUNCE_MEMBERS_PER_SECOND = 0.05, 500
"""Containers that start or end together are handled in one round. Large rings, whose rounds cost more, wait longer."""


@dataclass(eq=False)
class HealingLoop:
    """Runs one `Healer` for each ring, and passes the result of each round to `on_healed`.

    `allowed` returns whether this controller has the Lease, and `lease_is_vacant` whether no controller seems to have
    it. `read_records` returns the annotation with the records of a ring's leader groups.
    """

    client: SupervisorClient
    list_pods: Callable[[Ring], Sequence[RingPod]]
    allowed: Callable[[], bool]
    on_healed: Callable[[Ring, HealResult], None]
    log: Log
    cluster: Cluster = field(default_factory=Cluster)
    read_records: Callable[[Ring], str] = lambda _: ""
    lease_is_vacant: Callable[[], bool] = lambda: False
    handover_delay: float = HANDOVER_DELAY

    def __post_init__(self) -> None:
        self._queue: WorkQueue[Ring] = WorkQueue()
        self._healers: dict[Ring, Healer] = {}
        self._sizes: dict[Ring, int] = {}
        self._quiet: set[Ring] = set()  # Nothing has happened to these since a round found nothing to do.
        self._outdated: set[Ring] = set()  # The Lease has moved since the last round of these.
        self._turns = Turns(_MAX_WORKERS_PER_NAMESPACE)
        self._stopping = threading.Event()
        self._connections = IdleConnections(self.enqueue)
        self._probe_pool = ThreadPoolExecutor(_PROBE_THREADS, thread_name_prefix="probe")
        self._probes = NamespaceLimiter(_MAX_PROBES_PER_NAMESPACE)
        self._threads = [threading.Thread(target=self._work, name=f"gossip-{n}", daemon=True) for n in range(WORKERS)]

    def start(self) -> None:
        """Start the threads. Call this only once."""
        self._connections.start()
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._stopping.set()
        self._queue.shutdown()
        self._probe_pool.shutdown(cancel_futures=True)
        for thread in self._threads:
            thread.join(5.0)
        self._connections.stop()

    def forget_leaders(self) -> None:
        """Make each ring start again from its stored records, because this controller has got or lost the Lease."""
        self._outdated = set(self._healers.copy())

    def enqueue(self, ring: Ring) -> None:
        """Heal a ring soon, because something has happened to it."""
        if ring.name:
            self._quiet.discard(ring)
            self._queue.add_after(ring, self._debounce(ring))

    def _debounce(self, ring: Ring) -> float:
        return _DEBOUNCE_SECONDS + self._sizes.get(ring, 0) / _DEBOUNCE_MEMBERS_PER_SECOND

    def _work(self) -> None:
        while (ring := self._queue.get()) is not None:
            if not self._turns.begin(ring):
                self._queue.done(ring)
                continue
            try:
                self._heal(ring)
                self._queue.forget(ring)
            except CancelledError:  # The loop is stopping.
                return
            except Exception as error:  # noqa: BLE001 -- an error in one ring must not end a shared worker
                delay = self._queue.retry(ring)
                self.log(
                    "error", "ring not healed", ring=str(ring), again_in=round(delay, 2), exception=format_stack(error)
                )
            finally:
                if following := self._turns.end(ring):
                    self._queue.add(following)
                self._queue.done(ring)

    def _heal(self, ring: Ring) -> None:
        pods, standby = self.list_pods(ring), not self.allowed()
        has_leaders = any(pod.has_leader_topology for pod in pods)
        requeue_after = None
        if not standby or (has_leaders and (ring not in self._quiet or self.lease_is_vacant())):
            self._quiet.add(ring)
            requeue_after = self._run_round(ring, pods, standby=standby)
        elif not has_leaders:
            self._connections.update(ring, ())
            self._connections.pop_closed(ring)
        if not pods:
            self._sizes.pop(ring, None)
            self._healers.pop(ring, None)
            self._quiet.discard(ring)
        elif requeue_after is not None:
            self._quiet.discard(ring)
            self._queue.add_after(ring, max(requeue_after, self._debounce(ring)))
        else:
            # A standby sweeps too, because a Lease that is renewed late comes back without a callback.
            seconds = LEADER_SWEEP_SECONDS if has_leaders else _SWEEP_SECONDS
            self._queue.add_after(ring, max(seconds, len(self._sizes) / _MAX_RINGS_PER_SECOND))

    def _run_round(self, ring: Ring, pods: Sequence[RingPod], *, standby: bool) -> float | None:
        healer, now = self._healers.get(ring), time.time()
        # If the clock was set back, the times that a healer waits for are too far away.
        if healer is None or now < healer.last_round_at:
            cluster = replace(self.cluster, log=partial(self.log, ring=str(ring)))
            healer = Healer(self.client, self._map_in_parallel, self.allowed, cluster, self.handover_delay)
            self._healers[ring] = healer
        if ring in self._outdated:
            self._outdated.discard(ring)
            healer.forget_leaders()
        closed = self._connections.pop_closed(ring)
        result = healer.heal(pods, now, records=self.read_records(ring), disconnected=closed, standby=standby)
        if not standby:
            self.on_healed(ring, result)
        elif result.sent:
            self.log("info", "election held open by a standby", ring=str(ring), members=len(result.sent))
        self._sizes[ring] = len(pods)
        self._connections.update(ring, result.watched, result.unreachable)
        return result.requeue_after

    def _map_in_parallel(self, probe: Callable[[RingPod], Any], pods: Iterable[RingPod]) -> Iterable[Any]:
        pods = list(pods)
        if len(pods) < 2:
            return map(probe, pods)
        futures = [self._submit(probe, pod) for pod in pods]
        return (future.result() for future in futures)

    def _submit(self, probe: Callable[[RingPod], Any], pod: RingPod) -> Future[Any]:
        """Probe a pod as soon as its namespace has a free thread. Raise CancelledError if the loop is stopping."""
        slot = self._probes.semaphore(pod.namespace)
        slot.acquire()
        if self._stopping.is_set():
            raise CancelledError
        future = self._probe_pool.submit(probe, pod)
        future.add_done_callback(lambda _: slot.release())
        return future
